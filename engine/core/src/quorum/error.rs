//! The errors that this module adds to those of the log.

use crate::error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::{Epoch, Leader, NodeId};
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::features::MetadataVersion;
use std::sync::Arc;

/// A refusal of this module. Calls return it inside an [`EngineError`].
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum QuorumError {
    #[error(
        "this node does not lead epoch {epoch} any more, for example after a newer epoch or the drop of its `Leadership`; the next leader may commit or remove the records that still waited"
    )]
    Ended {
        epoch: Epoch,
        /// The failure of an append, if that has ended the leadership.
        #[source]
        cause: Option<Arc<AppendError>>,
    },
    #[error(
        "this node has stopped leading epoch {epoch}, because no majority has fetched since the election or the last `check_quorum`"
    )]
    NoMajority { epoch: Epoch },
    #[error("the leader of epoch {epoch} is handing over, and has appended nothing; ask the next leader")]
    HandingOver { epoch: Epoch },
    #[error("this node leads epoch {epoch}; resign before it follows or campaigns")]
    IsLeader { epoch: Epoch },
    #[error("another campaign of this node is running; wait for its result")]
    Campaigning,
    #[error(
        "node {node} with this directory is not one of the voters; it can only follow until a leader adds it"
    )]
    NotAVoter { node: NodeId },
    #[error(
        "node {node} has not caught up since its format, and may have lost records with an earlier disk; start enough other voters to elect a leader without it. If they are lost for good, the cluster needs `kraftlog restore`"
    )]
    NewVoter { node: NodeId },
    #[error(
        "this node has no records, so it needs the votes of all voters, but lacks those of {missing:?}; start all voters, and check that they have the same first voters and cluster id"
    )]
    NeedsAllVoters { missing: Vec<i32> },
    #[error(
        "another process with the id {node} fetches from the leader; give each node its own id. If that was this node with its old disk, wait for two calls of the leader's `check_quorum`"
    )]
    DuplicateVoter { node: NodeId },
    #[error("node {node} is not the only voter; use `campaign`, which asks the others")]
    NotAlone { node: NodeId },
    #[error("there is no epoch after {epoch}, so this quorum can elect no leader any more")]
    EpochsUsedUp { epoch: Epoch },
    #[error(
        "the node that has answered belongs to another cluster; check its address, and the cluster id of each format"
    )]
    OtherCluster,
    #[error(
        "this node has the voters {own:?}, and the node that has answered has others; configure the same voters on each node"
    )]
    OtherVoterSet { own: Vec<i32> },
    #[error(
        "this observer is in epoch {epoch}, and is therefore not served by {leader}; if that lasts, let that leader hand over, or restart it"
    )]
    AheadOfLeader { epoch: Epoch, leader: Leader },
    #[error(
        "this node is the only voter of its quorum, so node {node} leads another one; only a node that was formatted with `NoInitialControllers` can join that"
    )]
    OtherQuorum { node: NodeId },
    #[error(
        "this answer does not belong to a request of node {node}; give each answer to the follower that has asked for it"
    )]
    OtherRequest { node: NodeId },
    #[error("the leader of epoch {epoch} is not active yet; wait for `activate` first")]
    NotActive { epoch: Epoch },
    #[error(
        "a record does not fit the state of the cluster, so nothing was appended; compare it with `Leadership::image`"
    )]
    Conflict(#[source] kraftlog_image::Conflict),
    #[error(
        "record {index} of this append could stop the nodes that replay it, so nothing was appended: {reason}; correct it, or leave it out"
    )]
    NotReplayable { index: usize, reason: String },
    #[error(
        "record {index} begins or ends a transaction; give all records to one `append`, which makes a transaction if it needs one"
    )]
    TransactionMarker { index: usize },
    #[error(
        "a cluster with metadata.version {version} cannot have record {index} of this append; leave it out, or upgrade the cluster"
    )]
    NotInVersion { index: usize, version: MetadataVersion },
    #[error(
        "this build cannot check records against the state of the cluster ({reason}); use a newer build, or let another node lead"
    )]
    NotUnderstood { reason: String },
    #[error("the voters of a static quorum (kraft.version 0) cannot be changed")]
    StaticQuorum,
    #[error("the last change of the voters is not committed yet; wait for it")]
    ChangePending,
    #[error("node {node} is a voter already; to replace its directory, remove it first")]
    AlreadyVoter { node: NodeId },
    #[error("node {node} is not a voter, so nothing was removed")]
    UnknownVoter { node: NodeId },
    #[error(
        "the key of node {node} has no directory id; only a controller can become a voter, with the key that it reports"
    )]
    NoDirectory { node: NodeId },
    #[error("node {node} does not fetch from this leader with this directory; let it follow first")]
    NotFetching { node: NodeId },
    #[error(
        "node {node} needs one endpoint with a host and a port for each listener of the leader: {listeners:?}"
    )]
    WrongEndpoints { node: NodeId, listeners: Vec<String> },
    #[error("node {node} leads and cannot remove itself; resign, and let the next leader remove it")]
    RemovesLeader { node: NodeId },
    #[error(
        "without node {node}, too few voters are known to follow this leader; let the others fetch, and try again"
    )]
    TooFewLeft { node: NodeId },
    #[error(
        "node {node} is registered only as a broker, and a broker does not vote; if it is also a controller, register it as one first"
    )]
    IsBroker { node: NodeId },
}

impl QuorumError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use QuorumError as E;
        match self {
            E::Ended { .. } | E::NoMajority { .. } | E::HandingOver { .. } => ErrorKind::LeadershipEnded,
            E::Campaigning
            | E::ChangePending
            | E::NotFetching { .. }
            | E::NewVoter { .. }
            | E::NeedsAllVoters { .. }
            | E::DuplicateVoter { .. }
            | E::AheadOfLeader { .. }
            | E::TooFewLeft { .. } => ErrorKind::Retry,
            E::OtherRequest { .. }
            | E::TransactionMarker { .. }
            | E::WrongEndpoints { .. }
            | E::NoDirectory { .. } => ErrorKind::Invalid,
            E::NotUnderstood { .. } | E::StaticQuorum => ErrorKind::Unsupported,
            E::IsLeader { .. }
            | E::NotActive { .. }
            | E::NotAVoter { .. }
            | E::NotAlone { .. }
            | E::NotInVersion { .. }
            | E::EpochsUsedUp { .. }
            | E::OtherCluster
            | E::OtherVoterSet { .. }
            | E::IsBroker { .. }
            | E::OtherQuorum { .. }
            | E::Conflict(_)
            | E::NotReplayable { .. }
            | E::AlreadyVoter { .. }
            | E::UnknownVoter { .. }
            | E::RemovesLeader { .. } => ErrorKind::Refused,
        }
    }
}

impl From<QuorumError> for EngineError {
    fn from(error: QuorumError) -> EngineError {
        EngineError::new(error.kind(), error)
    }
}
