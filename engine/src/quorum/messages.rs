//! What the nodes of a quorum send to each other. No I/O.
//!
//! A network must carry each field and each variant. So these types are exhaustive: a program that forgets one does not compile.
//! The exceptions are `Refusal`, which travels as its code, and the lists of all requests and responses.
//!
//! Nodes of different releases exchange the form that `serde` derives. So the names and the order of fields
//! and variants never change, also in the values inside. A new variant comes last.

use crate::log::fetch::FetchAnswer;
use crate::values::election::ReplicaKey;
use crate::values::ids::{Endpoint, Epoch, Leader, NodeId, Offset, SnapshotId};
use crate::values::position::EpochEnd;
use crate::values::snapshot::transfer::SnapshotBytes;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What [`Member::run`](super::Member::run) sends, and [`Member::answer`](super::Member::answer) takes.
///
/// # With the feature `serde`
/// Requests and responses work with formats that describe themselves, such as JSON, and with compact ones,
/// such as postcard. Later releases keep their form. Records are bytes, or base64 in a format for humans.
///
/// Bad bytes give an error. Limit the size of a message in your network, and decode it from a slice: some
/// formats allocate what a length claims when they read from a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub enum Request {
    /// From a candidate.
    Vote(VoteRequest),
    /// From a follower, for records or for a part of a snapshot.
    Fetch(FetchRequest),
    /// From a leader, with its addresses. A static quorum does not need these.
    BeginEpoch(BeginEpochRequest, Vec<Endpoint>),
    /// From a leader that has resigned.
    EndEpoch(EndEpochRequest),
}

/// The answer to the [`Request`] with the same name.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
#[must_use = "the sender of the request needs this response"]
pub enum Response {
    /// For a candidate.
    Vote(Answer<VoteRequest, bool>),
    /// For a follower. A refusal has the addresses of the leader that it names. Only a follower that has the
    /// static voters in its configuration does not need these.
    Fetch(Answer<FetchRequest, FetchReply>, Vec<Endpoint>),
    /// For a leader.
    BeginEpoch(Answer<BeginEpochRequest>),
    /// For a leader that has resigned.
    EndEpoch(Answer<EndEpochRequest>),
}

/// The cluster as the sender of a request knows it. The receiver refuses the request if it knows another one. `None` is not compared.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Cluster {
    /// The cluster id, unless the sender has not learned it yet.
    #[cfg_attr(feature = "serde", serde(with = "crate::values::serialized::optional_arc"))]
    pub id: Option<Arc<str>>,
    /// The voters, if the sender is one of a static quorum. Kafka's messages lack this field. Carry it in any other network: two lists can have
    /// majorities without a common voter.
    #[cfg_attr(feature = "serde", serde(with = "crate::values::serialized::optional_arc"))]
    pub static_voters: Option<Arc<BTreeSet<NodeId>>>,
}

/// Kafka's Vote request. Its answer has `true` if the vote is granted.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct VoteRequest {
    /// The cluster of the sender.
    pub cluster: Cluster,
    /// The receiver. The id -1 means any.
    pub voter: ReplicaKey,
    /// The sender.
    pub candidate: ReplicaKey,
    /// The epoch of the sender. It raises that after its pre-votes.
    pub epoch: Epoch,
    /// The last epoch and the end of the sender's log.
    pub position: EpochEnd,
    /// The sender only asks whether it would get the vote.
    pub is_pre_vote: bool,
    /// The sender leads only if all voters take part. A [new voter](super::Member::is_new_voter) denies each
    /// other candidate, except in a static quorum of two. So **the first election needs this field**. Kafka's
    /// message lacks it; for a Kafka controller, it is false.
    pub needs_all: bool,
}

/// Kafka's BeginQuorumEpoch request: the sender leads. With it, a leader also lets a voter confirm its
/// [reads](super::Leadership::read).
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct BeginEpochRequest {
    /// The cluster of the sender.
    pub cluster: Cluster,
    /// The receiver. A negative id means any. One below -1 numbers a request for reads, which the voter with this
    /// directory confirms with the [code](Refusal::code) 84.
    pub voter: ReplicaKey,
    /// The sender.
    pub leader: Leader,
}

/// The receiver in a request that this voter confirm the reads up to `read`. The request has no field for a number,
/// so it is in the id. Kafka and kraftlog 0.1.5 ignore a receiver with a negative id, and only accept the leader.
pub(super) fn receiver_for_read(voter: ReplicaKey, read: u64) -> ReplicaKey {
    let number = (read % (1 << 30)) as i32;
    ReplicaKey { id: NodeId(-2 - number), ..voter }
}

impl BeginEpochRequest {
    /// True if it asks this replica to confirm reads.
    pub(super) fn is_for_read_by(&self, replica: ReplicaKey) -> bool {
        self.voter.id.0 < -1 && self.voter.directory_id == replica.directory_id
    }
}

/// `ELECTION_NOT_NEEDED`, with which a voter confirms reads. `Ok` would not do: Kafka and kraftlog 0.1.5 also answer
/// that if they have lost their log.
pub(super) const READ_CONFIRMED: Refusal = Refusal::Code(84);

/// Kafka's EndQuorumEpoch request: the sender has resigned. It goes to each of the successors.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[must_use = "without `Member::run`, send it to its successors, so that they need not wait for their timers"]
pub struct EndEpochRequest {
    /// The cluster of the sender.
    pub cluster: Cluster,
    /// The sender.
    pub leader: Leader,
    /// The other voters, the one with the longest log first; silent and new ones are last. If a majority
    /// could not store the last records, its voters come first. The first should campaign at once, and the others
    /// after a pause.
    pub successors: Vec<ReplicaKey>,
}

impl EndEpochRequest {
    /// The place of a node among the successors, from 0.
    pub fn place_of(&self, node: NodeId) -> Option<usize> {
        self.successors.iter().position(|successor| successor.id == node)
    }
}

/// Kafka's Fetch or FetchSnapshot request.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FetchRequest {
    /// The cluster of the sender.
    pub cluster: Cluster,
    /// The receiver. If there is none, or if it is silent, ask any other voter: its answer names the leader. The receiver ignores this field.
    pub leader: Option<NodeId>,
    /// The sender.
    pub replica: ReplicaKey,
    /// The epoch of the sender.
    pub epoch: Epoch,
    /// What it asks for.
    pub wanted: Wanted,
    /// The limit for the answer. More than 8 MiB counts as 8 MiB. A single larger batch is sent whole. In epoch 0, the value 1 says that the last answer has arrived.
    pub bytes_max: usize,
}

/// What a follower asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Wanted {
    /// Fetch: the records after the follower's log.
    Records {
        /// The follower promises that its log is durable up to here.
        position: EpochEnd,
        /// What it knows as committed, or -1. For a request without this field, use `i64::MAX`, as Kafka does.
        /// A [new voter](super::Member::is_new_voter) sends -2 instead, so a lost disk and a change of the voters need this field.
        high_watermark: Offset,
    },
    /// FetchSnapshot: a part of a snapshot.
    Snapshot {
        /// The snapshot.
        id: SnapshotId,
        /// The first byte of the part.
        position: u64,
    },
}

/// What a new voter sends as its high watermark. For a Kafka leader, it is only lower than its own.
pub(super) const NEW_VOTER: Offset = Offset(-2);

/// The limit in a probe whose sender has received its last answer, and still stores it.
pub(super) const BYTES_OF_STORING_PROBE: usize = 1;

/// The answer to a fetch, from a node without a leader that has heard of a newer epoch, but has not stored it.
/// A broker of Kafka then asks another voter. After `NotLeader`, it would stay while this disk
/// hangs or is full.
pub(super) const BROKER_NOT_AVAILABLE: Refusal = Refusal::Code(8);

/// What a leader sends for a [`FetchRequest`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum FetchReply {
    /// For [`Wanted::Records`].
    Log(FetchAnswer),
    /// For [`Wanted::Snapshot`].
    Snapshot(SnapshotBytes),
}

impl FetchReply {
    /// The bytes of records, or of a snapshot.
    pub(super) fn len(&self) -> usize {
        match self {
            FetchReply::Log(FetchAnswer::Records { bytes, .. }) => bytes.len(),
            FetchReply::Log(_) => 0,
            FetchReply::Snapshot(part) => part.bytes.len(),
        }
    }
}

/// The answer to a request of the type `R`. What it promises is durable.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[must_use = "the sender of the request needs this answer"]
pub struct Answer<R, T = ()> {
    /// The request. In a fetch without a [cluster id](Cluster::id), the node that answers fills in its own one. If nodes start without
    /// a format, your network must bring that id back. Otherwise it may pair each answer with the request that has caused it.
    pub request: R,
    /// The node that answers. Kafka's responses lack this field, so there it is the node at the other end of
    /// the connection, or -1 for a bootstrap server.
    pub from: NodeId,
    /// The epoch of the node that answers.
    pub epoch: Epoch,
    /// The leader of that epoch, if the node knows it.
    pub leader: Option<NodeId>,
    /// What was asked for, or why not. The [code](Refusal::code) 84 for a [`BeginEpochRequest`] is no fault: it confirms a read.
    pub result: Result<T, Refusal>,
}

/// Why a node has refused a request. Send it as its [`code`](Refusal::code).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refusal {
    /// `LEADER_NOT_AVAILABLE`: the leader serves a [new voter](super::Member::is_new_voter) only after it has heard from the other voters again.
    Unconfirmed,
    /// `NOT_LEADER_OR_FOLLOWER`: the node does not lead.
    NotLeader,
    /// `INVALID_REQUEST`: no correct node sends these values.
    InvalidRequest,
    /// `FENCED_LEADER_EPOCH`: the node is in a newer epoch.
    OldEpoch,
    /// `UNKNOWN_LEADER_EPOCH`: the node is in an older epoch.
    UnknownEpoch,
    /// `INCONSISTENT_VOTER_SET`: the node has other [static voters](Cluster::static_voters).
    OtherVoterSet,
    /// `SNAPSHOT_NOT_FOUND`.
    SnapshotNotFound,
    /// `POSITION_OUT_OF_RANGE`: the snapshot is shorter.
    PositionOutOfRange,
    /// `INCONSISTENT_CLUSTER_ID`. Kafka has this error at the top level of its response, and the others in the partition.
    OtherCluster,
    /// `INVALID_VOTER_KEY`: the request was meant for another node or directory.
    OtherVoter,
    /// `DUPLICATE_VOTER`: the sender has the id of a voter, but it names no directory, or another one has recently fetched.
    DuplicateVoter,
    /// Any other error code of Kafka. Make it with [`from_code`](Refusal::from_code), so that no code has two forms.
    #[non_exhaustive]
    Code(i16),
    /// `REPLICA_NOT_AVAILABLE`: the voter may have lost records, so it neither grants nor denies its vote.
    /// Only a candidate that [needs all voters](VoteRequest::needs_all) gets this answer.
    Abstains,
}

/// Each variant but [`Refusal::Code`].
const NAMED: [Refusal; 12] = [
    Refusal::Unconfirmed,
    Refusal::NotLeader,
    Refusal::InvalidRequest,
    Refusal::OldEpoch,
    Refusal::UnknownEpoch,
    Refusal::OtherVoterSet,
    Refusal::SnapshotNotFound,
    Refusal::PositionOutOfRange,
    Refusal::OtherCluster,
    Refusal::OtherVoter,
    Refusal::DuplicateVoter,
    Refusal::Abstains,
];

impl Refusal {
    /// Kafka's error code.
    pub fn code(self) -> i16 {
        match self {
            Refusal::Unconfirmed => 5,
            Refusal::NotLeader => 6,
            Refusal::Abstains => 9,
            Refusal::InvalidRequest => 42,
            Refusal::OldEpoch => 74,
            Refusal::UnknownEpoch => 75,
            Refusal::OtherVoterSet => 94,
            Refusal::SnapshotNotFound => 98,
            Refusal::PositionOutOfRange => 99,
            Refusal::OtherCluster => 104,
            Refusal::OtherVoter => 125,
            Refusal::DuplicateVoter => 126,
            Refusal::Code(code) => code,
        }
    }

    /// The refusal with this error code of Kafka. `None` for 0, which is no error.
    pub fn from_code(code: i16) -> Option<Refusal> {
        let named = NAMED.into_iter().find(|refusal| refusal.code() == code);
        (code != 0).then(|| named.unwrap_or(Refusal::Code(code)))
    }
}

/// Its [`code`](Refusal::code).
#[cfg(feature = "serde")]
impl serde::Serialize for Refusal {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_i16(self.code())
    }
}

#[cfg(feature = "serde")]
impl<'de> serde::Deserialize<'de> for Refusal {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Refusal, D::Error> {
        let refusal = Refusal::from_code(i16::deserialize(from)?);
        refusal.ok_or_else(|| serde::de::Error::custom("a refusal has the code 0, which means no error"))
    }
}
