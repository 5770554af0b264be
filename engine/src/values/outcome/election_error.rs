//! Why a vote was not stored, or a leadership has not begun.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, NodeId, Offset};
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::IoError;

/// Why a node could not vote, follow, or lead. Nothing was appended, and a vote that was not stored leaves the old one valid.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum ElectionError {
    // The vote in `quorum-state`.
    /// The epoch is below the one on disk: that of `quorum-state`, or the last one of the log.
    #[error("epoch {given} is below {stored}, the epoch in quorum-state or in the log")]
    EpochGoesDown { given: i32, stored: i32 },
    /// This node has voted for another candidate in this epoch.
    #[error("this node voted for {stored} in epoch {epoch} and cannot vote for {given}")]
    VotedAlready { epoch: i32, stored: i32, given: i32 },
    /// This node has voted in this epoch, and the given state names neither the candidate nor a leader. After a
    /// restart, the node could vote again.
    #[error(
        "this node voted for {stored} in epoch {epoch}, which has no leader yet; the vote cannot be omitted"
    )]
    VoteLeftOut { epoch: i32, stored: i32 },
    /// The recorded vote is for one directory of the candidate, and a file of version 0 has no directories. After a restart, the
    /// node could vote for another one.
    #[error(
        "this node voted for one directory of node {stored} in epoch {epoch}; version 0 of quorum-state cannot store the directory"
    )]
    DirectoryLeftOut { epoch: i32, stored: i32 },
    /// The epoch has a leader. The leader of an epoch never changes, and while it is known no vote is given.
    #[error(
        "node {stored} leads epoch {epoch}; neither another leader nor a new vote can be recorded for it"
    )]
    LeaderKnown { epoch: i32, stored: i32 },
    /// A node does not follow itself. After an election, `become_leader` records its leadership.
    #[error("node {node} is this node; use `become_leader` after it was elected")]
    OwnId { node: NodeId },
    /// This log has led the epoch, so it cannot follow a leader in it.
    #[error(
        "this log has led epoch {epoch} and cannot follow node {given} in it; a new leader needs a newer epoch"
    )]
    OwnEpoch { epoch: Epoch, given: NodeId },
    /// No node has a negative id. In Kafka's answers, -1 means that no leader is known.
    #[error(
        "{node} is not the id of a leader; to store an epoch without a leader, use `quorum_state().write`"
    )]
    NegativeId { node: NodeId },
    /// No open would accept this state.
    #[error("the state is not valid")]
    Invalid {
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
    #[error("the vote could not be written")]
    VoteNotWritten(#[source] IoError),

    // The begin of an epoch.
    /// The log has this epoch, or a higher one.
    #[error("epoch {given} is not above {last}, the last epoch in the log")]
    NotAbove { given: Epoch, last: Epoch },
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
    NotRecorded { given: Epoch, node: NodeId },
    /// `quorum-state` has a leader for the epoch that this log follows, or that was stored before this open. If that was this node, it may
    /// have sent records that it has lost since.
    #[error("quorum-state has node {leader} as the leader of epoch {given}; this log needs a newer epoch")]
    HasLeader {
        /// The epoch given.
        given: Epoch,
        /// The stored leader.
        leader: NodeId,
    },
    /// As [`NotRecorded`](ElectionError::NotRecorded), in the directory of a node whose id is not known.
    #[error(
        "quorum-state records no leader of epoch {given}, and this directory belongs to a node, although its meta.properties has no valid node id; use `become_leader` after an election"
    )]
    NoNodeId { given: Epoch },
    /// While the epoch was being begun, this node resigned, voted in a newer epoch, or followed a leader.
    #[error("epoch {given} ended before it had begun")]
    Ended { given: Epoch },
    /// The epoch checkpoint could not be written.
    #[error("the epoch checkpoint could not be written")]
    EpochNotWritten(#[source] IoError),

    // The first batch of a leader.
    /// The given leader is another node. Nothing was recorded.
    #[error("the leader given is node {given}, but this is node {own}")]
    OtherNode { given: NodeId, own: NodeId },
    /// Neither log nor snapshot has a voter set, and none was configured.
    #[error("kraft.version is {kraft_version} but no voter set is in the log, in a snapshot or configured")]
    NoVoterSet {
        /// The kraft.version in force.
        kraft_version: i16,
    },
    /// The leader is not one of the voters.
    #[error("node {leader} is not in the voter set and cannot be leader")]
    NotAVoter { leader: NodeId },
    /// The leader's id is a voter, under another directory id.
    #[error("node {leader} is a voter with directory id {expected}, not {found}: another disk")]
    OtherDirectory {
        /// The node that asked.
        leader: NodeId,
        /// Directory id in the voter set.
        expected: Uuid,
        /// Directory id of the node that asked.
        found: Uuid,
    },
    /// The epoch has other batches already.
    #[error(
        "the leader change must be the first batch of epoch {epoch}, which begins at offset {start}; the log ends at {end}"
    )]
    NotFirst { epoch: Epoch, start: Offset, end: Offset },
    /// The voter set does not fit into a batch.
    #[error("the control records cannot be encoded")]
    Encode(#[from] kraftlog_codecs::batch::AppendError),
    /// The first batch was not appended.
    #[error(transparent)]
    Append(#[from] AppendError),

    /// The log is fenced, now or since an earlier call. The next open finds out what is stored.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed. `Append` can say so, too; [`kind`](Self::kind) covers both.
    #[error("the log is closed")]
    Closed,
}

impl ElectionError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use ElectionError as E;
        match self {
            E::EpochGoesDown { .. }
            | E::VotedAlready { .. }
            | E::VoteLeftOut { .. }
            | E::DirectoryLeftOut { .. }
            | E::OwnEpoch { .. }
            | E::LeaderKnown { .. }
            | E::NotAbove { .. }
            | E::LedBefore { .. }
            | E::NotRecorded { .. }
            | E::HasLeader { .. }
            | E::NoNodeId { .. }
            | E::Ended { .. }
            | E::NoVoterSet { .. }
            | E::NotAVoter { .. }
            | E::OtherDirectory { .. }
            | E::NotFirst { .. } => ErrorKind::Refused,
            E::OwnId { .. }
            | E::NegativeId { .. }
            | E::Invalid { .. }
            | E::OtherCluster { .. }
            | E::OtherNode { .. }
            | E::Encode(_) => ErrorKind::Invalid,
            E::Append(cause) => cause.kind(),
            E::VoteNotWritten(cause) | E::EpochNotWritten(cause) => io_kind(cause),
            E::Fenced(_) | E::Closed => ErrorKind::Fenced,
        }
    }
}

impl From<QueueClosed> for ElectionError {
    fn from(closed: QueueClosed) -> ElectionError {
        closed.fenced_or(ElectionError::Closed)
    }
}
