//! What a leader knows of the other logs, and the offset that a majority of the voters has. No I/O.
#![cfg_attr(not(feature = "loader"), allow(dead_code, reason = "only a `Leadership` counts fetches"))]

use crate::values::election::{ReplicaKey, majority_of};
use crate::values::ids::{Epoch, Offset, SnapshotId};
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

#[derive(Debug, Default)]
struct Progress {
    /// Below this offset, its log is durable and equal to the leader's.
    end: Offset,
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

    /// Notes a fetch of a replica whose log is equal to the leader's below `equal_end`. True if it was [awaited](Replicas::await_fetch).
    ///
    /// The last fetch counts, not the highest one: in a static quorum, a voter can come back with an empty disk.
    pub(crate) fn note(&mut self, voters: &[ReplicaKey], replica: ReplicaKey, equal_end: Offset) -> bool {
        let voter = voters.iter().copied().find(|voter| voter.names(replica));
        let has_space = self.fetched.len() < REPLICAS_MAX || self.fetched.contains_key(&replica);
        let Some(key) = voter.or(has_space.then_some(replica)).filter(|key| key.id.0 >= 0) else {
            return false;
        };

        let progress = self.fetched.entry(key).or_default();
        progress.end = equal_end;
        progress.has_fetched_since_check = true;
        progress.has_fetched_since_announcement = true;
        progress.awaited_end.take_if(|end| *end <= equal_end).is_some()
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
        self.fetched.get(&replica).map_or(Offset::ZERO, |progress| progress.end)
    }

    pub(crate) fn ends(&self) -> impl Iterator<Item = (ReplicaKey, Offset)> {
        self.fetched.iter().map(|(key, progress)| (*key, progress.end))
    }

    /// From now on, a replica that is known is awaited, until it fetches at `end` or later.
    pub(crate) fn await_fetch(&mut self, replica: ReplicaKey, end: Offset) {
        self.fetched.entry(replica).and_modify(|progress| progress.awaited_end = Some(end));
    }

    /// `None` if the replica has never fetched, or was forgotten.
    pub(crate) fn is_awaited(&self, replica: ReplicaKey) -> Option<bool> {
        self.fetched.get(&replica).map(|progress| progress.awaited_end.is_some())
    }

    /// Notes which snapshot a replica has got to its end, and returns the note before.
    pub(crate) fn replace_sent(&mut self, replica: ReplicaKey, id: Option<SnapshotId>) -> Option<SnapshotId> {
        let (_, progress) = self.fetched.iter_mut().find(|(key, _)| key.names(replica))?;
        std::mem::replace(&mut progress.sent_snapshot, id)
    }

    /// True if a majority, with the leader, has fetched since the last call. Forgets the observers that have not.
    pub(crate) fn check_majority(&mut self, voters: &[ReplicaKey]) -> bool {
        let has_fetched =
            |voter| self.fetched.get(voter).is_some_and(|progress| progress.has_fetched_since_check);
        let heard = voters.iter().filter(|voter| voter.names(self.leader) || has_fetched(*voter)).count();

        self.fetched.retain(|key, progress| {
            std::mem::take(&mut progress.has_fetched_since_check) || voters.contains(key)
        });
        heard >= majority_of(voters.len())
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
