//! FetchSnapshot.

use super::fields::{self, Fetched, TOPIC, endpoints, only_partition};
use crate::voter::Voter;
use anyhow::Result;
use kafka_protocol::messages::fetch_snapshot_request::{self as asked, FetchSnapshotRequest as Request};
use kafka_protocol::messages::fetch_snapshot_response::{self as told, FetchSnapshotResponse as Response};
use kraftlog::quorum::{FetchReply, FetchRequest, Refusal, Wanted};
use kraftlog::snapshot::SnapshotBytes;
use kraftlog::{Epoch, NodeId, SnapshotId};

pub(super) const VERSION: i16 = 1;

pub(super) async fn ask(
    voter: &Voter,
    to: NodeId,
    request: FetchRequest,
    id: SnapshotId,
    position: u64,
) -> Result<Fetched> {
    let id = asked::SnapshotId::default().with_epoch(id.epoch.0).with_end_offset(id.end_offset.0);
    let partition = asked::PartitionSnapshot::default()
        .with_current_leader_epoch(request.epoch.0)
        .with_snapshot_id(id)
        .with_position(position.try_into()?)
        .with_replica_directory_id(fields::directory_id(request.replica));
    let topic = asked::TopicSnapshot::default().with_name(TOPIC).with_partitions(vec![partition]);
    let message = Request::default()
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_replica_id(request.replica.id.0.into())
        .with_max_bytes(request.bytes_max.try_into()?)
        .with_topics(vec![topic]);

    let response = voter.peers.call(to, message, VERSION).await?;
    let Some(told) = only_partition!(response.topics, name == TOPIC, index) else {
        return Ok(fields::refused(request, to, response.error_code));
    };

    let id = SnapshotId::new(told.snapshot_id.end_offset, told.snapshot_id.epoch);
    let bytes = told.unaligned_records.clone();
    let part = SnapshotBytes::new(id, told.size.try_into()?, told.position.try_into()?, bytes);
    let leader = &told.current_leader;
    let result = fields::result(told.error_code, FetchReply::Snapshot(part));
    Ok(fields::answer(request, to, leader.leader_epoch, leader.leader_id, result))
}

pub(super) async fn respond(voter: &Voter, message: Request) -> Result<Response> {
    let Some(asked) = only_partition!(message.topics, name == TOPIC, partition) else {
        return Ok(Response::default().with_error_code(Refusal::InvalidRequest.code()));
    };
    let id = SnapshotId::new(asked.snapshot_id.end_offset, asked.snapshot_id.epoch);
    let request = FetchRequest {
        cluster: fields::cluster(&message.cluster_id),
        leader: None,
        replica: fields::key(message.replica_id, asked.replica_directory_id),
        epoch: Epoch(asked.current_leader_epoch),
        wanted: Wanted::Snapshot { id, position: asked.position.try_into()? },
        bytes_max: message.max_bytes.try_into()?,
    };

    let answer = voter.member.answer_fetch(request, async {}).await?;
    if answer.result == Err(Refusal::OtherCluster) {
        return Ok(Response::default().with_error_code(Refusal::OtherCluster.code()));
    }

    let leader = told::LeaderIdAndEpoch::default()
        .with_leader_id(fields::leader_id(voter, answer.leader))
        .with_leader_epoch(answer.epoch.0);
    let mut partition = told::PartitionSnapshot::default()
        .with_error_code(fields::error_code(&answer.result))
        .with_snapshot_id(told::SnapshotId::default().with_epoch(id.epoch.0).with_end_offset(id.end_offset.0))
        .with_current_leader(leader);
    if let Ok(FetchReply::Snapshot(part)) = answer.result {
        partition.size = part.len.try_into()?;
        partition.position = part.position.try_into()?;
        partition.unaligned_records = part.bytes;
    }

    let topic = told::TopicSnapshot::default().with_name(TOPIC).with_partitions(vec![partition]);
    let endpoints = endpoints!(told::NodeEndpoint, voter, answer.leader);
    Ok(Response::default().with_topics(vec![topic]).with_node_endpoints(endpoints))
}
