//! The fields that several messages have.

use crate::voter::Voter;
use kafka_protocol::messages::{BrokerId, TopicName};
use kafka_protocol::protocol::StrBytes;
use kraftlog::quorum::{Answer, Cluster, FetchReply, FetchRequest, Refusal};
use kraftlog::{Epoch, EpochEnd, NodeId, Offset, ReplicaKey};
use uuid::Uuid;

pub(super) const TOPIC: TopicName = TopicName(StrBytes::from_static_str("__cluster_metadata"));
pub(super) const TOPIC_ID: Uuid = Uuid::from_u128(1);

pub(super) type Fetched = Answer<FetchRequest, FetchReply>;

/// The partition of a message, if the message has only partition 0 of the right topic. Each message has its own types and names.
macro_rules! only_partition {
    ($topics:expr, $name:ident == $expected:expr, $index:ident) => {
        match &$topics[..] {
            [topic] if topic.$name == $expected && topic.partitions.len() == 1 => {
                topic.partitions.first().filter(|partition| partition.$index == 0)
            }
            _ => None,
        }
    };
}

/// A list with the address of the leader, if that is known.
macro_rules! endpoints {
    ($endpoint:ty, $voter:expr, $leader:expr) => {
        Vec::from_iter($voter.peers.find($leader).map(|leader| {
            <$endpoint>::default()
                .with_node_id(leader.id.0.into())
                .with_host(leader.host.clone().into())
                .with_port(leader.port.into())
        }))
    };
}

pub(super) use {endpoints, only_partition};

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
pub(super) fn leader_id(voter: &Voter, leader: Option<NodeId>) -> BrokerId {
    BrokerId(voter.peers.find(leader).map_or(-1, |leader| leader.id.0))
}

pub(super) fn error_code<T>(result: &Result<T, Refusal>) -> i16 {
    result.as_ref().err().map_or(0, |refusal| refusal.code())
}

pub(super) fn key(id: BrokerId, directory_id: Uuid) -> ReplicaKey {
    ReplicaKey { id: NodeId(id.0), directory_id: kraftlog::codecs::uuid::Uuid(directory_id.into_bytes()) }
}

pub(super) fn position(epoch: i32, end_offset: i64) -> EpochEnd {
    EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end_offset) }
}

pub(super) fn result<T>(code: i16, value: T) -> Result<T, Refusal> {
    Refusal::from_code(code).map_or(Ok(value), Err)
}

/// The answer in the partition of a response.
pub(super) fn answer<R, T>(
    request: R,
    from: NodeId,
    epoch: i32,
    leader: BrokerId,
    result: Result<T, Refusal>,
) -> Answer<R, T> {
    let leader = (leader.0 >= 0).then_some(NodeId(leader.0));
    Answer { request, from, epoch: Epoch(epoch), leader, result }
}

/// The answer in a response without a partition, which has only an error code.
pub(super) fn refused<R, T>(request: R, from: NodeId, code: i16) -> Answer<R, T> {
    let refusal = Refusal::from_code(code).unwrap_or(Refusal::InvalidRequest);
    Answer { request, from, epoch: Epoch::ZERO, leader: None, result: Err(refusal) }
}
