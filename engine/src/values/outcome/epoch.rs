//! The answer to the begin of an epoch.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, NodeId, Offset};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::control::LeaderChangeRefusal;
use crate::values::outcome::vote::QuorumWriteError;
use kraftlog_io::IoError;

/// Why an epoch was not begun. The log is unchanged.
///
/// [`EpochsError`](kraftlog_codecs::epochs::EpochsError), in contrast, is about the text of the file `leader-epoch-checkpoint`.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum EpochError {
    /// The log has this epoch, or a higher one.
    #[error("epoch {given} is not above {last}, the last epoch in the log")]
    NotAbove {
        /// The epoch given.
        given: Epoch,
        /// The newest in the log.
        last: Epoch,
    },
    /// This node has led the epoch, perhaps before a restart. It may have sent records to others that it has lost or
    /// truncated since, so it must not lead this epoch again.
    #[error("this node has led epoch {led} and cannot lead epoch {given}; it needs a newer epoch")]
    LedBefore {
        /// The epoch given.
        given: Epoch,
        /// The newest epoch that it has led.
        led: Epoch,
    },
    /// `quorum-state` does not say that this node leads the epoch. After a restart, the node could vote for
    /// another leader in it.
    #[error(
        "quorum-state does not record node {node} as leader of epoch {given}; use `become_leader` after an election, or write the vote first"
    )]
    NotRecorded {
        /// The epoch given.
        given: Epoch,
        /// This node.
        node: NodeId,
    },
    /// `quorum-state` has a leader for the epoch that this log follows, or that was stored before this open. If that was this node, it may
    /// have sent records that it has lost since.
    #[error("quorum-state has node {leader} as the leader of epoch {given}; this log needs a newer epoch")]
    HasLeader {
        /// The epoch given.
        given: Epoch,
        /// The stored leader.
        leader: NodeId,
    },
    /// As [`NotRecorded`](EpochError::NotRecorded), in the directory of a node whose id is not known.
    #[error(
        "quorum-state records no leader of epoch {given}, and this directory belongs to a node, although its meta.properties has no valid node id; use `become_leader` after an election"
    )]
    NoNodeId {
        /// The epoch given.
        given: Epoch,
    },
    /// While the epoch was being begun, this node resigned, voted in a newer epoch, or followed a leader.
    #[error("epoch {given} ended before it had begun")]
    Ended {
        /// The epoch given.
        given: Epoch,
    },
    /// The epoch checkpoint could not be written.
    #[error("the epoch checkpoint could not be written")]
    Io(#[source] IoError),
    /// The log is fenced, now or since an earlier call.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
    /// The log is from [`open_alone`](crate::MetadataLog::open_alone), and each later open needs a higher epoch.
    #[error(
        "a log from `open_alone` skips no epoch, and epoch {given} is not the next one; append with the epoch `last_epoch`"
    )]
    #[non_exhaustive]
    Skips {
        /// The epoch given.
        given: Epoch,
    },
}

impl EpochError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            EpochError::NotAbove { .. }
            | EpochError::LedBefore { .. }
            | EpochError::NotRecorded { .. }
            | EpochError::HasLeader { .. }
            | EpochError::NoNodeId { .. }
            | EpochError::Skips { .. }
            | EpochError::Ended { .. } => ErrorKind::Refused,
            EpochError::Io(cause) => io_kind(cause),
            EpochError::Fenced(_) | EpochError::Closed => ErrorKind::Fenced,
        }
    }
}

impl From<QueueClosed> for EpochError {
    fn from(closed: QueueClosed) -> EpochError {
        closed.fenced_or(EpochError::Closed)
    }
}

/// Why this node did not become leader. Nothing was appended.
///
/// [`become_leader`](crate::MetadataLog::become_leader) returns it for all of its steps: vote, epoch, and first batch.
/// [`LeaderChangeError`] is only about the last one.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum LeadError {
    /// The given leader is another node. Nothing was recorded.
    #[error("the leader given is node {given}, but this is node {own}")]
    OtherNode {
        /// The leader given.
        given: NodeId,
        /// This node.
        own: NodeId,
    },
    /// The leadership could not be recorded in `quorum-state`.
    #[error(transparent)]
    Vote(#[from] QuorumWriteError),
    /// The epoch could not be begun.
    #[error(transparent)]
    Epoch(#[from] EpochError),
    /// The first batch of the epoch could not be appended.
    #[error(transparent)]
    LeaderChange(#[from] LeaderChangeError),
}

impl LeadError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            LeadError::OtherNode { .. } => ErrorKind::Invalid,
            LeadError::Vote(error) => error.kind(),
            LeadError::Epoch(error) => error.kind(),
            LeadError::LeaderChange(error) => error.kind(),
        }
    }
}

/// Why the first batch of an epoch was not appended. The log is unchanged.
///
/// [`append_leader_change`](crate::MetadataLog::append_leader_change) returns it. [`become_leader`](crate::MetadataLog::become_leader)
/// has more steps, and returns it inside a [`LeadError`].
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum LeaderChangeError {
    /// The voter set does not allow this node to lead.
    #[error(transparent)]
    Refused(#[from] LeaderChangeRefusal),
    /// The epoch has other batches already.
    #[error(
        "the leader change must be the first batch of epoch {epoch}, which begins at offset {start}; the log ends at {end}"
    )]
    NotFirst {
        /// The epoch.
        epoch: Epoch,
        /// Where it begins.
        start: Offset,
        /// Where the log ends.
        end: Offset,
    },
    /// The voter set does not fit into a batch.
    #[error("the control records cannot be encoded")]
    Encode(#[from] kraftlog_codecs::batch::AppendError),
    /// The append failed.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// The given leader is another node.
    #[error("the leader given is node {given}, but this is node {own}")]
    OtherNode {
        /// The leader given.
        given: NodeId,
        /// This node.
        own: NodeId,
    },
}

impl LeaderChangeError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            LeaderChangeError::Refused(_) | LeaderChangeError::NotFirst { .. } => ErrorKind::Refused,
            LeaderChangeError::Encode(_) | LeaderChangeError::OtherNode { .. } => ErrorKind::Invalid,
            LeaderChangeError::Append(error) => error.kind(),
        }
    }
}
