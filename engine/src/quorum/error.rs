//! The errors that this module adds to those of the log.

use super::messages::Refusal;
use crate::log_state::vote::{NEW_VOTER_FILE, OLDER_COPY};
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::{Epoch, Leader, NodeId, Offset};
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::features::MetadataVersion;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// A refusal of this module. Calls return it inside an [`EngineError`].
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum QuorumError {
    #[error(
        "this node does not lead epoch {epoch} any more, after {}; the next leader may commit or remove the records that still waited",
        if cause.is_some() { "a failed append" } else { "a newer epoch, a stall of its majority, disk, or loader, a resignation, or the drop of its `Leadership`" }
    )]
    #[non_exhaustive]
    Ended {
        epoch: Epoch,
        /// The failure of an append, if that has ended the leadership.
        #[source]
        cause: Option<Arc<AppendError>>,
    },
    #[error(
        "this node has stopped leading epoch {epoch}, because no majority has fetched in time; check the other voters, and their links to this node"
    )]
    #[non_exhaustive]
    NoMajority { epoch: Epoch },
    #[error(
        "the leader of epoch {epoch} is handing over, so this call has changed nothing; ask the next leader"
    )]
    #[non_exhaustive]
    HandingOver { epoch: Epoch },
    #[error("this node leads epoch {epoch}; resign before it follows or campaigns")]
    #[non_exhaustive]
    IsLeader { epoch: Epoch },
    #[error("another campaign of this node is running; wait for its result")]
    Campaigning,
    #[error(
        "node {node} with this directory is not one of the voters; it can only follow until a leader adds it"
    )]
    #[non_exhaustive]
    NotAVoter { node: NodeId },
    #[error(
        "node {node} may have forgotten votes or records, after its format or the loss of its quorum-state, so it counts only in an election by all voters{}{}. Only if voters are lost for good, or most have lost their records, the cluster needs `kraftlog restore`",
        clause("; start the missing voters", missing),
        clause(
            "; wait for a leader, because these voters have one, have a longer log, or are new and need an upgrade from 0.1.3:",
            denying
        )
    )]
    #[non_exhaustive]
    NewVoter { node: NodeId, denying: Vec<NodeId>, missing: Vec<NodeId> },
    #[error(
        "this node has no records, so it needs the votes of all voters, but lacks those of {}; start all voters, and check that they have the same first voters and cluster id",
        list(missing)
    )]
    #[non_exhaustive]
    NeedsAllVoters { missing: Vec<NodeId> },
    #[error(
        "the leader knows another node as the voter {node}; give each node its own id. If that was this node with its old disk, wait until the leader has forgotten it, by default for six seconds"
    )]
    #[non_exhaustive]
    DuplicateVoter { node: NodeId },
    #[error("node {node} is not the only voter; use `run`, which asks the others")]
    #[non_exhaustive]
    NotAlone { node: NodeId },
    #[error("there is no epoch after {epoch}, so this quorum can elect no leader any more")]
    #[non_exhaustive]
    EpochsUsedUp { epoch: Epoch },
    #[error(
        "node {node} has another cluster id than this node; check its address, and the cluster id in the meta.properties of both"
    )]
    #[non_exhaustive]
    OtherCluster { node: NodeId },
    #[error(
        "this node has the voters {}, and the node that has answered has others; configure the same voters on each node",
        list(own)
    )]
    #[non_exhaustive]
    OtherVoterSet { own: Vec<NodeId> },
    #[error(
        "{leader} asks to remove the records from offset {from} on, but those below {committed} are committed; the quorum has lost records that this node still has, so keep its directory, and tell an operator"
    )]
    #[non_exhaustive]
    LeaderLacksCommitted { leader: Leader, from: Offset, committed: Offset },
    #[error(
        "this observer is in epoch {epoch}, and is therefore not served by {leader}; if that lasts, let that leader hand over, or restart it"
    )]
    #[non_exhaustive]
    AheadOfLeader { epoch: Epoch, leader: Leader },
    #[error(
        "this node is the only voter of its quorum, so node {node} leads another one; only a node that was formatted with `NoInitialControllers` can join that"
    )]
    #[non_exhaustive]
    OtherQuorum { node: NodeId },
    #[error(
        "this answer does not belong to a request of node {node}; give each answer to the follower that has asked for it"
    )]
    #[non_exhaustive]
    OtherRequest { node: NodeId },
    #[error("the leader of epoch {epoch} is not active yet; wait for `activate` first")]
    #[non_exhaustive]
    NotActive { epoch: Epoch },
    #[error(
        "record {index} of this append: the record does not fit the state of the cluster, so nothing was appended; check the state first, in the closure of `Leadership::write`"
    )]
    #[non_exhaustive]
    Conflict {
        index: usize,
        #[source]
        cause: kraftlog_image::Conflict,
    },
    #[error(
        "record {index} of this append could stop the nodes that replay it, so nothing was appended: {reason}; correct it, or leave it out"
    )]
    #[non_exhaustive]
    NotReplayable { index: usize, reason: String },
    #[error(
        "record {index} begins or ends a transaction; give all records to one `append`, which makes a transaction if it needs one"
    )]
    #[non_exhaustive]
    TransactionMarker { index: usize },
    #[error(
        "a cluster with metadata.version {version} cannot have record {index} of this append; leave it out, or upgrade the cluster"
    )]
    #[non_exhaustive]
    NotInVersion { index: usize, version: MetadataVersion },
    #[error(
        "{}this build cannot check records against the state of the cluster: {reason}",
        index.map_or(String::new(), |index| format!("record {index} of this append: "))
    )]
    #[non_exhaustive]
    NotUnderstood { index: Option<usize>, reason: String },
    #[error(
        "the voters of a static quorum (kraft.version 0) cannot be changed; call `upgrade_kraft_version` first"
    )]
    StaticQuorum,
    #[error("the last change of the voters is not committed yet; wait for it")]
    ChangePending,
    #[error("node {node} is a voter already; to replace its directory, remove it first")]
    #[non_exhaustive]
    AlreadyVoter { node: NodeId },
    #[error("node {node} is not a voter, or is one with another directory, so nothing was changed")]
    #[non_exhaustive]
    UnknownVoter { node: NodeId },
    #[error(
        "the key of node {node} has no directory id; only a controller can become a voter, with the key that it reports"
    )]
    #[non_exhaustive]
    NoDirectory { node: NodeId },
    #[error(
        "node {node} has not caught up with this leader in this directory; check that it runs and has the id of this cluster, let it follow, and try again"
    )]
    #[non_exhaustive]
    NotFetching { node: NodeId },
    #[error(
        "node {node} needs an endpoint for the leader's listener {}; each endpoint needs a host, a port, and a name of its own",
        list(listeners)
    )]
    #[non_exhaustive]
    WrongEndpoints { node: NodeId, listeners: Vec<String> },
    #[error("node {node} leads and cannot remove itself; resign, and let the next leader remove it")]
    #[non_exhaustive]
    RemovesLeader { node: NodeId },
    #[error(
        "without node {node}, too few voters are known to follow this leader; let the others fetch, and try again"
    )]
    #[non_exhaustive]
    TooFewLeft { node: NodeId },
    #[error(
        "node {node} is registered only as a broker, and a broker does not vote; if it is also a controller, register it as one first"
    )]
    #[non_exhaustive]
    IsBroker { node: NodeId },
    #[error(
        "this node is the only voter, and its metadata log lacks the assignment or the leader epoch of the partition {}\n  \
         likely cause: the log is an older copy, or that directory is left over from a deleted topic or another cluster\n  \
         next step: if you know that it is left over, move it out of the log directories, and keep it.\n    \
         Otherwise stop the node, and run:\n      \
         kraftlog verify -c CONFIG",
        partition.display()
    )]
    #[non_exhaustive]
    LostLog { partition: PathBuf },
    #[error(
        "the voters {} have lost their records, so the others may lack committed ones, and nobody can be elected; stop all voters, keep their directories, and run `kraftlog restore` with the newest copy of the log",
        list(voters)
    )]
    #[non_exhaustive]
    RecordsLost { voters: Vec<NodeId> },
    #[error(
        "this election needs the voters {}, but they answer with another directory or id; check their addresses and mounts. If their disks are lost, and the others elect no leader, stop all voters, keep their directories, and run `kraftlog restore` with the newest copy of the log",
        list(voters)
    )]
    #[non_exhaustive]
    VotersReplaced { voters: Vec<NodeId> },
    #[error(
        "this node was not elected{}{}",
        clause("; check the process, the disk, and the address of the missing voters", missing),
        clause(
            "; these voters have a leader, a longer log, another candidate, or a slow disk, or are new:",
            denying
        )
    )]
    #[non_exhaustive]
    NotElected { denying: Vec<NodeId>, missing: Vec<NodeId> },
    #[error("node {by} refuses the fetches of this node with the error code {}; {}", refusal.code(), advice(*refusal))]
    #[non_exhaustive]
    NotServed { by: NodeId, refusal: Refusal },
    #[error(
        "this node does not campaign now, because a write to its metadata directory has taken {} ms; check its disk",
        write.as_millis()
    )]
    #[non_exhaustive]
    SlowDisk { write: Duration },
    #[error(
        "this node lets another one lead, because it is stuck at offset {offset} while it loads the committed records; check the warnings of the loader, and the disk, the memory, and the file handles of this process"
    )]
    #[non_exhaustive]
    StuckLoader { offset: Offset },
    #[error(
        "this node has stopped leading epoch {epoch}, because a write to {} is not durable after {} ms; check that disk",
        dir.display(),
        write.as_millis()
    )]
    #[non_exhaustive]
    LeaderCannotStore { epoch: Epoch, write: Duration, dir: PathBuf },
    #[error(
        "this node has stopped leading epoch {epoch}, because too few of the voters that fetch store the records below offset {end}; check their disks, the bandwidth of their links, and the errors of their fetches"
    )]
    #[non_exhaustive]
    MajorityCannotStore { epoch: Epoch, end: Offset },
    #[error("this node runs already; call `run` only once at a time")]
    Running,
    #[error(
        "no leader serves this observer; check that the voters run and have a leader, that this node has their addresses, and the warnings about its requests"
    )]
    NoLeader,
    #[error("this node could not {step}, and tries again: {error:#}")]
    #[non_exhaustive]
    Failed { step: &'static str, error: Arc<EngineError> },
    #[error(
        "at least {limit} records of this leader are not committed yet, so nothing was appended; wait for `room`, or raise `uncommitted_records_max`"
    )]
    #[non_exhaustive]
    NoRoom { limit: u64 },
    #[error(
        "node {node} has no cluster id, so it would vote in any cluster; call `learn_cluster_id` on it, and try again"
    )]
    #[non_exhaustive]
    NoClusterId { node: NodeId },
    #[error(
        "the registration of node {node} does not support level {level} of {feature}, so nothing was changed; register it again with a build that does, or stop and unregister it"
    )]
    #[non_exhaustive]
    LevelNotSupported { node: NodeId, feature: &'static str, level: i16 },
    #[error(
        "the outcome of this write is unknown, because this node cannot wait for its commit any more; read from the next leader before you repeat it"
    )]
    #[non_exhaustive]
    OutcomeUnknown {
        #[source]
        cause: Arc<EngineError>,
    },
    #[error(
        "the closure of a `write` has called its own leadership, which has changed nothing; use the image and the records that the closure gets"
    )]
    InsideWrite,
    #[error(
        "this node is the only voter, and lacks committed records that {} has, so it does not lead any more, also after a restart\n  \
         likely cause: its directory is an older copy, or was formatted again or truncated\n  \
         next step: stop this node. {}",
        replica.map_or("a replica".to_owned(), |replica| format!("node {replica}")),
        OLDER_COPY.replace('\n', "\n    ").replace(NEW_VOTER_FILE, &mark.display().to_string())
    )]
    #[non_exhaustive]
    OlderCopy {
        /// The node whose fetch has proven it. It is not known after a restart.
        replica: Option<NodeId>,
        /// The file that keeps this node from leading.
        mark: PathBuf,
    },
    #[error(
        "this node has stopped leading epoch {epoch}, because it cannot read the records from offset {offset} on, which node {node} needs, and cannot write a snapshot in their place; check its disk, and run `kraftlog verify` on its directory"
    )]
    #[non_exhaustive]
    LeaderCannotServe {
        epoch: Epoch,
        node: NodeId,
        offset: Offset,
        /// Why the snapshot was not written.
        #[source]
        cause: Arc<EngineError>,
    },
}

impl QuorumError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use QuorumError as E;
        match self {
            E::Ended { .. }
            | E::NoMajority { .. }
            | E::HandingOver { .. }
            | E::LeaderCannotStore { .. }
            | E::StuckLoader { .. }
            | E::LeaderCannotServe { .. }
            | E::MajorityCannotStore { .. } => ErrorKind::LeadershipEnded,
            E::OutcomeUnknown { .. } => ErrorKind::OutcomeUnknown,
            E::Failed { error, .. } => error.kind(),
            E::Campaigning
            | E::NoLeader
            | E::NoRoom { .. }
            | E::NoClusterId { .. }
            | E::ChangePending
            | E::NotFetching { .. }
            | E::NewVoter { .. }
            | E::RecordsLost { .. }
            | E::VotersReplaced { .. }
            | E::NotElected { .. }
            | E::NotServed { .. }
            | E::SlowDisk { .. }
            | E::NeedsAllVoters { .. }
            | E::DuplicateVoter { .. }
            | E::AheadOfLeader { .. }
            | E::TooFewLeft { .. } => ErrorKind::Retry,
            E::OtherRequest { .. }
            | E::InsideWrite
            | E::TransactionMarker { .. }
            | E::WrongEndpoints { .. }
            | E::NoDirectory { .. } => ErrorKind::Invalid,
            E::NotUnderstood { .. } | E::StaticQuorum => ErrorKind::Unsupported,
            E::IsLeader { .. }
            | E::Running
            | E::LevelNotSupported { .. }
            | E::NotActive { .. }
            | E::NotAVoter { .. }
            | E::NotAlone { .. }
            | E::NotInVersion { .. }
            | E::EpochsUsedUp { .. }
            | E::OtherCluster { .. }
            | E::LeaderLacksCommitted { .. }
            | E::LostLog { .. }
            | E::OlderCopy { .. }
            | E::OtherVoterSet { .. }
            | E::IsBroker { .. }
            | E::OtherQuorum { .. }
            | E::Conflict { .. }
            | E::NotReplayable { .. }
            | E::AlreadyVoter { .. }
            | E::UnknownVoter { .. }
            | E::RemovesLeader { .. } => ErrorKind::Refused,
        }
    }
}

fn advice(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::Unconfirmed => {
            "it serves a new voter after it has heard the others, so start them if this lasts"
        }
        Refusal::UnknownEpoch => "it leads an older epoch, so let it hand over if this lasts",
        _ => "if this lasts, read the messages of that node",
    }
}

/// The text with the nodes, or nothing if there are none.
fn clause(text: &str, nodes: &[NodeId]) -> String {
    if nodes.is_empty() { String::new() } else { format!("{text} {}", list(nodes)) }
}

fn list(items: &[impl ToString]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    format!("[{}]", items.join(", "))
}
