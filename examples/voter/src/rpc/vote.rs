//! Vote, for pre-votes and votes.

use super::fields::{self, TOPIC, endpoints, only_partition};
use crate::voter::Voter;
use anyhow::Result;
use bytes::Bytes;
use kafka_protocol::messages::vote_request::{self as asked, VoteRequest as Request};
use kafka_protocol::messages::vote_response::{self as told, VoteResponse as Response};
use kraftlog::Epoch;
use kraftlog::quorum::{Answer, Refusal, VoteRequest};

pub(super) const VERSION: i16 = 2;
/// An empty field of our own, for `VoteRequest::needs_all`. Kafka ignores a tag that it does not know.
const NEEDS_ALL_TAG: i32 = 10_000;

pub(crate) async fn ask(voter: &Voter, request: VoteRequest) -> Result<Answer<VoteRequest, bool>> {
    let partition = asked::PartitionData::default()
        .with_replica_epoch(request.epoch.0)
        .with_replica_id(request.candidate.id.0.into())
        .with_replica_directory_id(fields::directory_id(request.candidate))
        .with_voter_directory_id(fields::directory_id(request.voter))
        .with_last_offset_epoch(request.position.epoch.0)
        .with_last_offset(request.position.end_offset.0)
        .with_pre_vote(request.is_pre_vote);
    let topic = asked::TopicData::default().with_topic_name(TOPIC).with_partitions(vec![partition]);
    let message = Request::default()
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_voter_id(request.voter.id.0.into())
        .with_topics(vec![topic])
        .with_unknown_tagged_fields(
            request.needs_all.then(|| (NEEDS_ALL_TAG, Bytes::new())).into_iter().collect(),
        );

    let to = request.voter.id;
    let response = voter.peers.call(to, message, VERSION).await?;
    let Some(told) = only_partition!(response.topics, topic_name == TOPIC, partition_index) else {
        return Ok(fields::refused(request, to, response.error_code));
    };
    let result = fields::result(told.error_code, told.vote_granted);
    Ok(fields::answer(request, to, told.leader_epoch, told.leader_id, result))
}

pub(super) async fn respond(voter: &Voter, message: Request) -> Result<Response> {
    let Some(asked) = only_partition!(message.topics, topic_name == TOPIC, partition_index) else {
        return Ok(Response::default().with_error_code(Refusal::InvalidRequest.code()));
    };
    let request = VoteRequest {
        cluster: fields::cluster(&message.cluster_id),
        voter: fields::key(message.voter_id, asked.voter_directory_id),
        candidate: fields::key(asked.replica_id, asked.replica_directory_id),
        epoch: Epoch(asked.replica_epoch),
        position: fields::position(asked.last_offset_epoch, asked.last_offset),
        is_pre_vote: asked.pre_vote,
        needs_all: message.unknown_tagged_fields.contains_key(&NEEDS_ALL_TAG),
    };

    let answer = voter.member.answer_vote(request).await?;
    if answer.result == Err(Refusal::OtherCluster) {
        return Ok(Response::default().with_error_code(Refusal::OtherCluster.code()));
    }

    let partition = told::PartitionData::default()
        .with_error_code(fields::error_code(&answer.result))
        .with_leader_id(fields::leader_id(voter, answer.leader))
        .with_leader_epoch(answer.epoch.0)
        .with_vote_granted(answer.result == Ok(true));
    let topic = told::TopicData::default().with_topic_name(TOPIC).with_partitions(vec![partition]);
    let endpoints = endpoints!(told::NodeEndpoint, voter, answer.leader);
    Ok(Response::default().with_topics(vec![topic]).with_node_endpoints(endpoints))
}
