//! EndQuorumEpoch.

use super::fields::{self, TOPIC, endpoints, only_partition};
use crate::voter::Voter;
use anyhow::Result;
use kafka_protocol::messages::end_quorum_epoch_request::{self as asked, EndQuorumEpochRequest as Request};
use kafka_protocol::messages::end_quorum_epoch_response::{self as told, EndQuorumEpochResponse as Response};
use kraftlog::quorum::{EndEpochRequest, Refusal};
use kraftlog::{Epoch, Leader, NodeId};

pub(super) const VERSION: i16 = 1;

pub(crate) async fn tell(voter: &Voter, to: NodeId, request: &EndEpochRequest) -> Result<Response> {
    let candidates = request.successors.iter().map(|key| {
        asked::ReplicaInfo::default()
            .with_candidate_id(key.id.0.into())
            .with_candidate_directory_id(fields::directory_id(*key))
    });
    let partition = asked::PartitionData::default()
        .with_leader_id(request.leader.node.0.into())
        .with_leader_epoch(request.leader.epoch.0)
        .with_preferred_candidates(candidates.collect());
    let topic = asked::TopicData::default().with_topic_name(TOPIC).with_partitions(vec![partition]);
    let message =
        Request::default().with_cluster_id(fields::cluster_id(&request.cluster)).with_topics(vec![topic]);

    voter.peers.call(to, message, VERSION).await
}

pub(super) async fn respond(voter: &Voter, message: Request) -> Result<Response> {
    let Some(asked) = only_partition!(message.topics, topic_name == TOPIC, partition_index) else {
        return Ok(Response::default().with_error_code(Refusal::InvalidRequest.code()));
    };
    let candidates = asked.preferred_candidates.iter();
    let request = EndEpochRequest {
        cluster: fields::cluster(&message.cluster_id),
        leader: Leader { node: NodeId(asked.leader_id.0), epoch: Epoch(asked.leader_epoch) },
        successors: candidates.map(|one| fields::key(one.candidate_id, one.candidate_directory_id)).collect(),
    };

    let answer = voter.member.answer_end_epoch(request).await?;
    if answer.result == Err(Refusal::OtherCluster) {
        return Ok(Response::default().with_error_code(Refusal::OtherCluster.code()));
    }

    if answer.result.is_ok() {
        let place = answer.request.place_of(voter.member.id()).unwrap_or(answer.request.successors.len());
        let pause = voter.config.election_timeout / 2 * u32::try_from(place)?;
        voter.resignation.send_replace((answer.request.leader.epoch, pause));
    }

    let partition = told::PartitionData::default()
        .with_error_code(fields::error_code(&answer.result))
        .with_leader_id(fields::leader_id(voter, answer.leader))
        .with_leader_epoch(answer.epoch.0);
    let topic = told::TopicData::default().with_topic_name(TOPIC).with_partitions(vec![partition]);
    let endpoints = endpoints!(told::NodeEndpoint, voter, answer.leader);
    Ok(Response::default().with_topics(vec![topic]).with_node_endpoints(endpoints))
}
