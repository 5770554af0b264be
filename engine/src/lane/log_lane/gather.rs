//! The wait for the clients that the last group has answered, so that their next appends share one sync.
//!
//! The lane sleeps in this wait only on a busy machine, because a wake-up takes about as long as the wait itself. Otherwise it lets other threads run and
//! looks at the queue again, so one processor is enough. `lane/commit_delay.rs` limits the time.
//!
//! The wait changes nothing on the disk, and no order. It ends as soon as anything other than an append is queued.

use crate::lane::commit_delay::Wait;
use crate::lane::shared::ops::LogOp;
use crate::lane::shared::state::LogLane;
use kraftlog_io::task::yield_task;
use std::collections::VecDeque;
use std::time::Duration;

/// It is worth waiting for all of this many clients that block.
const FEW_THREADS: usize = 8;

/// The appends at the front of some operations.
#[derive(Debug, Default)]
struct Gathered {
    appends: usize,
    bytes: usize,
    /// An operation that is no append follows them.
    has_other: bool,
}

impl Gathered {
    fn count<'a>(ops: impl IntoIterator<Item = &'a LogOp>) -> Gathered {
        let mut gathered = Gathered::default();
        for op in ops {
            let LogOp::Append(op) = op else { return Gathered { has_other: true, ..gathered } };
            gathered.appends += op.calls;
            gathered.bytes += op.bytes.len();
        }
        gathered
    }
}

impl LogLane {
    /// The size of the next group, if each client appends again. To be called before the answers of a group.
    pub(crate) fn appends_to_expect(&mut self) -> Option<usize> {
        let clients = self.gathered().appends;
        let is_first_async = matches!(self.pending.front(), Some(LogOp::Append(op)) if !op.blocks);

        // A single thread is faster if it borrows the lane, and it can borrow only a lane that sleeps.
        let may_borrow = !is_first_async && clients == 1;
        if may_borrow || clients > self.shared.config.group_batches_max {
            return None;
        }

        // Many threads take turns on the processors. Wait for three quarters of them; the others wake up during the sync.
        Some(if is_first_async || clients <= FEW_THREADS { clients } else { clients - clients / 4 })
    }

    /// Waits for the expected appends, if that is likely to pay.
    pub(crate) async fn gather(&mut self) {
        let Some(expected) = self.expected.take() else { return };
        let mut checked_at = self.shared.rt.monotonic();
        let since_answers = checked_at.saturating_sub(expected.since);
        let may_yield = self.commit_delay.may_yield(since_answers);
        let sleep_max = self.commit_delay.sleep_max(expected.appends, since_answers).filter(|_| !may_yield);
        if !may_yield && sleep_max.is_none() {
            return;
        }

        let (mut gathered, bytes_max) = (self.gathered(), self.shared.config.group_bytes_max);
        if gathered.has_other || gathered.bytes >= bytes_max || gathered.appends >= expected.appends {
            return;
        }

        // The lane writes `leader-epoch-checkpoint` only when nothing is pending. After a wait, that might never be the case.
        if gathered.appends == 0 && self.shared.log_state.with(|state| self.epochs_are_missing(state)) {
            return;
        }

        let mut wait = Wait::new(expected.appends, gathered.appends);
        if let Some(time) = sleep_max {
            return self.sleep_for_clients(wait, time).await;
        }
        while gathered.bytes < bytes_max && self.commit_delay.may_continue(&wait) {
            self.shared.rt.yield_now().await;
            gathered = self.gathered();
            if gathered.has_other {
                // Nobody knows whether this wait would have paid.
                return;
            }

            let now = self.shared.rt.monotonic();
            wait.advance(now.saturating_sub(checked_at), gathered.appends);
            checked_at = now;
        }
        self.commit_delay.waited(&wait);
    }

    async fn sleep_for_clients(&mut self, mut wait: Wait, time: Duration) {
        // Clients on the lane's own executor need no timer.
        yield_task().await;
        let is_complete = |waiting: &VecDeque<LogOp>, count| {
            let gathered = Gathered::count(waiting);
            gathered.has_other || gathered.appends >= count
        };
        let count = wait.expected.saturating_sub(Gathered::count(&self.pending).appends);
        self.shared.log_queue.gather(count, is_complete, self.shared.rt.sleep(time)).await;

        let gathered = self.gathered();
        if !gathered.has_other {
            wait.advance(time, gathered.appends);
            self.commit_delay.slept(&wait);
        }
    }

    /// It takes nothing from the queue, so that the next appends can still join the last operation.
    fn gathered(&self) -> Gathered {
        self.shared.log_queue.with(|_, waiting| Gathered::count(self.pending.iter().chain(&*waiting)))
    }
}
