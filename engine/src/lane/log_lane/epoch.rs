//! Records the begin of an epoch that this log leads.

use crate::lane::log_lane::commit::newest_epoch;
use crate::lane::shared::ops::BeginEpochOp;
use crate::lane::shared::order::Leading;
use crate::lane::shared::state::LogLane;
use crate::values::ids::Epoch;
use crate::values::outcome::election_error::ElectionError;
use crate::values::target::target;
use kraftlog_codecs::{epochs as epochs_file, names};
use kraftlog_io::IoError;

impl LogLane {
    /// Begins an epoch as leader, on disk and in memory.
    pub(crate) async fn begin_epoch(&mut self, op: &BeginEpochOp) -> Result<(), ElectionError> {
        let begun = self.write_begun(op).await;
        let (end, written) = self.written_end();
        let pending = &self.pending;
        let begun = self.shared.log_queue.with(|order, waiting| match begun {
            // A batch of a newer leader was queued in the meantime.
            Ok(()) if order.last_epoch > op.epoch => {
                Err(ElectionError::NotAbove { given: op.epoch, last: order.last_epoch })
            }
            Ok(()) if order.turn != op.turn || order.has_passed(op.epoch) => {
                Err(ElectionError::Ended { given: op.epoch })
            }
            Ok(()) => {
                // What is queued is of an older epoch, and comes before it.
                order.leading = Some(Leading { epoch: op.epoch, start: order.next.max(end) });
                Ok(())
            }
            Err(error) => {
                order.last_epoch = newest_epoch(written, pending.iter().chain(waiting.iter()));
                order.give_back(op.led, op.turn);
                Err(error)
            }
        });

        self.shared.report_role();
        self.shared.log_state.wake_all();
        begun
    }

    async fn write_begun(&mut self, op: &BeginEpochOp) -> Result<(), ElectionError> {
        self.fence_if_segment_changed().await.map_err(|cause| self.not_begun(cause))?;
        if let Some(led) = self.vote.led_before()
            && op.epoch <= led
        {
            return Err(ElectionError::LedBefore { given: op.epoch, led });
        }
        if op.epoch <= op.last {
            return Err(ElectionError::NotAbove { given: op.epoch, last: op.last });
        }
        self.vote.check_leadership(op.epoch)?;
        if self.vote.state().is_some_and(|state| Epoch(state.leader_epoch) > op.epoch) {
            return Err(ElectionError::Ended { given: op.epoch });
        }
        if let Some(leader) = self.vote.other_leader_of(op.epoch) {
            return Err(ElectionError::HasLeader { given: op.epoch, leader });
        }

        let epochs = self.shared.log_state.with(|log_state| {
            let mut epochs = log_state.epochs().clone();
            epochs.assign(op.epoch, log_state.ends().end);
            epochs
        });
        let text = epochs_file::format(epochs.entries());
        let replaced = self.replace_or_free(names::LEADER_EPOCH_CHECKPOINT, text.as_bytes()).await;
        replaced.map_err(|cause| self.not_begun(cause))?;
        self.epochs_on_disk = epochs.last();
        self.shared.log_state.change_quietly(|log_state| log_state.begin_epoch(op.epoch));
        self.vote.begun(op.epoch);
        tracing::info!(target: target!(), node = self.shared.node(), epoch = %op.epoch, "epoch begun as leader");
        Ok(())
    }

    fn not_begun(&self, cause: IoError) -> ElectionError {
        self.shared.fenced_or(ElectionError::EpochNotWritten(cause))
    }
}
