//! How the lanes of an open log start and end.
//!
//! A panic in any lane raises the fence, with the panic as its cause, and then closes all queues. Reads end,
//! too, because the lane may have left the log's state half changed. No lane closes a queue in its `Drop`: that
//! runs before the cause is known.
//!
//! The panic then continues into the runtime. A real one logs it, and a simulated machine fails its test.

use crate::lane::shared::state::Shared;
use crate::sync::guard::guard;
use crate::values::error::QueueClosed;
use kraftlog_io::{Disk, IoError, LaneFn, LocalFuture};
use std::any::Any;
use std::sync::{Arc, Weak};

impl Shared {
    /// Starts one more lane of this log. It must end after [`close_queues`](Shared::close_queues).
    pub(crate) fn spawn_lane<F: Future<Output = ()> + 'static>(
        self: &Arc<Shared>,
        name: &'static str,
        lane: impl FnOnce(Arc<Shared>, Arc<dyn Disk>) -> F + Send + 'static,
    ) -> Result<(), IoError> {
        self.spawn_lane_keeping(name, (), lane)
    }

    /// As [`spawn_lane`](Shared::spawn_lane). After a panic, the log has the cause before `kept` is dropped.
    pub(crate) fn spawn_lane_keeping<F: Future<Output = ()> + 'static>(
        self: &Arc<Shared>,
        name: &'static str,
        kept: impl Send + 'static,
        lane: impl FnOnce(Arc<Shared>, Arc<dyn Disk>) -> F + Send + 'static,
    ) -> Result<(), IoError> {
        self.rt.spawn_lane(name, &self.part_dir, self.counted(name, kept, lane))
    }

    /// As [`spawn_lane`](Shared::spawn_lane), for a lane with much I/O.
    pub(crate) fn spawn_busy_lane<F: Future<Output = ()> + 'static>(
        self: &Arc<Shared>,
        name: &'static str,
        lane: impl FnOnce(Arc<Shared>, Arc<dyn Disk>) -> F + Send + 'static,
    ) -> Result<(), IoError> {
        self.rt.spawn_busy_lane(name, &self.part_dir, self.counted(name, (), lane))
    }

    /// Starts a lane that reads a snapshot. It does not hold the directory, and may outlive the log.
    pub(crate) fn spawn_reader<F: Future<Output = ()> + 'static>(
        self: &Arc<Shared>,
        lane: impl FnOnce(Arc<dyn Disk>) -> F + Send + 'static,
    ) -> Result<(), IoError> {
        let (name, shared) = ("kraftlog-snapshot-read", Arc::downgrade(self));
        let lane: LaneFn = Box::new(move |disk| guarded(shared, name, Box::pin(lane(disk)), ()));
        self.rt.spawn_busy_lane(name, &self.part_dir, lane)
    }

    /// No lane accepts more operations. Queued ones are still done.
    pub(crate) fn close_queues(&self, reason: &QueueClosed) {
        // The log lane ends as soon as its queue is closed, and may overtake this call with its own.
        let reason = self.ending.set(reason.clone());

        self.log_queue.close_for(reason);
        self.read_queue.close_for(reason);
        self.snapshots.bulk_queue().close_for(reason);
        self.snapshots.serve_queue().close_for(reason);
        self.cleaning.queue().close_for(reason);
        self.log_state.close();
        self.budget.close();
        self.report_role();
    }

    /// Raises the fence, and ends all lanes.
    pub(crate) fn end_after_panic(&self, cause: IoError) {
        self.abandon(&QueueClosed::AfterPanic(self.fence(cause)));
    }

    /// A lane is gone, so no operation may wait for it. The log lane empties its own queue at its end.
    fn abandon(&self, reason: &QueueClosed) {
        self.close_queues(reason);
        self.read_queue.drop_waiting();
        self.snapshots.bulk_queue().drop_waiting();
        self.snapshots.serve_queue().drop_waiting();
        self.cleaning.queue().drop_waiting();
    }

    /// A lane that holds the directory, and for whose end `close` waits.
    fn counted<F: Future<Output = ()> + 'static>(
        self: &Arc<Shared>,
        name: &'static str,
        kept: impl Send + 'static,
        lane: impl FnOnce(Arc<Shared>, Arc<dyn Disk>) -> F + Send + 'static,
    ) -> LaneFn {
        let (shared, running, lease) = (Arc::clone(self), self.running.enter(), self.lease.upgrade());
        // Dropped in this order: `close` waits until no lane runs, and then the directory is free.
        let held = (kept, Arc::clone(self), lease, running);
        Box::new(move |disk| guarded(Arc::downgrade(&shared), name, Box::pin(lane(shared, disk)), held))
    }
}

/// Runs the work of a lane, and ends the log if it panics or is dropped. `held` is dropped after that.
pub(crate) fn guarded<'a>(
    shared: Weak<Shared>,
    name: &'static str,
    work: LocalFuture<'a, ()>,
    held: impl Sized + 'a,
) -> LocalFuture<'a, ()> {
    Box::pin(async move {
        let unfinished = Unfinished { shared, _held: held };
        guard(work, |panic| unfinished.finish(name, panic)).await;
    })
}

/// Ends the log if the runtime drops a lane, as a simulated machine does at its end.
struct Unfinished<H> {
    shared: Weak<Shared>,
    _held: H,
}

impl<H> Unfinished<H> {
    fn finish(mut self, name: &'static str, panic: Option<&(dyn Any + Send)>) {
        if let (Some(shared), Some(panic)) = (std::mem::take(&mut self.shared).upgrade(), panic) {
            shared.end_after_panic(IoError::of_panic(name, &shared.part_dir, panic));
        }
    }
}

impl<H> Drop for Unfinished<H> {
    fn drop(&mut self) {
        if let Some(shared) = self.shared.upgrade() {
            shared.abandon(&QueueClosed::ByProgram);
        }
    }
}
