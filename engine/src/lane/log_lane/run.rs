//! The log lane: it makes all ordered changes of a directory, one after the other.
//!
//! It takes what is queued. Appends that wait at the same time become one group (see `commit.rs`); every other operation
//! runs alone. While the lane sleeps, a client that waits may borrow it to write its own append (see `log/append_until_durable.rs`).
//!
//! The lane's state (`lane/shared/state.rs`) has only what the lane itself needs; what the log is, is in
//! [`LogState`](crate::log_state::log::LogState).

use crate::lane::shared::ops::LogOp;
use crate::lane::shared::state::{LogLane, Shared};
use crate::log_state::log::LogState;
use crate::sync::queue::Woken;
use crate::values::error::{QueueClosed, reason};
use crate::values::target::target;
use kraftlog_io::task::{move_to_helper, move_to_task};
use std::panic::resume_unwind;
use std::sync::Arc;

impl LogLane {
    /// Serves the queue until it is closed and empty, then closes the log.
    pub(crate) async fn run(self) {
        let shared = Arc::clone(&self.shared);
        let (mut lane, mut pause) = (Box::new(self), None);
        // Nothing is queued after the operation that closes the log.
        while !lane.serve().await {
            shared.metrics.writes.rest();
            move_to_task().await;
            let end = lane.begin_pause(&mut pause);
            let Some((awake, woken)) = shared.log_queue.sleep(lane, end).await else { return };
            lane = awake;
            if let Some(panic) = lane.borrowers_panic.take() {
                resume_unwind(panic.into_inner());
            }

            match woken {
                Woken::Called => {}
                Woken::TimeIsOver => lane.end_pause(&mut pause).await,
                Woken::Closed => {
                    move_to_helper().await;
                    if let Err(error) = lane.close().await {
                        tracing::warn!(target: target!(), %error, reason = reason(&error), "the log could not be closed cleanly; the next open scans it");
                    }
                    return;
                }
            }
        }
    }

    /// Does everything that is queued, and then what no append waits for. True if it closed the log.
    async fn serve(&mut self) -> bool {
        loop {
            self.gather().await;
            // Operations that were queued in the meantime join the next group.
            if self.take_queued() {
                move_to_helper().await;
                self.fail_appends_before_truncation();
            }
            match self.pending.front() {
                Some(LogOp::Append(_)) => {
                    self.commit_group().await;
                    self.write_due_files().await;
                }
                Some(_) => {
                    self.shared.metrics.writes.begin(self.shared.rt.monotonic());
                    move_to_helper().await;
                    if self.serve_front().await {
                        return true;
                    }
                }
                None => break,
            }
        }
        // A client that borrows the lane leaves these files to the lane's own task.
        self.write_due_files().await;
        if self.shared.log_state.with(|log_state| self.lacks_epochs(log_state)) {
            move_to_helper().await;
            let _ = self.write_epochs().await;
        }
        false
    }

    /// Commits the append of the client that has borrowed the lane, and others that join its group. Returns true if the lane has
    /// more to do.
    pub(crate) async fn serve_borrower(&mut self) -> bool {
        assert!(self.pending.is_empty(), "the borrower's append is not the first one");
        self.gather().await;
        self.take_queued();
        self.commit_group().await;
        self.shared.metrics.writes.rest();
        self.has_more()
    }

    fn has_more(&self) -> bool {
        !self.pending.is_empty()
            || self.shared.log_state.with(|log_state| {
                // The time of this append saves another look at the clock.
                self.has_due_files(log_state, self.state_file.appended_at)
                    || self.lacks_epochs(log_state)
                    || self.needs_other_pause(log_state)
            })
    }

    /// True if `leader-epoch-checkpoint` lacks an epoch and can be written.
    fn lacks_epochs(&self, log_state: &LogState) -> bool {
        self.epochs_are_missing(log_state) && self.shared.fenced().is_none()
    }

    /// Moves what is queued to the pending operations. True if an operation keeps appends out
    /// ([`holds`](crate::lane::shared::order::Order::holds)).
    pub(crate) fn take_queued(&mut self) -> bool {
        let pending = &mut self.pending;
        self.shared.log_queue.with(|order, waiting| {
            // `append` would copy each operation.
            if pending.is_empty() {
                std::mem::swap(pending, waiting);
            } else {
                pending.append(waiting);
            }
            order.holds > 0
        })
    }

    /// Serves the first pending operation, which is not an append. True if it closed the log.
    async fn serve_front(&mut self) -> bool {
        match self.pending.pop_front() {
            Some(LogOp::BeginEpoch(op)) => {
                let begun = self.begin_epoch(&op).await;
                op.answer.send(begun);
            }
            Some(LogOp::ReadQuorumState { answer }) => answer.send(self.vote.state().cloned()),
            Some(LogOp::WriteQuorumState(op)) => {
                let written = self.write_vote(&op).await;
                op.answer.send(written);
            }
            Some(LogOp::MarkNewVoter { mark, answer }) => answer.send(self.mark_new_voter(mark).await),
            Some(LogOp::SaveHardState { state, answer }) => answer.send(self.save_hard_state(state).await),
            Some(LogOp::Purge { to, answer }) => answer.send(self.purge(to).await),
            Some(LogOp::BeginAt { first, answer }) => answer.send(self.begin_at(first).await),
            Some(LogOp::ReplaceSnapshot { prepared, answer }) => {
                answer.send(self.replace_snapshot(&prepared).await)
            }
            Some(LogOp::Truncate(op)) => {
                let truncated = self.serve_truncate(op.to, op.asked).await;
                op.answer.send(truncated);
            }
            Some(LogOp::InstallSnapshot(op)) => self.install_snapshot(op).await,
            Some(LogOp::MoveStart(op)) => {
                let moved = self.move_start(op.id).await;
                op.answer.send(moved);
            }
            Some(LogOp::LendSpare { answer }) => {
                self.begin_loan().await;
                answer.send(());
            }
            Some(LogOp::EndLoan) => self.end_loan().await,
            Some(LogOp::RecordDamage { offset, answer }) => {
                self.record_damage(offset).await;
                answer.send(());
            }
            Some(LogOp::RenewState) => {
                if self.shared.fenced().is_none() {
                    self.renew_state().await;
                }
            }
            Some(LogOp::NoteCommit) => self.state_file.changed(self.shared.rt.monotonic()),
            Some(LogOp::Flush { answer }) => {
                answer.send(self.shared.fenced().map_or(Ok(()), |fenced| Err(fenced.clone())));
            }
            Some(LogOp::Close { known, answer }) => {
                let closed = self.close().await;
                answer
                    .send(closed.and_then(|report| self.shared.check_no_lost_append(known).map(|()| report)));
                return true;
            }
            Some(LogOp::Append(_)) | None => {}
        }
        false
    }
}

/// After the log lane, the other lanes end, too. Its queued operations are dropped, and their answers
/// with them. So no caller waits for ever.
pub(crate) struct EndOfLog(pub(crate) Arc<Shared>);

impl Drop for EndOfLog {
    fn drop(&mut self) {
        self.0.metrics.writes.rest();
        self.0.close_queues(&QueueClosed::ByProgram);
        self.0.log_queue.drop_waiting();
    }
}
