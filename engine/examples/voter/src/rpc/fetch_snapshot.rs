//! FetchSnapshot.

use super::fields::{self, Fetched, WAIT_MAX};
use super::partition::{OnePartition, Reply};
use crate::peers::Peers;
use anyhow::Result;
use kafka_protocol::messages::fetch_snapshot_request::{self as asked, FetchSnapshotRequest as Request};
use kafka_protocol::messages::fetch_snapshot_response::{self as told, FetchSnapshotResponse as Response};
use kraftlog::quorum::{FetchReply, FetchRequest, Member, Peer, Wanted};
use kraftlog::snapshot::SnapshotBytes;
use kraftlog::{Epoch, SnapshotId};

pub(super) const VERSION: i16 = 1;

pub(super) async fn ask(
    peers: &Peers,
    to: &Peer,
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
    let message = Request::of(partition)
        .with_cluster_id(fields::cluster_id(&request.cluster))
        .with_replica_id(request.replica.id.0.into())
        .with_max_bytes(request.bytes_max.try_into()?);

    peers.call(to, message, VERSION).await?.answer(request, to, |told| {
        let id = SnapshotId::new(told.snapshot_id.end_offset, told.snapshot_id.epoch);
        let bytes = told.unaligned_records.clone();
        let part = SnapshotBytes::new(id, told.size.try_into()?, told.position.try_into()?, bytes);
        Ok(FetchReply::Snapshot(part))
    })
}

pub(super) async fn respond(member: &Member, message: Request) -> Result<Response> {
    let asked = message.partition()?;
    let id = SnapshotId::new(asked.snapshot_id.end_offset, asked.snapshot_id.epoch);
    let request = FetchRequest {
        cluster: fields::cluster(&message.cluster_id),
        leader: None,
        replica: fields::key(message.replica_id, asked.replica_directory_id),
        epoch: Epoch(asked.current_leader_epoch),
        wanted: Wanted::Snapshot { id, position: asked.position.try_into()? },
        bytes_max: message.max_bytes.try_into()?,
    };

    // An observer may have to wait for its turn.
    let answer = member.answer_fetch(request, tokio::time::sleep(WAIT_MAX)).await?;
    let id = told::SnapshotId::default().with_epoch(id.epoch.0).with_end_offset(id.end_offset.0);
    let mut partition = told::PartitionSnapshot::default().with_snapshot_id(id);
    if let Ok(FetchReply::Snapshot(part)) = &answer.result {
        partition.size = part.len.try_into()?;
        partition.position = part.position.try_into()?;
        partition.unaligned_records = part.bytes.clone();
    }
    Response::of_answer(member, &answer, partition)
}
