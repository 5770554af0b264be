//! Back pressure: the wait for room. `leader_image.rs` refuses an append only at the limit of records, or if the queue is full.
//!
//! The lag of the loader is limited by time, because some records cost a thousand times as much as others. The leader notes its
//! high watermark. 250 ms later, there is no room until the loader has reached that offset, and then the leader notes the next one. So
//! the loader lacks at most the appends of half a second.

use super::leader_image::LeaderImage;
use super::leader_state::LoaderGoal;
use super::leadership::Leadership;
use crate::sync::turn::let_others_run;
use crate::values::engine_error::EngineError;
use std::ops::ControlFlow::{Break, Continue};
use std::pin::pin;
use std::time::Duration;

/// Longer than a rest of the loader and the image after it, so that a loader which keeps up delays nobody.
const LOADER_LAG: Duration = Duration::from_millis(250);

impl Leadership {
    /// Waits until there is room for an [`append`](Leadership::append) of any size: at most half of
    /// [`queue_bytes_max`](crate::LogConfig::queue_bytes_max), by default 32 MiB, wait for their commit or for
    /// the disk of this node; and fewer than
    /// [`uncommitted_records_max`](crate::LogConfig::uncommitted_records_max) records. Call it before each
    /// append whose commit you do not await. It also lets your timers and other tasks run, such as the loop.
    ///
    /// It also waits while the [loader](crate::quorum::Member::loader) of this node is half a second behind the
    /// commits, for example because it repeats a step for lack of file handles. An `append` never waits for the
    /// loader, so under full load, call this also if you await each commit.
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
        self.state().pauses.sleep_if_due(self.tenure()).await;

        self.with_room(|_| ()).await
    }

    /// Runs `step` at a moment when there is room, so that no other call can use it up first. The calls that
    /// keep waiting form a line, so that a release wakes only those that fit.
    pub(super) async fn with_room<T>(
        &self,
        step: impl FnOnce(&mut LeaderImage) -> T,
    ) -> Result<T, EngineError> {
        self.state().line.wait(&**self.tenure().log.rt(), pin!(self.try_until_room(step))).await
    }

    async fn try_until_room<T>(&self, step: impl FnOnce(&mut LeaderImage) -> T) -> Result<T, EngineError> {
        let (tenure, mut step) = (self.tenure(), step);
        loop {
            self.wait_for_loader().await?;

            let attempt = self.with_image(|leader_image| {
                let room = leader_image.room(tenure);
                Ok(if room.exists(tenure.log.ends()) {
                    Break(step(leader_image))
                } else {
                    Continue((room, step))
                })
            });

            let room;
            (room, step) = match attempt.await? {
                Break(result) => return Ok(result),
                Continue(again) => again,
            };
            tenure.wait_from(room.committed, |ends| room.exists(ends)).await?;
        }
    }

    /// Once in each `LOADER_LAG`, waits until the loader has reached its goal, and sets the next one.
    async fn wait_for_loader(&self) -> Result<(), EngineError> {
        let (log, goal) = (&self.tenure().log, *self.state().loader_goal.lock());
        if log.rt().monotonic() < goal.at + LOADER_LAG {
            return Ok(());
        }

        // A loader that has stopped never catches up. `Member::run` reports that.
        let _ = Box::pin(self.unless_ended(self.member().loader().replayed(goal.committed))).await?;

        let next = LoaderGoal { committed: log.high_watermark(), at: log.rt().monotonic() };
        // Of the tasks that have waited, only the first one sets the next goal.
        let mut current = self.state().loader_goal.lock();
        if current.at == goal.at {
            *current = next;
        }
        Ok(())
    }
}
