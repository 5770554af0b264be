//! Back pressure: the wait for room. `draft.rs` refuses an append only at the limit of records, or if the queue is full.

use super::leadership::Leadership;
use crate::contents::log::Ends;
use crate::error::EngineError;
use crate::sync::turn::let_others_run;

impl Leadership {
    /// Waits until there is room for an [`append`](Leadership::append) of any size: at most half of
    /// [`queue_bytes_max`](crate::LogConfig::queue_bytes_max), by default 32 MiB, wait for their commit or for
    /// the disk of this node; and fewer than
    /// [`uncommitted_records_max`](crate::LogConfig::uncommitted_records_max) records. Call it before each
    /// append whose commit you do not await. It also lets your timers and other tasks run, such as the loop.
    ///
    /// It reserves nothing. If another thread fills the queue first, the append fails with `Retry`. Then wait
    /// here again.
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
            let (by_records, by_bytes) =
                self.with_draft(|draft| Ok((draft.commit_for_room(term), draft.backlog.end_for_room)))?;
            let committed = by_records.max(by_bytes);

            let has_room = |ends: Ends| ends.high_watermark >= committed && ends.durable_end >= by_bytes;
            if has_room(term.log.ends()) {
                return Ok(());
            }
            term.wait_from(committed, has_room).await?;
        }
    }
}
