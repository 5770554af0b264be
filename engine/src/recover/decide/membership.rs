//! The place of a node in its quorum, as far as its files and its configuration show it. Without I/O.

use crate::values::config::LogConfig;
use crate::values::ids::{NodeId, VoterSet};
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;

/// The ids of voters, with the ids of their directories. Static voters have none.
pub(crate) type VoterIds = BTreeMap<NodeId, Option<Uuid>>;

/// A node, and the voters of its quorum.
#[derive(Debug, Clone, Copy)]
pub struct Membership<'a> {
    /// `None` if it is not known.
    pub node_id: Option<NodeId>,
    /// Empty if they are not known.
    pub voters: &'a VoterIds,
}

impl Membership<'_> {
    /// `None` if that is not known.
    pub fn is_voter(self) -> Option<bool> {
        self.node_id.filter(|_| !self.voters.is_empty()).map(|id| self.voters.contains_key(&id))
    }

    /// True if this node is the only voter. No other node can then send it records that its log lacks.
    pub fn is_only_voter(self) -> bool {
        self.is_voter() == Some(true) && self.voters.len() == 1
    }

    /// True if the vote names this node as the leader.
    pub(crate) fn leads(self, vote: &QuorumState) -> bool {
        vote.leader_id.is_some_and(|leader| Some(NodeId(leader)) == self.node_id)
    }

    /// True if the vote names a leader that is not known to be this node.
    pub(crate) fn may_follow(self, vote: &QuorumState) -> bool {
        vote.leader_id.is_some() && !self.leads(vote)
    }
}

/// The newest voters: those `recorded` in the log or a snapshot, or else the configured ones, or else those in `quorum-state`.
pub fn voter_ids(recorded: Option<&VoterSet>, config: &LogConfig, vote: Option<&QuorumState>) -> VoterIds {
    let stored = vote.map(|state| &state.version_data);
    match (recorded.or(config.static_voters.as_ref()), stored) {
        (Some(set), _) => set
            .voters
            .iter()
            .map(|voter| (NodeId(voter.id), Some(voter.directory_id).filter(|id| *id != Uuid::ZERO)))
            .collect(),
        (None, Some(VersionData::V0 { current_voters, .. })) => {
            current_voters.iter().map(|id| (NodeId(*id), None)).collect()
        }
        (None, _) => BTreeMap::new(),
    }
}
