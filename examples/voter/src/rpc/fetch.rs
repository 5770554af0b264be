//! Fetch. A leader without news holds the request for a while.

use super::fields::{self, Fetched, TOPIC_ID, endpoints, only_partition};
use crate::voter::Voter;
use anyhow::Result;
use kafka_protocol::messages::fetch_request::{self as asked, FetchRequest as Request};
use kafka_protocol::messages::fetch_response::{self as told, FetchResponse as Response};
use kraftlog::quorum::{FetchReply, FetchRequest, Refusal, Wanted};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, NodeId, Offset, SnapshotId};
use std::time::Duration;

pub(super) const VERSION: i16 = 18;
const WAIT_MAX: Duration = Duration::from_millis(500);

pub(super) async fn ask(
    voter: &Voter,
    to: NodeId,
    request: FetchRequest,
    position: EpochEnd,
    high_watermark: Offset,
) -> Result<Fetched> {
    let wait = WAIT_MAX.min(voter.config.fetch_timeout / 2).min(voter.config.request_timeout / 2);
    let partition = asked::FetchPartition::default()
        .with_current_leader_epoch(request.epoch.0)
        .with_last_fetched_epoch(position.epoch.0)
        .with_fetch_offset(position.end_offset.0)
        .with_high_watermark(high_watermark.0)
        .with_replica_directory_id(fields::directory_id(request.replica));
    let topic = asked::FetchTopic::default().with_topic_id(TOPIC_ID).with_partitions(vec![partition]);
    let message = Request::default()
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_replica_state(asked::ReplicaState::default().with_replica_id(request.replica.id.0.into()))
        .with_max_wait_ms(wait.as_millis().try_into()?)
        .with_max_bytes(request.bytes_max.try_into()?)
        .with_topics(vec![topic]);

    let response = voter.peers.call(to, message, VERSION).await?;
    let Some(told) = only_partition!(response.responses, topic_id == TOPIC_ID, partition_index) else {
        return Ok(fields::refused(request, to, response.error_code));
    };

    let reply = if told.diverging_epoch.epoch >= 0 {
        FetchAnswer::Diverging(fields::position(told.diverging_epoch.epoch, told.diverging_epoch.end_offset))
    } else if told.snapshot_id.epoch >= 0 {
        FetchAnswer::Snapshot(SnapshotId::new(told.snapshot_id.end_offset, told.snapshot_id.epoch))
    } else {
        let bytes = told.records.clone().unwrap_or_default();
        FetchAnswer::Records { bytes, high_watermark: Offset(told.high_watermark) }
    };
    let leader = &told.current_leader;
    let result = fields::result(told.error_code, FetchReply::Log(reply));
    Ok(fields::answer(request, to, leader.leader_epoch, leader.leader_id, result))
}

pub(super) async fn respond(voter: &Voter, message: Request) -> Result<Response> {
    let Some(asked) = only_partition!(message.topics, topic_id == TOPIC_ID, partition) else {
        return Ok(Response::default().with_error_code(Refusal::InvalidRequest.code()));
    };
    let position = fields::position(asked.last_fetched_epoch, asked.fetch_offset);
    let request = FetchRequest {
        cluster: fields::cluster(&message.cluster_id),
        leader: None,
        replica: fields::key(message.replica_state.replica_id, asked.replica_directory_id),
        epoch: Epoch(asked.current_leader_epoch),
        wanted: Wanted::Records { position, high_watermark: Offset(asked.high_watermark) },
        bytes_max: message.max_bytes.try_into()?,
    };

    let wait = WAIT_MAX.min(Duration::from_millis(message.max_wait_ms.try_into()?));
    let answer = voter.member.answer_fetch(request, tokio::time::sleep(wait)).await?;
    if answer.result == Err(Refusal::OtherCluster) {
        return Ok(Response::default().with_error_code(Refusal::OtherCluster.code()));
    }

    let leader = told::LeaderIdAndEpoch::default()
        .with_leader_id(fields::leader_id(voter, answer.leader))
        .with_leader_epoch(answer.epoch.0);
    let partition = partition_with(answer.result).with_current_leader(leader);
    let topic =
        told::FetchableTopicResponse::default().with_topic_id(TOPIC_ID).with_partitions(vec![partition]);
    let endpoints = endpoints!(told::NodeEndpoint, voter, answer.leader);
    Ok(Response::default().with_responses(vec![topic]).with_node_endpoints(endpoints))
}

fn partition_with(result: Result<FetchReply, Refusal>) -> told::PartitionData {
    let empty = told::PartitionData::default().with_high_watermark(FetchAnswer::NO_HIGH_WATERMARK.0);
    let Ok(FetchReply::Log(reply)) = result else {
        return empty.with_error_code(fields::error_code(&result));
    };

    match reply {
        FetchAnswer::Records { bytes, high_watermark } => {
            empty.with_records(Some(bytes)).with_high_watermark(high_watermark.0)
        }
        FetchAnswer::Diverging(end) => empty.with_diverging_epoch(
            told::EpochEndOffset::default().with_epoch(end.epoch.0).with_end_offset(end.end_offset.0),
        ),
        FetchAnswer::Snapshot(id) => empty.with_snapshot_id(
            told::SnapshotId::default().with_epoch(id.epoch.0).with_end_offset(id.end_offset.0),
        ),
    }
}
