//! The fields that several messages have.

use kafka_protocol::messages::BrokerId;
use kafka_protocol::protocol::StrBytes;
use kraftlog::quorum::{Answer, Cluster, FetchReply, FetchRequest, Member};
use kraftlog::{Endpoint, Epoch, EpochEnd, NodeId, Offset, ReplicaKey};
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

pub(super) fn endpoint(name: &str, host: &str, port: u16) -> Endpoint {
    Endpoint { name: name.to_owned(), host: host.to_owned(), port, ..Endpoint::default() }
}

/// The voters, each with its address for the first controller listener.
pub(super) fn addresses(member: &Member) -> impl Iterator<Item = (BrokerId, Endpoint)> {
    member.voters().into_iter().filter_map(|voter| {
        Some((BrokerId(voter.id), member.config().controller_endpoint(&voter.endpoints)?.clone()))
    })
}

/// A Kafka node ends if it hears of a leader without an address. So only one of the known voters is named.
pub(super) fn named_leader(member: &Member, leader: Option<NodeId>) -> Option<(BrokerId, Endpoint)> {
    addresses(member).find(|(id, _)| Some(NodeId(id.0)) == leader)
}

pub(super) fn id_of(leader: Option<&(BrokerId, Endpoint)>) -> BrokerId {
    leader.map_or(BrokerId(-1), |(id, _)| *id)
}

pub(super) fn key(id: BrokerId, directory_id: Uuid) -> ReplicaKey {
    ReplicaKey { id: NodeId(id.0), directory_id: kraftlog::codecs::uuid::Uuid(directory_id.into_bytes()) }
}

pub(super) fn position(epoch: i32, end_offset: i64) -> EpochEnd {
    EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end_offset) }
}
