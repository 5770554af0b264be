//! Logs with committed records, for the tests of snapshots and replay.

use super::wait;
use crate::support::{Place, voters};
use kraftlog::internal::{Head, SnapshotEncoder};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, MetadataLog, Offset, SnapshotId};

/// A record that contains a number: a FeatureLevelRecord for the feature "f" with that level.
pub fn numbered(number: u16) -> Vec<u8> {
    let [high, low] = number.to_be_bytes();
    vec![1, 12, 0, 2, b'f', high, low, 0]
}

/// A log in epoch 1 with `batches` batches of two records each, all durable and committed.
pub fn lived(place: &Place, batches: u16) -> MetadataLog {
    let (log, _) = place.open();
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    for batch in 0..batches {
        let records = [numbered(2 * batch), numbered(2 * batch + 1)];
        log.append_records(Epoch(1), records).unwrap().durable_blocking().unwrap();
    }
    log.update_high_watermark(log.end_offset());
    assert_eq!(log.end_offset(), Offset(2 * i64::from(batches)));
    log
}

/// The file of a snapshot, as a leader has it.
pub fn snapshot_file(id: SnapshotId, voter: Option<i32>, records: u16) -> Vec<u8> {
    let kraft_version = i16::from(voter.is_some());
    let head = Head { last_contained_log_timestamp: 5, kraft_version, voters: voter.map(voters) };
    let mut file = Vec::new();
    let mut encoder = SnapshotEncoder::new(id.epoch, &head, 6, &mut file);
    for record in 0..records {
        file.extend(encoder.append(&[numbered(record)], || 6).unwrap().unwrap_or_default());
    }
    file.extend(encoder.finish(6));
    file
}

/// The names of snapshot files in the partition directory, with any suffix.
pub fn checkpoint_names(place: &Place) -> Vec<String> {
    let mut names = place.names(&place.part());
    names.retain(|name| name.contains(".checkpoint"));
    names
}

/// Commits the records before `id`, and writes a snapshot in whose middle are records.
pub async fn commit_and_snapshot(log: &MetadataLog, id: SnapshotId) {
    log.update_high_watermark(id.end_offset);
    let mut writer = log.create_snapshot(id).await.unwrap();
    writer.append(&[super::NO_OP; 100]).await.unwrap();
    writer.freeze().await.unwrap();
}

/// Writes a snapshot with one record.
pub fn write_snapshot(log: &MetadataLog, id: SnapshotId) -> Result<(), SnapshotError> {
    let mut writer = log.create_snapshot_blocking(id)?;
    writer.append_blocking(&[numbered(1)])?;
    writer.freeze_blocking().map(drop)
}
