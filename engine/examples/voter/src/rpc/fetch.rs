//! Fetch. A leader without news holds the request for a while.

use super::fetch_snapshot;
use super::fields::{self, Fetched, WAIT_MAX};
use super::partition::{OnePartition, Reply};
use crate::peers::Peers;
use anyhow::Result;
use kafka_protocol::messages::fetch_request::{self as asked, FetchRequest as Request};
use kafka_protocol::messages::fetch_response::{self as told, FetchResponse as Response};
use kraftlog::quorum::{FetchReply, FetchRequest, Member, Peer, Wanted};
use kraftlog::{Endpoint, Epoch, FetchAnswer, NodeId, Offset, SnapshotId};
use std::time::Duration;

pub(super) const VERSION: i16 = 18;

/// Also returns the address of the leader, if the response has one.
pub(super) async fn ask(peers: &Peers, to: &Peer, request: FetchRequest) -> Result<(Fetched, Vec<Endpoint>)> {
    let (position, high_watermark) = match request.wanted {
        Wanted::Records { position, high_watermark } => (position, high_watermark),
        Wanted::Snapshot { id, position } => {
            return Ok((fetch_snapshot::ask(peers, to, request, id, position).await?, Vec::new()));
        }
    };

    let partition = asked::FetchPartition::default()
        .with_current_leader_epoch(request.epoch.0)
        .with_last_fetched_epoch(position.epoch.0)
        .with_fetch_offset(position.end_offset.0)
        .with_high_watermark(high_watermark.0)
        .with_replica_directory_id(fields::directory_id(request.replica));
    let message = Request::of(partition)
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_replica_state(asked::ReplicaState::default().with_replica_id(request.replica.id.0.into()))
        .with_max_wait_ms(peers.timers.fetch_wait().as_millis().try_into()?)
        .with_max_bytes(request.bytes_max.try_into()?);

    let response = peers.call(to, message, VERSION).await?;
    let answer = response.answer(request, to, |told| Ok(FetchReply::Log(reply_in(told))))?;

    let of_leader = response.node_endpoints.iter().filter(|one| Some(NodeId(one.node_id.0)) == answer.leader);
    let endpoints =
        of_leader.map(|one| Ok(fields::endpoint(&peers.listener_name, &one.host, one.port.try_into()?)));
    let endpoints = endpoints.collect::<Result<_>>()?;
    Ok((answer, endpoints))
}

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    let asked = message.partition()?;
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
    let answer = member.answer_fetch(request, tokio::time::sleep(wait)).await?;
    Response::of_answer(member, &answer, partition_with(&answer))
}

fn reply_in(told: &told::PartitionData) -> FetchAnswer {
    if told.diverging_epoch.epoch >= 0 {
        FetchAnswer::Diverging(fields::position(told.diverging_epoch.epoch, told.diverging_epoch.end_offset))
    } else if told.snapshot_id.epoch >= 0 {
        FetchAnswer::Snapshot(SnapshotId::new(told.snapshot_id.end_offset, told.snapshot_id.epoch))
    } else {
        let bytes = told.records.clone().unwrap_or_default();
        FetchAnswer::Records { bytes, high_watermark: Offset(told.high_watermark) }
    }
}

fn partition_with(answer: &Fetched) -> told::PartitionData {
    let empty = told::PartitionData::default().with_high_watermark(FetchAnswer::NO_HIGH_WATERMARK.0);
    let Ok(FetchReply::Log(reply)) = &answer.result else { return empty };

    match reply {
        FetchAnswer::Records { bytes, high_watermark } => {
            empty.with_records(Some(bytes.clone())).with_high_watermark(high_watermark.0)
        }
        FetchAnswer::Diverging(end) => empty.with_diverging_epoch(
            told::EpochEndOffset::default().with_epoch(end.epoch.0).with_end_offset(end.end_offset.0),
        ),
        FetchAnswer::Snapshot(id) => empty.with_snapshot_id(
            told::SnapshotId::default().with_epoch(id.epoch.0).with_end_offset(id.end_offset.0),
        ),
    }
}
