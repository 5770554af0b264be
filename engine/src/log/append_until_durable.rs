//! The append of a client that waits for it.
//!
//! Normally such a client would wake the thread of the log lane and block, and the lane would wake the client at the end. For a small
//! append, these two wake-ups take longer than everything else except the disk. So if the lane sleeps, the client borrows it and
//! commits the append on its own thread, with the same steps. If the lane is busy, the append waits in the queue as usual.

use crate::lane::shared::state::BorrowedLane;
use crate::log::append::AsLeader;
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::LeaderBatch;
use crate::sync::Mutex;
use crate::values::outcome::append::{AppendError, Appended};
use futures_util::FutureExt;
use std::panic::AssertUnwindSafe;

impl MetadataLog {
    /// As [`append_and_wait`](MetadataLog::append_and_wait), for a task of a simulated machine, where no thread can block.
    ///
    /// # Errors
    /// Those of [`append_and_wait`](MetadataLog::append_and_wait).
    ///
    /// # Cancel safety
    /// Dropping the future may end the log, as the end of the process does.
    #[cfg(feature = "sim")]
    #[doc(hidden)]
    pub async fn append_and_wait_as_task(
        &self,
        epoch: crate::values::ids::Epoch,
        batch: Vec<u8>,
    ) -> Result<Appended, AppendError> {
        self.append_until_durable(self.as_leader(epoch), || self.check_leader_batch(batch)).await
    }

    /// Not for a future that may be dropped: the log lane would end with it.
    pub(super) async fn append_until_durable(
        &self,
        leader: AsLeader,
        build: impl FnOnce() -> Result<LeaderBatch, AppendError>,
    ) -> Result<Appended, AppendError> {
        let (mut batch, permit) = self.shared().budget.build_and_take(build).await?;
        let (ticket, lane) =
            self.enqueue_and_borrow(permit, |tail| leader.push(tail, &mut batch, |_| Ok(())))?;

        commit_on_caller(lane).await;
        ticket.durable().await
    }
}

/// Commits the append of the client, if it has got the lane. Not for a future that may be dropped.
pub(super) async fn commit_on_caller(lane: Option<BorrowedLane<'_>>) {
    let Some(mut lane) = lane else { return };
    match AssertUnwindSafe(lane.get().serve_borrower()).catch_unwind().await {
        Ok(has_more) => lane.give_back(has_more),
        Err(panic) => {
            lane.get().borrowers_panic = Some(Mutex::new(panic));
            lane.give_back(true);
        }
    }
}
