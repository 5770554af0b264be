//! What the log knows as committed across restarts.

use crate::lane::shared::ops::LogOp;
use crate::log::handle::MetadataLog;
use crate::values::ids::Offset;
use crate::values::outcome::log_error::LogError;

impl MetadataLog {
    /// Everything below is known to be committed, and is never truncated. This includes what the log has recorded before a restart: at its close, and
    /// about a second after an append. The [high watermark](MetadataLog::high_watermark) begins lower, and reads go by that.
    pub fn committed_end(&self) -> Offset {
        self.shared().log_state.with(|state| state.lowest_end())
    }

    /// Records [`committed_end`](MetadataLog::committed_end) now. Otherwise the log does so at close, and about a second after an append.
    ///
    /// It is durable on return, unless the file could not be written, for example on a full disk. Then the log tries again at its usual time.
    ///
    /// # Errors
    /// [`LogError::Closed`] or [`LogError::Fenced`].
    ///
    /// # Cancel safety
    /// It may be recorded anyway.
    #[doc(hidden)]
    pub async fn record_committed(&self) -> Result<(), LogError> {
        self.shared().log_queue.push(LogOp::RenewState)?;
        self.wait_for_queue().await
    }
}
