//! Waits for a change of the log. Each one also ends with the log.

use crate::log::handle::MetadataLog;
use crate::log_state::log::Ends;
use crate::values::error::{Fenced, QueueClosed};
use crate::values::ids::Offset;

impl MetadataLog {
    /// Waits until `decide` has a result. Appends and commits do not wake it while the high watermark is below `from`.
    pub(crate) async fn wait_from<T>(
        &self,
        from: Offset,
        decide: impl FnMut(Ends) -> Option<T>,
    ) -> Result<T, QueueClosed> {
        let shared = self.shared();
        shared.ending.explain(shared.log_state.wait_from(from, decide).await).await
    }

    /// As [`wait_from`](MetadataLog::wait_from), for a condition that a fenced log will never meet.
    pub(crate) async fn wait_unless_fenced<E: From<QueueClosed> + From<Fenced>>(
        &self,
        from: Offset,
        mut condition: impl FnMut(Ends) -> bool,
    ) -> Result<(), E> {
        let decide = |ends| {
            if condition(ends) { Some(Ok(())) } else { self.shared().fenced().cloned().map(Err) }
        };
        Ok(self.wait_from(from, decide).await??)
    }
}
