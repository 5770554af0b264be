//! The role of a node in its quorum, for the metrics and the events. No rule depends on it. No I/O.

use crate::values::election::Election;
use crate::values::ids::{Epoch, NodeId};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum QuorumRole {
    Leader,
    /// It has led this epoch, perhaps before a restart.
    Resigned,
    /// It has voted for itself in this epoch.
    Candidate,
    /// A voter that has waited for a leader in vain, and asks for pre-votes.
    Prospective,
    /// The same, with a vote for another node in this epoch.
    ProspectiveVoted,
    Follower,
    /// It follows a leader, and is no voter.
    Observer,
    /// It knows no leader, and does not campaign.
    Unattached,
    /// The same, with a vote for another node in this epoch.
    UnattachedVoted,
    /// Its log is closed or fenced.
    Stopped,
}

impl QuorumRole {
    #[cfg(feature = "metrics")]
    pub(crate) const ALL: [QuorumRole; 10] = [
        QuorumRole::Leader,
        QuorumRole::Resigned,
        QuorumRole::Candidate,
        QuorumRole::Prospective,
        QuorumRole::ProspectiveVoted,
        QuorumRole::Follower,
        QuorumRole::Observer,
        QuorumRole::Unattached,
        QuorumRole::UnattachedVoted,
        QuorumRole::Stopped,
    ];

    /// As Kafka's `current-state`, which lacks `resigned` and `stopped`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            QuorumRole::Leader => "leader",
            QuorumRole::Resigned => "resigned",
            QuorumRole::Candidate => "candidate",
            QuorumRole::Prospective => "prospective",
            QuorumRole::ProspectiveVoted => "prospective-voted",
            QuorumRole::Follower => "follower",
            QuorumRole::Observer => "observer",
            QuorumRole::Unattached => "unattached",
            QuorumRole::UnattachedVoted => "unattached-voted",
            QuorumRole::Stopped => "stopped",
        }
    }
}

/// What an operator sees of a node at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RoleState {
    pub(crate) role: QuorumRole,
    pub(crate) epoch: Epoch,
    /// Unlike the election, this forgets a leader for which the node has waited in vain.
    pub(crate) leader: Option<NodeId>,
    pub(crate) is_voter: bool,
}

/// All that decides the role.
pub(crate) struct RoleFacts {
    pub(crate) node: NodeId,
    pub(crate) election: Election,
    pub(crate) is_voter: bool,
    /// `quorum-state` names this node as the leader of the election's epoch.
    pub(crate) is_recorded_leader: bool,
    /// The node has waited in vain for a leader, and none has served it since.
    pub(crate) misses_leader: bool,
    pub(crate) is_stopped: bool,
}

impl RoleFacts {
    pub(crate) fn state_after(&self, before: Option<RoleState>) -> RoleState {
        let role = self.role_after(before);
        let has_leader = matches!(role, QuorumRole::Leader | QuorumRole::Follower | QuorumRole::Observer);

        RoleState {
            role,
            epoch: self.election.epoch,
            leader: self.election.leader.filter(|_| has_leader),
            is_voter: self.is_voter,
        }
    }

    fn role_after(&self, before: Option<RoleState>) -> QuorumRole {
        let Election { epoch, vote, leader } = self.election;
        let has_own_vote = vote.is_some_and(|vote| vote.id == self.node);

        // A winner replaces its vote by its leadership in `quorum-state`, and only then begins its epoch.
        let was_candidate =
            before.is_some_and(|before| before.role == QuorumRole::Candidate && before.epoch == epoch);
        let is_about_to_lead = self.is_recorded_leader && was_candidate;
        let (prospective, unattached) = match vote {
            Some(_) => (QuorumRole::ProspectiveVoted, QuorumRole::UnattachedVoted),
            None => (QuorumRole::Prospective, QuorumRole::Unattached),
        };

        if self.is_stopped {
            QuorumRole::Stopped
        } else if leader == Some(self.node) {
            QuorumRole::Leader
        } else if leader.is_none() && (has_own_vote || is_about_to_lead) {
            QuorumRole::Candidate
        } else if self.misses_leader {
            if self.is_voter { prospective } else { unattached }
        } else if self.is_recorded_leader {
            QuorumRole::Resigned
        } else if leader.is_none() {
            unattached
        } else if self.is_voter {
            QuorumRole::Follower
        } else {
            QuorumRole::Observer
        }
    }
}
