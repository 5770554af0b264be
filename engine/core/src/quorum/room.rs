//! Back pressure: the wait for room. `draft.rs` refuses an append without it.

use super::leadership::Leadership;
use crate::contents::log::Ends;
use crate::error::EngineError;
use crate::sync::turn::let_others_run;

impl Leadership {
    /// Waits until there is room for an [`append`](Leadership::append): fewer than
    /// [`uncommitted_records_max`](crate::LogConfig::uncommitted_records_max) records wait for their commit,
    /// and the [queue of the disk](crate::LogConfig::queue_bytes_max) is at most half full. Call it before
    /// each append whose commit you do not await. It also lets your timers and other tasks run, such as the
    /// loop.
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
        // The other tasks run before the check, because they can use the room up.
        let term = self.term();
        let_others_run().await;
        self.pauses().sleep_if_due(term).await;

        loop {
            // The followers can commit a record before the sync of the leader, which alone frees the queue.
            let ends = term.log.ends();
            let (committed, durable) = self.with_draft(|draft| {
                let next_sync = term.log.is_queue_crowded().then(|| draft.end().min(ends.durable_end + 1));
                Ok((draft.commit_for_room(term), draft.full_queue_end.max(next_sync.unwrap_or_default())))
            })?;

            let has_room = |ends: Ends| ends.high_watermark >= committed && ends.durable_end >= durable;
            if has_room(ends) {
                return Ok(());
            }
            term.wait_from(committed, has_room).await?;
        }
    }
}
