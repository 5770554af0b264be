//! A log that copies its leader: batches, and snapshots in parts.

use super::snapshots::snapshot_file;
use super::{append_from_leader, batch};
use kraftlog::snapshot::{SnapshotBytes, SnapshotError, SnapshotReceiver, StoredSnapshot};
use kraftlog::{Epoch, EpochEnd, Leader, MetadataLog, NodeId, SnapshotId};

pub fn id(end_offset: i64, epoch: i32) -> SnapshotId {
    SnapshotId::new(end_offset, epoch)
}

pub fn leader(epoch: i32) -> Leader {
    Leader { node: NodeId(1), epoch: Epoch(epoch) }
}

/// The file of a snapshot with voter 7 and `records` records.
pub fn file(id: SnapshotId, records: u16) -> Vec<u8> {
    snapshot_file(id, Some(7), records)
}

/// The parts of a file, as a leader sends them.
pub fn parts(id: SnapshotId, file: &[u8]) -> Vec<SnapshotBytes> {
    let part = |(at, bytes): (usize, &[u8])| {
        SnapshotBytes::new(id, file.len() as u64, at as u64 * 100, bytes.to_vec().into())
    };
    file.chunks(100).enumerate().map(part).collect()
}

/// Receives all parts of a snapshot from the leader of epoch 9.
pub async fn begin(
    log: &MetadataLog,
    id: SnapshotId,
    file: &[u8],
) -> Result<SnapshotReceiver, SnapshotError> {
    let mut receiver = log.store_snapshot(id, leader(9)).await?;
    for part in parts(id, file) {
        receiver.write(leader(9), part).await?;
    }
    Ok(receiver)
}

/// Receives a snapshot, which may replace the log.
pub async fn receive(
    log: &MetadataLog,
    id: SnapshotId,
    file: &[u8],
) -> Result<StoredSnapshot, SnapshotError> {
    begin(log, id, file).await?.finish().await
}

/// Appends batches with one record each, as a follower.
pub async fn follow(log: &MetadataLog, epoch: i32, offsets: std::ops::Range<i64>) {
    for offset in offsets {
        append_from_leader(log, epoch, batch(offset, epoch, 1)).await;
    }
}

/// Everything that the log says about itself.
pub fn described(log: &MetadataLog) -> String {
    let epochs: Vec<EpochEnd> = (0..6).map(|epoch| log.end_offset_for_epoch(Epoch(epoch))).collect();
    format!(
        "{:?} {:?} {:?} {:?} {epochs:?} {}",
        log.ends(),
        log.snapshots(),
        log.voters(),
        log.kraft_version(),
        log.last_epoch()
    )
}
