//! The fields that several messages have.

use kafka_protocol::messages::BrokerId;
use kafka_protocol::protocol::StrBytes;
use kraftlog::node::StaticVoter;
use kraftlog::quorum::{Answer, Cluster, FetchReply, FetchRequest, Member};
use kraftlog::{Epoch, EpochEnd, NodeId, Offset, ReplicaKey};
use std::time::Duration;
use uuid::Uuid;

/// How long a leader holds a fetch.
pub(super) const WAIT_MAX: Duration = Duration::from_millis(500);

pub(super) type Fetched = Answer<FetchRequest, FetchReply>;

pub(super) fn cluster_id(cluster: &Cluster) -> Option<StrBytes> {
    cluster.id.as_ref().map(|id| id.to_string().into())
}

/// Kafka's messages have no list of the voters.
pub(super) fn cluster(id: &Option<StrBytes>) -> Cluster {
    Cluster { id: id.as_deref().map(Into::into), static_voters: None }
}

pub(super) fn directory_id(key: ReplicaKey) -> Uuid {
    Uuid::from_bytes(key.directory_id.0)
}

/// A Kafka node ends if it hears of a leader without an address. So only one of the configured voters is named.
pub(super) fn named_leader(member: &Member, leader: Option<NodeId>) -> Option<&StaticVoter> {
    member.config().static_voters().iter().find(|voter| Some(voter.id) == leader)
}

pub(super) fn id_of(leader: Option<&StaticVoter>) -> BrokerId {
    BrokerId(leader.map_or(-1, |leader| leader.id.0))
}

pub(super) fn key(id: BrokerId, directory_id: Uuid) -> ReplicaKey {
    ReplicaKey { id: NodeId(id.0), directory_id: kraftlog::codecs::uuid::Uuid(directory_id.into_bytes()) }
}

pub(super) fn position(epoch: i32, end_offset: i64) -> EpochEnd {
    EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end_offset) }
}
