//! The answer to a write of `quorum-state`.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, NodeId};
use crate::values::position::EpochEnd;
use kraftlog_io::IoError;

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

/// Why `quorum-state` was not written. The old content is still valid.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum QuorumWriteError {
    /// The epoch is below the one on disk: that of `quorum-state`, or the last one of the log.
    #[error("epoch {given} is below {stored}, the epoch in quorum-state or in the log")]
    EpochGoesDown {
        /// The epoch given.
        given: i32,
        /// The epoch on disk.
        stored: i32,
    },
    /// This node has voted for another candidate in this epoch.
    #[error("this node voted for {stored} in epoch {epoch} and cannot vote for {given}")]
    VotedAlready {
        /// The epoch.
        epoch: i32,
        /// Candidate on disk.
        stored: i32,
        /// Candidate given.
        given: i32,
    },
    /// This node has voted in this epoch, and the given state names neither the candidate nor a leader. After a
    /// restart, the node could vote again.
    #[error(
        "this node voted for {stored} in epoch {epoch}, which has no leader yet; the vote cannot be omitted"
    )]
    VoteLeftOut {
        /// The epoch.
        epoch: i32,
        /// Candidate on disk.
        stored: i32,
    },
    /// The recorded vote is for one directory of the candidate, and a file of version 0 has no directories. After a restart, the
    /// node could vote for another one.
    #[error(
        "this node voted for one directory of node {stored} in epoch {epoch}; version 0 of quorum-state cannot store the directory"
    )]
    DirectoryLeftOut {
        /// The epoch.
        epoch: i32,
        /// Candidate on disk.
        stored: i32,
    },
    /// The epoch has a leader. The leader of an epoch never changes, and while it is known no vote is given.
    #[error(
        "node {stored} leads epoch {epoch}; neither another leader nor a new vote can be recorded for it"
    )]
    LeaderKnown {
        /// The epoch.
        epoch: i32,
        /// The leader on disk.
        stored: i32,
    },
    /// A node does not follow itself. After an election, `become_leader` records its leadership.
    #[error("node {node} is this node; use `become_leader` after it was elected")]
    OwnId {
        /// This node.
        node: NodeId,
    },
    /// This log has led the epoch, so it cannot follow a leader in it.
    #[error(
        "this log has led epoch {epoch} and cannot follow node {given} in it; a new leader needs a newer epoch"
    )]
    OwnEpoch {
        /// The epoch.
        epoch: Epoch,
        /// The leader given.
        given: NodeId,
    },
    /// No node has a negative id. In Kafka's answers, -1 means that no leader is known.
    #[error(
        "{node} is not the id of a leader; to store an epoch without a leader, use `quorum_state().write`"
    )]
    NegativeId {
        /// The leader given.
        node: NodeId,
    },
    /// No open would accept this state.
    #[error("the state is not valid")]
    Invalid {
        /// What is wrong with it.
        #[source]
        cause: kraftlog_codecs::quorum::QuorumStateError,
    },
    /// The state names another cluster, so that the next open would refuse it.
    #[error("the state belongs to cluster `{given}`, but this node belongs to `{own}`")]
    OtherCluster {
        /// The cluster id given.
        given: String,
        /// That of this node.
        own: String,
    },
    /// The file could not be written.
    #[error("quorum-state could not be written")]
    Io(#[source] IoError),
    /// The log is fenced, now or since an earlier call. The next open finds out whether the new content is valid.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
    /// The log is from [`open_alone`](crate::MetadataLog::open_alone).
    #[error(
        "a log from `open_alone` has no quorum, and stores no vote; give a node of a quorum another directory"
    )]
    Alone,
}

impl QuorumWriteError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            QuorumWriteError::EpochGoesDown { .. }
            | QuorumWriteError::VotedAlready { .. }
            | QuorumWriteError::VoteLeftOut { .. }
            | QuorumWriteError::DirectoryLeftOut { .. }
            | QuorumWriteError::OwnEpoch { .. }
            | QuorumWriteError::LeaderKnown { .. } => ErrorKind::Refused,
            QuorumWriteError::OwnId { .. }
            | QuorumWriteError::Alone
            | QuorumWriteError::NegativeId { .. }
            | QuorumWriteError::Invalid { .. }
            | QuorumWriteError::OtherCluster { .. } => ErrorKind::Invalid,
            QuorumWriteError::Io(cause) => io_kind(cause),
            QuorumWriteError::Fenced(_) | QuorumWriteError::Closed => ErrorKind::Fenced,
        }
    }
}

impl From<QueueClosed> for QuorumWriteError {
    fn from(closed: QueueClosed) -> QuorumWriteError {
        closed.fenced_or(QuorumWriteError::Closed)
    }
}
