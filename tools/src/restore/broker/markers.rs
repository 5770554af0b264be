//! The files with which a join ends the open transactions of a replica.
//!
//! The markers get a segment of their own, so no byte is overwritten, also not in a saved hard link. After a clean stop, Kafka trusts
//! the files: without an entry in the `.txnindex`, consumers would read the records of an aborted transaction.
//!
//! They also get a leader epoch of their own. A follower that has other records at their offsets would keep these under the same epoch.
//! The epoch of the markers is the newest one of the replica plus 500,000.

use super::closing::{AddedFile, Closing};
use crate::offline::history::EPOCH_DISTANCE;
use crate::offline::survey::SMALL_FILE_BYTES_MAX;
use crate::offline::{Replica, TransactionOutcome};
use crate::restore::error::RestoreError;
use crate::restore::fit::AddedMarker;
use kraftlog_codecs::epochs::{self, EpochEntry};
use kraftlog_codecs::names::LEADER_EPOCH_CHECKPOINT;
use kraftlog_codecs::transactions::Marker;
use kraftlog_io::Disk;
use kraftlog_io::disk::read_file;
use std::path::Path;

/// Far above each epoch that another replica can have, and below that of the fit.
const MARKER_EPOCH_DISTANCE: i32 = EPOCH_DISTANCE / 2;

/// `dir` has the replica as its survey says, and `markers` is not empty. The segment comes last.
pub(super) async fn closings(
    disk: &dyn Disk,
    dir: &Path,
    replica: &Replica,
    markers: &[AddedMarker],
) -> Result<Vec<Closing>, RestoreError> {
    let newest = replica.epochs.last().map_or(0, |entry| entry.epoch);
    let leader_epoch = newest.saturating_add(MARKER_EPOCH_DISTANCE);

    let (segment, aborted) = encode(replica, leader_epoch, markers);
    let files = [
        (AddedFile::OffsetIndex, Vec::new()),
        (AddedFile::TimeIndex, Vec::new()),
        (AddedFile::TransactionIndex, aborted),
        (AddedFile::Segment, segment),
    ];

    let mut closings =
        vec![begin_epoch(disk, dir, EpochEntry { epoch: leader_epoch, start_offset: replica.end }).await?];
    for (file, bytes) in files {
        let path = dir.join(file.name(replica.end));
        let len = disk.stat(&path).await?.map(|entry| entry.len);

        match len {
            Some(_) if bytes.is_empty() => {}
            Some(1..) => return Err(RestoreError::MarkerInTheWay { path }),
            None if bytes.is_empty() && file == AddedFile::TransactionIndex => {}
            _ => closings.push(Closing::Add {
                base: replica.end.cast_unsigned(),
                file,
                existed: len.is_some(),
                bytes,
            }),
        }
    }
    Ok(closings)
}

/// As Kafka does, it drops the entries that have no records before the new one.
async fn begin_epoch(disk: &dyn Disk, dir: &Path, new: EpochEntry) -> Result<Closing, RestoreError> {
    let before = read_file(disk, &dir.join(LEADER_EPOCH_CHECKPOINT), SMALL_FILE_BYTES_MAX).await?;

    let mut entries = before.as_deref().and_then(|bytes| epochs::parse(bytes).ok()).unwrap_or_default();
    entries.retain(|entry| entry.start_offset < new.start_offset && entry.epoch < new.epoch);
    entries.push(new);
    Ok(Closing::Epochs { before, after: epochs::format(&entries) })
}

/// The segment, and its index of aborted transactions.
fn encode(replica: &Replica, leader_epoch: i32, markers: &[AddedMarker]) -> (Vec<u8>, Vec<u8>) {
    let (mut segment, mut aborted) = (Vec::new(), Vec::new());

    for (offset, added) in (replica.end..).zip(markers) {
        let marker = Marker {
            offset,
            leader_epoch,
            timestamp: replica.last_batch_ms.max(0),
            producer_id: added.producer_id,
            producer_epoch: added.producer_epoch,
            coordinator_epoch: replica.coordinator_epoch_max.max(0),
            commits: added.outcome == TransactionOutcome::Commit,
        };
        segment.extend(marker.encode());

        if !marker.commits {
            aborted.extend(marker.index_entry(added.first_offset, added.stable_offset.min(offset + 1)));
        }
    }
    (segment, aborted)
}
