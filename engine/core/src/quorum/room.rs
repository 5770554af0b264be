//! Back pressure: the wait for room. `draft.rs` refuses an append without it.

use super::leadership::Leadership;
use crate::error::EngineError;

impl Leadership {
    /// Waits until there is room for an [`append`](Leadership::append): fewer than
    /// [`uncommitted_records_max`](crate::LogConfig::uncommitted_records_max) records wait for their commit,
    /// and the [queue of the disk](crate::LogConfig::queue_bytes_max) is at most half full. Call it before
    /// each append whose commit you do not await.
    ///
    /// It reserves nothing. If another thread is faster, or the append is larger than the rest of the queue,
    /// that fails with `Retry`. Then wait here again.
    ///
    /// # Errors
    /// The leadership is not active, or has ended first.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    #[doc(alias = "backpressure")]
    pub async fn room(&self) -> Result<(), EngineError> {
        let term = self.term();
        loop {
            let committed = term.log.high_watermark();
            let needed = self.with_draft(|draft| {
                let next_commit = term.log.is_queue_crowded().then(|| draft.end().min(committed + 1));
                Ok(draft.commit_for_room(term).max(draft.full_queue_end).max(next_commit.unwrap_or_default()))
            })?;

            if needed <= committed {
                return Ok(());
            }
            term.committed(needed).await?;
        }
    }
}
