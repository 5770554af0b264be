//! Back pressure: the wait for room. `draft.rs` refuses an append only at the limit of records, or if the queue is full.
//!
//! The lag of the loader is limited by time, because some records cost a thousand times as much as others. The leader notes its
//! high watermark. 250 ms later, there is no room until the loader has reached that offset, and then the leader notes the next one. So
//! the loader lacks at most the appends of half a second.
//!
//! Calls that must wait form a line, and only the first one watches the log. So a release wakes those that fit, and one more.

use super::draft::{Draft, Room};
use super::leader_state::LoaderGoal;
use super::leadership::Leadership;
use crate::error::EngineError;
use crate::sync::turn::let_others_run;
use std::ops::ControlFlow::{Break, Continue};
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
        self.state().pauses.sleep_if_due(self.term()).await;

        self.with_room(|_| ()).await
    }

    /// Runs `step` at a moment when there is room, so that no other call can use it up first.
    pub(super) async fn with_room<T>(&self, step: impl FnOnce(&mut Draft) -> T) -> Result<T, EngineError> {
        let (term, state, mut step) = (self.term(), self.state(), step);
        let (mut lacking, mut place) = (None::<Room>, None);
        loop {
            if place.is_none()
                && (lacking.is_some() || state.draft.has_waiters() || self.overdue_goal().is_some())
            {
                place = Box::pin(state.line.first_place(&**term.log.rt())).await;
            }
            if let Some(room) = lacking {
                term.wait_from(room.committed, |ends| room.exists(ends)).await?;
            }
            self.wait_for_loader().await?;

            let attempt = self.with_draft(|draft| {
                let room = draft.room(term);
                Ok(if room.exists(term.log.ends()) {
                    Break(step(draft))
                } else {
                    Continue((Some(room), step))
                })
            });

            (lacking, step) = match attempt.await? {
                Break(result) => return Ok(result),
                Continue(again) => again,
            };
        }
    }

    fn overdue_goal(&self) -> Option<LoaderGoal> {
        let goal = *self.state().loader_goal.lock();
        (self.term().log.rt().monotonic() >= goal.at + LOADER_LAG).then_some(goal)
    }

    /// Once in each `LOADER_LAG`, waits until the loader has reached its goal, and sets the next one.
    async fn wait_for_loader(&self) -> Result<(), EngineError> {
        let (log, Some(goal)) = (&self.term().log, self.overdue_goal()) else { return Ok(()) };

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
