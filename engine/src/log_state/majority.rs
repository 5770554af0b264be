//! The high watermark of a leader that lets the log count its followers, and that of a store.
//!
//! A fetch and the leader's own sync each raise it in the same step, with the voters that the log has at that moment. So a voter set counts
//! from its append on, as in Kafka, and no task has to watch the disk.

use crate::log_state::commit_times::CommitTimes;
use crate::log_state::log::LogState;
use crate::log_state::replicas::Replicas;
use crate::values::election::{ReplicaKey, distinct_voters};
use crate::values::ids::{Epoch, Offset};

impl LogState {
    /// To be called before the epoch begins.
    pub(crate) fn start_counting(&mut self, replicas: Replicas) {
        self.replicas = Some(replicas);
    }

    /// In a store: the records below `end` are committed, including those that are not written yet.
    pub(crate) fn commit_when_durable(&mut self, end: Offset) {
        self.commit_goal = self.commit_goal.max(end);
        self.advance_high_watermark();
    }

    /// The high watermark that the log will have when the queued records are durable.
    pub(crate) fn commit_end(&self) -> Offset {
        self.ends().high_watermark.max(self.commit_goal)
    }

    /// Returns false if the log did not count for this epoch.
    pub(crate) fn stop_counting(&mut self, epoch: Epoch) -> bool {
        self.replicas.take_if(|replicas| replicas.epoch == epoch).is_some()
    }

    /// Calls `step` with the replicas and the voters, if the log counts for this epoch.
    pub(crate) fn with_replicas<T>(
        &mut self,
        epoch: Epoch,
        step: impl FnOnce(&mut Replicas, &[ReplicaKey]) -> T,
    ) -> Option<T> {
        self.replicas.as_ref().filter(|replicas| replicas.epoch == epoch)?;

        let (_, set) = self.control().last_voters()?;
        let voters: Vec<ReplicaKey> = distinct_voters(set).map(ReplicaKey::from).collect();
        let replicas = self.replicas.as_mut()?;
        replicas.follow_upgrade(&voters);
        Some(step(replicas, &voters))
    }

    /// `None` unless the log counts for a leadership.
    pub(crate) fn commit_times(&mut self) -> Option<&mut CommitTimes> {
        self.replicas.as_mut().map(|replicas| &mut replicas.commit_times)
    }

    /// Commits what is durable on a majority of the voters, or, in a store, below its commit goal.
    pub(crate) fn advance_high_watermark(&mut self) {
        let own_end = self.ends().durable_end;
        if self.is_store {
            return self.quorum_committed(self.commit_goal, own_end);
        }

        let Some(epoch) = self.replicas.as_ref().map(|replicas| replicas.epoch) else { return };
        let end =
            self.with_replicas(epoch, |replicas, voters| replicas.majority_end(voters, own_end)).flatten();

        // Without a record of this epoch, a majority could still elect a node that has other records of an older one.
        let newest = self.epochs().entries().last().filter(|newest| Epoch(newest.epoch) == epoch).copied();
        if let Some(end) = end.filter(|end| newest.is_some_and(|newest| *end > Offset(newest.start_offset))) {
            self.quorum_committed(end, end);
        }
    }
}
