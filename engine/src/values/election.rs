//! The election as a node sees it, and the key by which a quorum knows a node.

use crate::values::ids::{Epoch, Leader, NodeId, Voter, VoterSet};
use kraftlog_codecs::quorum::{QuorumState, Vote};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;

/// A node with its metadata directory. A node that has lost its disk has another key, and is not the same voter any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ReplicaKey {
    /// `node.id`.
    pub id: NodeId,
    /// `directory.id`, or [`Uuid::ZERO`] if it is not known, as for the voters of a static quorum.
    pub directory_id: Uuid,
}

impl ReplicaKey {
    /// True if `replica` is the node that this key names. A key without a directory names each directory of its node.
    pub(crate) fn names(self, replica: ReplicaKey) -> bool {
        self.id == replica.id && [Uuid::ZERO, replica.directory_id].contains(&self.directory_id)
    }

    /// The voter that this replica is.
    pub(crate) fn entry_in<'a>(self, voters: impl IntoIterator<Item = &'a Voter>) -> Option<&'a Voter> {
        voters.into_iter().find(|voter| ReplicaKey::from(*voter).names(self))
    }
}

impl From<&Voter> for ReplicaKey {
    fn from(voter: &Voter) -> ReplicaKey {
        ReplicaKey { id: NodeId(voter.id), directory_id: voter.directory_id }
    }
}

impl From<ReplicaKey> for Vote {
    fn from(key: ReplicaKey) -> Vote {
        Vote { id: key.id.0, directory_id: key.directory_id }
    }
}

/// The epoch of a node, with its vote and its leader in that epoch. All of it is durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Election {
    /// The epoch in `quorum-state`, or the last one of the log if that is higher.
    pub epoch: Epoch,
    /// The candidate for which the node has voted. As in Kafka, a leader does not keep its own vote.
    pub vote: Option<ReplicaKey>,
    /// The leader, if it is known. A node that has resigned or restarted does not name itself.
    pub leader: Option<NodeId>,
}

impl Election {
    /// The leader with its epoch.
    pub fn known_leader(&self) -> Option<Leader> {
        self.leader.map(|node| Leader { node, epoch: self.epoch })
    }

    pub(crate) fn of_state(state: &QuorumState) -> Election {
        Election {
            epoch: Epoch(state.leader_epoch),
            vote: state.voted.map(|vote| ReplicaKey { id: NodeId(vote.id), directory_id: vote.directory_id }),
            leader: state.leader_id.map(NodeId),
        }
    }
}

/// Each voter once. Of two entries with one id the last counts, as in Kafka.
pub(crate) fn distinct_voters(set: &VoterSet) -> impl Iterator<Item = &Voter> {
    let entries = || set.voters.iter().enumerate();

    // Each fetch comes here. A usual set has ascending ids, and so needs no memory.
    let is_ascending = set.voters.is_sorted_by(|one, next| one.id < next.id);
    let last_places =
        (!is_ascending).then(|| BTreeMap::from_iter(entries().map(|(at, voter)| (voter.id, at))));

    let is_last = move |at, voter: &Voter| last_places.as_ref().is_none_or(|places| places[&voter.id] == at);
    entries().filter(move |(at, voter)| is_last(*at, voter)).map(|(_, voter)| voter)
}

/// The smallest number of voters that is more than half of them.
pub(crate) fn majority_of(voters: usize) -> usize {
    voters / 2 + 1
}

/// The smallest number of voters that includes one of each majority.
pub(crate) fn one_of_each_majority(voters: usize) -> usize {
    voters + 1 - majority_of(voters)
}
