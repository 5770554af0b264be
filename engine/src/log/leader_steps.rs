//! The steps that a `Leadership` needs of its log: whether it lasts, and its replicas.

use crate::log::fetch::{FetchAnswer, validate_fetch};
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::LeaderBatch;
use crate::log_state::log::{Ends, LogState};
use crate::log_state::replicas::{Moment, Replicas, voter_of};
use crate::sync::semaphore::Permit;
use crate::values::election::{ReplicaKey, distinct_voters};
use crate::values::error::reason;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Isolation;
use crate::values::position::{EpochEnd, Validity};
use crate::values::target::target;
use bytes::Bytes;
use kraftlog_io::IoError;
use std::sync::Arc;

pub(crate) use crate::lane::shared::shared_batch::SmallRecords;

impl MetadataLog {
    /// From now on, the log commits what a majority has. To be called before the epoch begins.
    pub(crate) fn start_counting(&self, replicas: Replicas) {
        self.shared().log_state.change_quietly(|state| state.start_counting(replicas));
    }

    pub(crate) fn leads(&self, epoch: Epoch) -> bool {
        self.shared().log_queue.with(|order, _| order.leading.is_some_and(|leading| leading.epoch == epoch))
    }

    /// Ends the leadership of this epoch, but no later one. Returns the failure of an append in it.
    pub(crate) fn stop_leading(&self, epoch: Epoch) -> Option<Arc<AppendError>> {
        let shared = self.shared();
        let (was_counting, cause) = shared.log_queue.with(|order, _| {
            let was_counting = shared.log_state.change_quietly(|state| state.stop_counting(epoch));
            if order.last_epoch == epoch {
                order.end_leadership();
            }
            let failure = order.failure.as_ref().filter(|failure| failure.error_in(epoch).is_some());
            (
                was_counting,
                failure.inspect(|failure| failure.deliver()).map(|failure| Arc::clone(failure.error())),
            )
        });

        // Each task that is woken comes here, too, and must not wake the others again.
        if was_counting {
            shared.log_state.wake_all();
        }
        cause
    }

    /// The mean and the maximum. `None` unless this log leads, and has committed something lately.
    #[cfg(feature = "metrics")]
    pub(crate) fn recent_commit_latency(&self) -> Option<(std::time::Duration, std::time::Duration)> {
        let recent = self.shared().log_state.change_quietly(|state| Some(state.commit_times()?.recent))?;
        recent.mean_and_max(self.rt().monotonic())
    }

    pub(crate) fn now(&self) -> Moment {
        Moment { wall_ms: self.now_ms(), monotonic: self.rt().monotonic() }
    }

    /// The end of the log with all appends that are queued.
    pub(crate) fn queued_end(&self) -> Offset {
        self.shared().log_queue.with(|order, _| order.next)
    }

    /// Unlike a permit that must fit, this one does not depend on its size. So small appends cannot keep a
    /// large one out.
    ///
    /// The lane gives permits back a moment after their records are durable. So the queue can still look full
    /// when the leader has room again.
    pub(crate) fn take_permit_unless_full(
        &self,
        bytes: usize,
        has_room: impl FnOnce() -> bool,
    ) -> Result<Permit, AppendError> {
        let budget = &self.shared().budget;
        match budget.try_take_beyond(bytes) {
            Some(permit) => Ok(permit),
            None if has_room() => Ok(budget.take_anyway(bytes)),
            None => Err(AppendError::QueueFull { waiting: budget.used(), limit: budget.limit() }),
        }
    }

    /// Queues a batch that continues the records up to `end`, and returns its own end.
    pub(crate) fn queue_own_batch(
        &self,
        permit: Permit,
        epoch: Epoch,
        end: Offset,
        batch: &mut LeaderBatch,
    ) -> Result<Offset, AppendError> {
        // The clients of a `Leadership` wait for the high watermark, and a failure ends it. So nobody needs the ticket.
        Ok(self
            .queue_as_leader(permit, self.as_leader(epoch), batch, |order| order.check_ends_at(end))?
            .appended
            .end())
    }

    /// As [`queue_own_batch`](MetadataLog::queue_own_batch), for records that may share a batch with their neighbours.
    pub(crate) fn queue_small_records<'a>(
        &self,
        permit: Permit,
        epoch: Epoch,
        end: Offset,
        records: SmallRecords<impl ExactSizeIterator<Item = &'a [u8]>>,
    ) -> Result<Offset, AppendError> {
        let leader = self.as_leader(epoch);
        self.enqueue(permit, |tail| {
            leader.check(tail.order)?;
            tail.order.check_ends_at(end)?;
            tail.push_records(records, epoch)
        })
    }

    /// True if a committed record of this epoch ends at `end`.
    pub(crate) fn has_committed(&self, epoch: Epoch, end: Offset) -> bool {
        self.shared()
            .log_state
            .with(|state| state.ends().high_watermark >= end && state.epoch_before(end) == Some(epoch))
    }

    /// Calls `step` with the replicas and the voters, if the log counts for this epoch. `step` must not call
    /// the log.
    pub(crate) fn with_replicas<T>(
        &self,
        epoch: Epoch,
        step: impl FnOnce(&mut Replicas, &[ReplicaKey]) -> T,
    ) -> Option<T> {
        self.shared().log_state.change_quietly(|state| state.with_replicas(epoch, step))
    }

    /// In one step: compares the log of a replica with this one, calls `note`, and commits what a majority
    /// now has. Returns true if that log is a prefix of this one.
    ///
    /// `note` gets that result, and the end of what the replica may read.
    pub(crate) fn count_fetch<E>(
        &self,
        epoch: Epoch,
        replica: ReplicaKey,
        position: Option<EpochEnd>,
        note: impl FnOnce(&mut Replicas, &[ReplicaKey], bool, Offset) -> Result<(), E>,
    ) -> Result<bool, E> {
        let state = &self.shared().log_state;
        let (is_prefix, is_news) = state.change_quietly(|state| {
            let is_prefix = position.is_some_and(|position| is_prefix(state, position));
            let Ends { end, high_watermark: before, .. } = state.ends();

            let mut is_voter = false;
            let noted = state.with_replicas(epoch, |replicas, voters| {
                is_voter = voter_of(voters, replica).is_some();
                note(replicas, voters, is_prefix, if is_voter { end } else { before })
            });

            // Most fetches come from observers, which commit nothing.
            if is_voter {
                state.advance_high_watermark();
                self.shared().record_commits(state);
            }
            noted.transpose()?;
            Ok((is_prefix, state.ends().high_watermark > before))
        })?;

        if is_news {
            state.wake_after_progress();
        }
        Ok(is_prefix)
    }

    pub(crate) fn has_voter(&self, replica: ReplicaKey) -> bool {
        self.shared().log_state.with(|state| {
            let voters = state.control().last_voters();
            voters.is_some_and(|(_, set)| replica.entry_in(distinct_voters(set)).is_some())
        })
    }

    /// As [`answer_fetch`](MetadataLog::answer_fetch), but an observer gets only committed records. So it
    /// takes no bandwidth from the voters before a commit.
    ///
    /// A change of the voters needs that, too. If only a removed voter had its record, it would not campaign.
    /// It would also refuse its vote to the shorter logs of the others, which may still need it.
    pub(crate) async fn answer_replica(
        &self,
        replica: ReplicaKey,
        asked: EpochEnd,
        bytes_max: usize,
    ) -> Result<FetchAnswer, LogError> {
        if self.has_voter(replica) {
            let answer = self.answer_fetch(asked, bytes_max).await?;
            // Its removal may have been appended meanwhile.
            if self.has_voter(replica) {
                return Ok(answer);
            }
        }
        self.answer_fetch_with(asked, Isolation::Committed, bytes_max).await
    }

    /// The disk cannot read this snapshot. The log stops offering it, so that the loader writes another one if needed.
    pub(crate) fn give_up_snapshot(&self, id: SnapshotId, cause: &IoError) {
        let snapshots = &self.shared().snapshots;
        if let Some(file) = snapshots.file_of(id) {
            tracing::warn!(target: target!(), %cause, reason = reason(cause), "a snapshot that cannot be read is not used any more");
            snapshots.forget(file);
        }
    }

    /// For a follower whose log is a prefix of this one.
    pub(crate) fn answer_without_records(&self) -> FetchAnswer {
        FetchAnswer::Records { bytes: Bytes::new(), high_watermark: self.leaders_high_watermark() }
    }

    /// True if the committed records from this offset on are in memory, and have at most so many bytes.
    pub(crate) fn is_near_commit(&self, from: Offset, bytes_max: usize) -> bool {
        self.shared().log_state.change_quietly(|state| {
            let committed = state.ends().high_watermark;
            from >= committed || state.recent_mut().has_within(from..committed, bytes_max)
        })
    }
}

fn is_prefix(state: &LogState, position: EpochEnd) -> bool {
    matches!(validate_fetch(state, position), Ok(Validity::Valid))
}
