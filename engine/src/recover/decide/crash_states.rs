//! The moments at which a crash leaves files that name offsets after the end of the log. Without I/O.
//!
//! No acknowledged record is missing then, and the directory must open. But a log that has really lost its
//! end can have the same files. So each rule here is as narrow as the files allow, and `lost_end` still
//! reports such a file, as a hint.

use crate::log_state::state::LastBatch;
use crate::recover::decide::membership::Membership;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::log_extent::LogExtent;
use crate::values::ids::Offset;
use kraftlog_codecs::quorum::QuorumState;

/// The end of a log as it was read, and what is known of its node.
#[derive(Clone, Copy)]
pub(crate) struct LogEnd<'a> {
    pub(crate) found: &'a FoundDir,
    pub(crate) extent: LogExtent,
    pub(crate) last: Option<LastBatch>,
    /// A part of a batch, or a segment without a valid batch, follows the last batch.
    pub(crate) is_torn: bool,
    /// See [`IndexFiles::end_beyond`], for the last segment.
    pub(crate) indexed_end: Offset,
    pub(crate) membership: Membership<'a>,
    /// A node is running on the directory.
    pub(crate) is_live: bool,
}

impl LogEnd<'_> {
    /// This log shortens its segments first, and corrects the indexes and the epoch checkpoint afterwards. `kraftlog.state` says so meanwhile.
    ///
    /// The state file of an older build does not record a truncation. Then each node that can be a follower
    /// may be in one. That includes an only voter whose vote names another leader: the truncation may have
    /// removed the record that added the second voter.
    pub(super) fn may_be_in_own_truncation(&self) -> bool {
        let Some(state) = self.found.current_state() else { return false };
        let may_follow = || !self.membership.is_only_voter() || self.vote_as_follower().is_some();
        state.is_shortened.unwrap_or_else(may_follow) && !self.found.segments.is_empty()
    }

    /// This log creates a segment and its indexes with one sync of the directory, so a power cut can keep only the indexes. If it cannot
    /// create all three, it removes the segment first.
    pub(super) fn may_be_in_own_creation(&self, base: Offset, indexes: &IndexFiles) -> bool {
        base == self.extent.end && indexes.are_empty() && !self.found.kafka_was_here()
    }

    /// Kafka shortens or replaces its segments first, and then removes producer snapshots and epochs.
    ///
    /// A follower truncates only before it has a record of its leader's epoch. It removes nothing if it has
    /// voted for this leader, and its last records are of the epoch directly before the leader's: to get the
    /// vote, the leader has shown that it has all these records. A former leader that was stopped cleanly
    /// usually has such a vote.
    pub(super) fn may_be_in_truncation_of_kafka(&self) -> bool {
        let (Some(vote), Ok(epochs)) = (self.vote_as_follower(), &self.found.epochs) else { return false };
        // Kafka replaces this file in one step, and never removes it.
        if !self.found.epochs_exist || self.is_torn || self.found.segments.is_empty() {
            return false;
        }

        let newest = epochs.last().map_or(0, |entry| entry.epoch).max(self.extent.last_epoch.0);
        let has_elected = vote.voted.is_some_and(|voted| Some(voted.id) == vote.leader_id);
        let leader_has_all = has_elected && vote.leader_epoch.saturating_sub(newest) == 1;
        vote.leader_epoch > newest && !leader_has_all
    }

    /// A follower of Kafka stores the epochs of all batches in an answer before it writes the first batch.
    pub(super) fn may_be_in_append_of_kafka(&self) -> bool {
        let Some(last) = self.found.segments.last() else { return false };
        // After a snapshot has replaced the log, Kafka creates the indexes only for the first batch.
        let is_new = last.len == 0 && self.found.indexes.iter().all(|(base, _)| *base != last.base);
        let is_in_use = is_new || self.found.preallocated_indexes.contains(&last.base);
        is_in_use && self.vote_as_follower().is_some() && !self.membership.is_only_voter()
    }

    /// Kafka writes a producer snapshot at the `base` of a new segment before it syncs the previous segment.
    /// So a crash can leave a torn end there, but only on a leader or a broker. A voter that follows has
    /// synced that segment after its last fetch.
    pub(super) fn may_be_in_roll_of_kafka(&self, base: Offset) -> bool {
        let is_new_segment = self.found.segments.last().is_some_and(|last| last.base == base);
        let may_lead = self.found.quorum.as_ref().is_some_and(|vote| {
            self.membership.leads(vote) || (vote.leader_id.is_some() && self.membership.node_id.is_none())
        });
        self.is_torn && is_new_segment && (may_lead || self.may_be_unsynced())
    }

    /// A Kafka broker never syncs its log, but it does sync the epoch checkpoint.
    pub(super) fn may_be_unsynced(&self) -> bool {
        self.membership.is_voter() == Some(false) && !self.found.segments.is_empty()
    }

    fn vote_as_follower(&self) -> Option<&QuorumState> {
        self.found.quorum.as_ref().filter(|vote| self.membership.may_follow(vote))
    }
}
