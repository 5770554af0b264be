//! The answer to a request for a vote.

use crate::values::ids::{Epoch, NodeId};
use crate::values::position::EpochEnd;

/// The decision of [`MetadataLog::vote`](crate::MetadataLog::vote). All but `Granted` refuse the vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[must_use = "the vote may be refused"]
pub enum VoteOutcome {
    /// The vote for this candidate is durable.
    Granted,
    /// The candidate's log is older than this one, which ends here.
    LogBehind(EpochEnd),
    /// The vote of the epoch belongs to this node: another one, or the candidate with another directory id.
    VotedAlready(NodeId),
    /// The epoch has this leader.
    LeaderKnown(NodeId),
    /// The voter is in this newer epoch. Kafka answers `FENCED_LEADER_EPOCH`.
    OldEpoch(Epoch),
    /// A number is negative, or the candidate's last epoch is not below that of the election. Nothing was recorded. Kafka
    /// answers `INVALID_REQUEST`.
    InvalidRequest,
}
