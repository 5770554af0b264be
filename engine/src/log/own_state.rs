//! The small state of a program with a consensus of its own. The steps are in `lane/log_lane/own_state.rs`.

use crate::lane::shared::ops::LogOp;
use crate::log::handle::MetadataLog;
use crate::log_state::own_state::OWN_STATE_BYTES_MAX;
use crate::sync::oneshot::oneshot;
use crate::values::outcome::election_error::ElectionError;
use bytes::Bytes;

impl MetadataLog {
    /// The last bytes that [`store_own_state`](Self::store_own_state) has made durable, also before a restart. They come from memory.
    pub fn own_state(&self) -> Option<Bytes> {
        self.shared().own_state.lock().as_ref().map(|state| state.bytes.clone())
    }

    /// Replaces a small state of yours, such as the term and the vote of your Raft. It can have up to 1 MiB, and the log does not
    /// interpret it. On return, it is durable, and earlier appends are done. The high watermark is stored before it. A crash leaves the old state or the new one.
    ///
    /// It takes two to four syncs. So leave out what changes with each append, and give the commit index to
    /// [`update_high_watermark`](Self::update_high_watermark).
    ///
    /// # Errors
    /// [`ElectionError`]; the old state is still valid. After `Fenced`, the next open finds one of the two.
    ///
    /// # Cancel safety
    /// The state may be stored anyway.
    #[doc(alias("hard state", "save_vote"))]
    pub async fn store_own_state(&self, state: &[u8]) -> Result<(), ElectionError> {
        if self.shared().config.is_alone {
            return Err(ElectionError::Alone);
        }
        if state.len() > OWN_STATE_BYTES_MAX {
            return Err(ElectionError::StateTooLarge { bytes: state.len(), bytes_max: OWN_STATE_BYTES_MAX });
        }

        let (answer, stored) = oneshot();
        self.shared()
            .log_queue
            .push(LogOp::StoreOwnState { state: Bytes::copy_from_slice(state), answer })?;
        self.shared().answer(stored).await?
    }
}
