//! What a leader knows of the other logs, and the offset that a majority of the voters has. No I/O.
#![cfg_attr(not(feature = "loader"), allow(dead_code, reason = "only a `Leadership` counts fetches"))]

use crate::values::election::{ReplicaKey, majority_of};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;

/// Anybody can send a fetch. With this many entries, a new observer still gets its answer, but no entry.
const REPLICAS_MAX: usize = 4096;

/// The replicas that have fetched in one epoch.
#[derive(Debug)]
pub(crate) struct Replicas {
    pub(crate) epoch: Epoch,
    leader: ReplicaKey,
    /// A voter has the key of its entry in the voter set.
    fetched: BTreeMap<ReplicaKey, Progress>,
}

/// What one fetch says about its replica.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Report {
    /// Below this offset, its log is durable and equal to the leader's.
    pub(crate) end: Offset,
    /// It has sent a high watermark, which a new voter does not.
    pub(crate) can_vote: bool,
}

#[derive(Debug, Default)]
struct Progress {
    last: Report,
    /// The directory that fetches for this voter. `None` after a whole check without a fetch.
    directory_id: Option<Uuid>,
    /// It is to become a voter, after a new fetch at this offset.
    awaited_end: Option<Offset>,
    has_fetched_since_check: bool,
    has_fetched_since_announcement: bool,
    /// The snapshot whose last part was the last one that it got.
    sent_snapshot: Option<SnapshotId>,
}

impl Replicas {
    pub(crate) fn new(epoch: Epoch, leader: ReplicaKey) -> Replicas {
        Replicas { epoch, leader, fetched: BTreeMap::new() }
    }

    /// False if another directory fetches for this voter, which a static quorum knows only by its id.
    ///
    /// So a voter with a new disk waits for a check. That ends a leader whose successor this voter has elected with its old disk.
    pub(crate) fn admit(&mut self, voters: &[ReplicaKey], replica: ReplicaKey) -> bool {
        let Some(voter) = voter_of(voters, replica) else { return true };
        let known = &mut self.fetched.entry(voter).or_default().directory_id;

        // Older versions of Kafka's requests name no directory.
        if known.is_none_or(|known| known == Uuid::ZERO) {
            *known = Some(replica.directory_id);
        }
        replica.directory_id == Uuid::ZERO || *known == Some(replica.directory_id)
    }

    /// Notes a fetch. True if it was [awaited](Replicas::await_fetch).
    ///
    /// The last fetch counts, not the highest one: in a static quorum, a voter can come back with an empty disk.
    pub(crate) fn note(&mut self, voters: &[ReplicaKey], replica: ReplicaKey, report: Report) -> bool {
        let voter = voter_of(voters, replica);
        let has_space = self.fetched.len() < REPLICAS_MAX || self.fetched.contains_key(&replica);
        let Some(key) = voter.or(has_space.then_some(replica)).filter(|key| key.id.0 >= 0) else {
            return false;
        };

        let progress = self.fetched.entry(key).or_default();
        progress.last = report;
        progress.has_fetched_since_check = true;
        progress.has_fetched_since_announcement = true;
        progress.awaited_end.take_if(|end| *end <= report.end && report.can_vote).is_some()
    }

    /// The highest offset below which a majority of the voters has all records.
    pub(crate) fn majority_end(&self, voters: &[ReplicaKey], own_end: Offset) -> Option<Offset> {
        let end_of =
            |voter: &ReplicaKey| if voter.names(self.leader) { own_end } else { self.end_of(*voter) };
        let mut ends: Vec<Offset> = voters.iter().map(end_of).collect();

        ends.sort_unstable();
        ends.into_iter().nth_back(majority_of(voters.len()) - 1)
    }

    pub(crate) fn end_of(&self, replica: ReplicaKey) -> Offset {
        self.fetched.get(&replica).map_or(Offset::ZERO, |progress| progress.last.end)
    }

    pub(crate) fn ends(&self) -> impl Iterator<Item = (ReplicaKey, Offset)> {
        self.fetched.iter().map(|(key, progress)| (*key, progress.last.end))
    }

    /// From now on, a replica that is known is awaited, until it fetches at `end` or later, and is no new voter.
    pub(crate) fn await_fetch(&mut self, replica: ReplicaKey, end: Offset) {
        self.fetched.entry(replica).and_modify(|progress| progress.awaited_end = Some(end));
    }

    pub(crate) fn is_awaited(&self, replica: ReplicaKey) -> bool {
        self.fetched.get(&replica).is_some_and(|progress| progress.awaited_end.is_some())
    }

    /// False if the replica has never fetched, or was forgotten.
    pub(crate) fn knows(&self, replica: ReplicaKey) -> bool {
        self.fetched.contains_key(&replica)
    }

    /// Notes which snapshot a replica has got to its end, and returns the note before.
    pub(crate) fn replace_sent(&mut self, replica: ReplicaKey, id: Option<SnapshotId>) -> Option<SnapshotId> {
        let (_, progress) = self.fetched.iter_mut().find(|(key, _)| key.names(replica))?;
        std::mem::replace(&mut progress.sent_snapshot, id)
    }

    /// True if a majority of these voters could elect the next leader.
    pub(crate) fn can_elect(&self, voters: &[ReplicaKey]) -> bool {
        self.has_majority(voters, |progress| progress.last.can_vote)
    }

    /// As [`can_elect`](Replicas::can_elect), without the voters that are still [awaited](Replicas::await_fetch).
    pub(crate) fn can_elect_now(&self, voters: &[ReplicaKey]) -> bool {
        self.has_majority(voters, |progress| progress.last.can_vote && progress.awaited_end.is_none())
    }

    /// True if a majority has fetched since [`begin_check`](Replicas::begin_check).
    pub(crate) fn has_heard_majority(&self, voters: &[ReplicaKey]) -> bool {
        self.has_majority(voters, |progress| progress.has_fetched_since_check)
    }

    /// Forgets the observers that have not fetched since the last call. Of such a voter, only its end stays known.
    pub(crate) fn begin_check(&mut self, voters: &[ReplicaKey]) {
        self.fetched.retain(|key, progress| {
            let has_fetched = std::mem::take(&mut progress.has_fetched_since_check);
            if !has_fetched {
                (progress.directory_id, progress.last.can_vote) = (None, false);
            }
            has_fetched || voters.contains(key)
        });
    }

    /// The leader always counts.
    fn has_majority(&self, voters: &[ReplicaKey], counts: fn(&Progress) -> bool) -> bool {
        let counted = voters
            .iter()
            .filter(|voter| voter.names(self.leader) || self.fetched.get(voter).is_some_and(counts));
        counted.count() >= majority_of(voters.len())
    }

    /// The other voters that have not fetched since the last call.
    pub(crate) fn take_silent(&mut self, voters: &[ReplicaKey]) -> Vec<ReplicaKey> {
        let mut has_fetched = |voter: &ReplicaKey| {
            self.fetched
                .get_mut(voter)
                .is_some_and(|progress| std::mem::take(&mut progress.has_fetched_since_announcement))
        };
        voters.iter().copied().filter(|voter| !voter.names(self.leader) && !has_fetched(voter)).collect()
    }
}

fn voter_of(voters: &[ReplicaKey], replica: ReplicaKey) -> Option<ReplicaKey> {
    voters.iter().copied().find(|voter| voter.names(replica))
}
