//! What the messages of Raft have in common: one partition, and in a response the leader and the error.
//! kafka-protocol has other types and names for that in each message, so two macros implement it.

use super::fields;
use anyhow::{Result, ensure};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;
use kraftlog::quorum::{Answer, Member, Peer, Refusal};
use kraftlog::{Epoch, NodeId};
use uuid::Uuid;

const TOPIC: TopicName = TopicName(StrBytes::from_static_str("__cluster_metadata"));
const TOPIC_ID: Uuid = Uuid::from_u128(1);

/// A message about partition 0 of the metadata topic. `P` has the fields of that partition.
pub(super) trait OnePartition<P> {
    fn of(partition: P) -> Self;

    /// Fails if the message has no partition, or any other one.
    fn partition(&self) -> Result<&P, ResponseError>;
}

/// A response that carries an [`Answer`]. The caller translates only the value in its result.
pub(super) trait Reply<P>: Sized {
    fn of_answer<R, T>(member: &Member, answer: &Answer<R, T>, told: P) -> Result<Self>;

    fn answer<R, T>(&self, request: R, from: &Peer, value: fn(&P) -> Result<T>) -> Result<Answer<R, T>>;
}

/// Takes the two types, and the names of three fields if they are not the usual ones.
macro_rules! message {
    ($message:ty, $partition:ty) => {
        message!($message, $partition, topics, topic_name = TOPIC, partition_index);
    };
    ($message:ty, $partition:ty, $topics:ident, $name:ident = $topic:expr, $index:ident) => {
        impl OnePartition<$partition> for $message {
            fn of(partition: $partition) -> Self {
                let mut message = Self::default();
                message.$topics.push(Default::default());
                message.$topics[0].$name = $topic;
                message.$topics[0].partitions.push(partition);
                message
            }

            fn partition(&self) -> Result<&$partition, ResponseError> {
                let [topic] = &self.$topics[..] else { return Err(ResponseError::InvalidRequest) };
                match &topic.partitions[..] {
                    [partition] if topic.$name == $topic && partition.$index == 0 => Ok(partition),
                    _ => Err(ResponseError::InvalidRequest),
                }
            }
        }
    };
}

/// Takes the two types, and the field with leader and epoch if they are not in the partition itself.
macro_rules! reply {
    ($response:ty, $types:ident :: $partition:ident $(, $leader:ident)?) => {
        impl Reply<$types::$partition> for $response {
            fn of_answer<R, T>(
                member: &Member,
                answer: &Answer<R, T>,
                mut told: $types::$partition,
            ) -> Result<Self> {
                let refusal = answer.result.as_ref().err().copied();
                ensure!(refusal != Some(Refusal::OtherCluster), ResponseError::InconsistentClusterId);

                let leader = fields::named_leader(member, answer.leader);
                told.error_code = refusal.map_or(0, Refusal::code);
                told$(.$leader)?.leader_id = fields::id_of(leader.as_ref());
                told$(.$leader)?.leader_epoch = answer.epoch.0;

                let endpoint = leader.map(|(id, address)| {
                    $types::NodeEndpoint::default()
                        .with_node_id(id)
                        .with_host(address.host.into())
                        .with_port(address.port.into())
                });
                Ok(Self::of(told).with_node_endpoints(Vec::from_iter(endpoint)))
            }

            fn answer<R, T>(
                &self,
                request: R,
                from: &Peer,
                value: fn(&$types::$partition) -> Result<T>,
            ) -> Result<Answer<R, T>> {
                // The id of a bootstrap server is not known.
                let from = from.id.unwrap_or(NodeId(-1));
                let Ok(told) = self.partition() else {
                    let result = Err(Refusal::from_code(self.error_code).unwrap_or(Refusal::InvalidRequest));
                    return Ok(Answer { request, from, epoch: Epoch::ZERO, leader: None, result });
                };

                let epoch = Epoch(told$(.$leader)?.leader_epoch);
                let leader = Some(NodeId(told$(.$leader)?.leader_id.0)).filter(|id| id.0 >= 0);
                let result = Refusal::from_code(told.error_code).map_or(Ok(value(told)?), Err);
                Ok(Answer { request, from, epoch, leader, result })
            }
        }
    };
}

message!(VoteRequest, vote_request::PartitionData);
message!(VoteResponse, vote_response::PartitionData);
reply!(VoteResponse, vote_response::PartitionData);

message!(BeginQuorumEpochRequest, begin_quorum_epoch_request::PartitionData);
message!(BeginQuorumEpochResponse, begin_quorum_epoch_response::PartitionData);
reply!(BeginQuorumEpochResponse, begin_quorum_epoch_response::PartitionData);

message!(EndQuorumEpochRequest, end_quorum_epoch_request::PartitionData);
message!(EndQuorumEpochResponse, end_quorum_epoch_response::PartitionData);
reply!(EndQuorumEpochResponse, end_quorum_epoch_response::PartitionData);

message!(FetchRequest, fetch_request::FetchPartition, topics, topic_id = TOPIC_ID, partition);
message!(FetchResponse, fetch_response::PartitionData, responses, topic_id = TOPIC_ID, partition_index);
reply!(FetchResponse, fetch_response::PartitionData, current_leader);

message!(FetchSnapshotRequest, fetch_snapshot_request::PartitionSnapshot, topics, name = TOPIC, partition);
message!(FetchSnapshotResponse, fetch_snapshot_response::PartitionSnapshot, topics, name = TOPIC, index);
reply!(FetchSnapshotResponse, fetch_snapshot_response::PartitionSnapshot, current_leader);

message!(DescribeQuorumRequest, describe_quorum_request::PartitionData);
message!(DescribeQuorumResponse, describe_quorum_response::PartitionData);
