//! The steps that a `Leadership` needs of its log: whether it lasts, its replicas, and its waits.

use crate::contents::log::{Contents, Ends};
use crate::contents::replicas::{Replicas, voter_of};
use crate::log::fetch::validate_fetch;
use crate::log::handle::MetadataLog;
use crate::values::election::{ReplicaKey, distinct_voters};
use crate::values::error::QueueClosed;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use crate::values::position::{EpochEnd, Validity};
use std::sync::Arc;

impl MetadataLog {
    /// From now on, the log commits what a majority has. To be called before the epoch begins.
    pub(crate) fn start_counting(&self, replicas: Replicas) {
        self.shared().contents.change_quietly(|contents| contents.start_counting(replicas));
    }

    pub(crate) fn leads(&self, epoch: Epoch) -> bool {
        self.shared().log_queue.with(|order, _| order.leading.is_some_and(|leading| leading.epoch == epoch))
    }

    /// Ends the leadership of this epoch, but no later one. Returns the failure of an append in it.
    pub(crate) fn stop_leading(&self, epoch: Epoch) -> Option<Arc<AppendError>> {
        let shared = self.shared();
        let (was_counting, cause) = shared.log_queue.with(|order, _| {
            let was_counting = shared.contents.change_quietly(|contents| contents.stop_counting(epoch));
            if order.last_epoch == epoch {
                order.end_leadership();
            }
            (was_counting, order.failure.as_ref().and_then(|failure| failure.error_in(epoch)))
        });

        // Each task that is woken comes here, too, and must not wake the others again.
        if was_counting {
            shared.contents.wake_all();
        }
        cause
    }

    /// The end of the log with all appends that are queued.
    pub(crate) fn queued_end(&self) -> Offset {
        self.shared().log_queue.with(|order, _| order.next)
    }

    /// True if the queue of appends is more than half full.
    pub(crate) fn is_queue_crowded(&self) -> bool {
        let budget = &self.shared().budget;
        budget.used() > budget.limit() / 2
    }

    /// True if a committed record of this epoch ends at `end`.
    pub(crate) fn has_committed(&self, epoch: Epoch, end: Offset) -> bool {
        self.shared().contents.with(|contents| {
            contents.ends().high_watermark >= end && contents.epoch_before(end) == Some(epoch)
        })
    }

    /// Waits until `decide` has a result, or the log ends. Appends and commits do not wake it while
    /// the high watermark is below `from`.
    pub(crate) async fn wait_from<T>(
        &self,
        from: Offset,
        decide: impl FnMut(Ends) -> Option<T>,
    ) -> Result<T, QueueClosed> {
        let shared = self.shared();
        shared.ending.explain(shared.contents.wait_from(from, decide).await).await
    }

    /// Calls `step` with the replicas and the voters, if the log counts for this epoch. `step` must not call
    /// the log.
    pub(crate) fn with_replicas<T>(
        &self,
        epoch: Epoch,
        step: impl FnOnce(&mut Replicas, &[ReplicaKey]) -> T,
    ) -> Option<T> {
        self.shared().contents.change_quietly(|contents| contents.with_replicas(epoch, step))
    }

    /// Calls [`Replicas::begin_check`], and wakes a change of the voters that waits for a silent node.
    /// True if a majority has fetched since the last call.
    pub(crate) fn check_fetches(&self, epoch: Epoch) -> Option<bool> {
        self.shared().contents.change(|contents| contents.with_replicas(epoch, Replicas::begin_check))
    }

    /// In one step: compares the log of a replica with this one, calls `note`, and commits what a majority
    /// now has. Returns true if that log is a prefix of this one.
    ///
    /// `note` gets that result, and the end of this log. It returns true if a task waits for this fetch.
    pub(crate) fn count_fetch<E>(
        &self,
        epoch: Epoch,
        replica: ReplicaKey,
        position: Option<EpochEnd>,
        note: impl FnOnce(&mut Replicas, &[ReplicaKey], bool, Offset) -> Result<bool, E>,
    ) -> Result<bool, E> {
        let contents = &self.shared().contents;
        let (is_prefix, is_news) = contents.change_quietly(|contents| {
            let is_prefix = position.is_some_and(|position| is_prefix(contents, position));
            let Ends { end, high_watermark: before, .. } = contents.ends();

            let mut is_voter = false;
            let noted = contents.with_replicas(epoch, |replicas, voters| {
                is_voter = voter_of(voters, replica).is_some();
                note(replicas, voters, is_prefix, end)
            });

            // Most fetches come from observers, which commit nothing.
            if is_voter {
                contents.commit_by_majority();
            }
            let was_awaited = noted.transpose()? == Some(true);
            Ok((is_prefix, was_awaited || contents.ends().high_watermark > before))
        })?;

        if is_news {
            contents.wake_after_progress();
        }
        Ok(is_prefix)
    }

    /// The end of the records that a replica may have, unless it may have all. One that is no voter gets a
    /// change of the voters only after its commit.
    ///
    /// If only a removed voter had that record, it would not campaign. It would also refuse its vote to the
    /// shorter logs of the others, which may still need it.
    pub(crate) fn fetch_end_max(&self, replica: ReplicaKey) -> Option<Offset> {
        self.shared().contents.with(|contents| {
            let (changed_at, set) = contents.control().last_voters()?;
            let committed = contents.ends().high_watermark;

            let is_voter = || replica.entry_in(distinct_voters(set)).is_some();
            (changed_at? >= committed && !is_voter()).then_some(committed)
        })
    }
}

fn is_prefix(contents: &Contents, position: EpochEnd) -> bool {
    matches!(validate_fetch(contents, position), Ok(Validity::Valid))
}
