//! Back pressure: the wait for room. `draft.rs` refuses an append only at the limit of records, or if the queue is full.

use super::draft::Draft;
use super::leadership::Leadership;
use crate::error::EngineError;
use crate::sync::turn::let_others_run;
use std::ops::ControlFlow::{Break, Continue};

impl Leadership {
    /// Waits until there is room for an [`append`](Leadership::append) of any size: at most half of
    /// [`queue_bytes_max`](crate::LogConfig::queue_bytes_max), by default 32 MiB, wait for their commit or for
    /// the disk of this node; and fewer than
    /// [`uncommitted_records_max`](crate::LogConfig::uncommitted_records_max) records. Call it before each
    /// append whose commit you do not await. It also lets your timers and other tasks run, such as the loop.
    ///
    /// It reserves nothing. If another thread fills the queue first, the append fails with `Retry`. Then wait
    /// here again, or use [`write`](Leadership::write).
    ///
    /// # Errors
    /// The leadership is not active, or has ended first.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    #[doc(alias = "backpressure")]
    pub async fn room(&self) -> Result<(), EngineError> {
        // The other tasks run before the check, because they can use the room up.
        let_others_run().await;
        self.pauses().sleep_if_due(self.term()).await;

        self.with_room(|_| ()).await
    }

    /// Runs `step` at a moment when there is room, so that no other call can use it up first.
    pub(super) async fn with_room<T>(&self, step: impl FnOnce(&mut Draft) -> T) -> Result<T, EngineError> {
        let (term, mut step) = (self.term(), step);
        loop {
            let attempt = self.with_draft(|draft| {
                let room = draft.room(term);
                Ok(if room.exists(term.log.ends()) { Break(step(draft)) } else { Continue((room, step)) })
            });

            let room;
            (room, step) = match attempt.await? {
                Break(result) => return Ok(result),
                Continue(again) => again,
            };
            term.wait_from(room.committed, |ends| room.exists(ends)).await?;
        }
    }
}
