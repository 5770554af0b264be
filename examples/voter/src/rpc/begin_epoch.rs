//! BeginQuorumEpoch. It needs no address of the leader, because each voter of a static quorum knows all addresses.

use super::fields::{self, TOPIC, endpoints, only_partition};
use crate::voter::Voter;
use anyhow::Result;
use kafka_protocol::messages::begin_quorum_epoch_request::{
    self as asked, BeginQuorumEpochRequest as Request,
};
use kafka_protocol::messages::begin_quorum_epoch_response::{
    self as told, BeginQuorumEpochResponse as Response,
};
use kraftlog::quorum::{Answer, BeginEpochRequest, Refusal};
use kraftlog::{Epoch, Leader, NodeId};

pub(super) const VERSION: i16 = 1;

pub(crate) async fn ask(voter: &Voter, request: BeginEpochRequest) -> Result<Answer<BeginEpochRequest>> {
    let partition = asked::PartitionData::default()
        .with_leader_id(request.leader.node.0.into())
        .with_leader_epoch(request.leader.epoch.0)
        .with_voter_directory_id(fields::directory_id(request.voter));
    let topic = asked::TopicData::default().with_topic_name(TOPIC).with_partitions(vec![partition]);
    let message = Request::default()
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_voter_id(request.voter.id.0.into())
        .with_topics(vec![topic]);

    let to = request.voter.id;
    let response = voter.peers.call(to, message, VERSION).await?;
    let Some(told) = only_partition!(response.topics, topic_name == TOPIC, partition_index) else {
        return Ok(fields::refused(request, to, response.error_code));
    };
    let result = fields::result(told.error_code, ());
    Ok(fields::answer(request, to, told.leader_epoch, told.leader_id, result))
}

pub(super) async fn respond(voter: &Voter, message: Request) -> Result<Response> {
    let Some(asked) = only_partition!(message.topics, topic_name == TOPIC, partition_index) else {
        return Ok(Response::default().with_error_code(Refusal::InvalidRequest.code()));
    };
    let request = BeginEpochRequest {
        cluster: fields::cluster(&message.cluster_id),
        voter: fields::key(message.voter_id, asked.voter_directory_id),
        leader: Leader { node: NodeId(asked.leader_id.0), epoch: Epoch(asked.leader_epoch) },
    };

    let answer = voter.member.answer_begin_epoch(request).await?;
    if answer.result == Err(Refusal::OtherCluster) {
        return Ok(Response::default().with_error_code(Refusal::OtherCluster.code()));
    }

    let partition = told::PartitionData::default()
        .with_error_code(fields::error_code(&answer.result))
        .with_leader_id(fields::leader_id(voter, answer.leader))
        .with_leader_epoch(answer.epoch.0);
    let topic = told::TopicData::default().with_topic_name(TOPIC).with_partitions(vec![partition]);
    let endpoints = endpoints!(told::NodeEndpoint, voter, answer.leader);
    Ok(Response::default().with_topics(vec![topic]).with_node_endpoints(endpoints))
}
