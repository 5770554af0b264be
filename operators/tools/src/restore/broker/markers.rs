//! The files with which a join ends the open transactions of a replica.
//!
//! The markers get a segment of their own, so no byte is overwritten, also not in a saved hard link. After a clean stop, Kafka trusts
//! the files: without an entry in the `.txnindex`, consumers would read the records of an aborted transaction. Without one in the
//! `.timeindex`, the segment would have the time of its file, and a search by time could end there.
//!
//! They also get a leader epoch of their own. A follower that has other records at their offsets would keep these under the same epoch.
//! The epoch of the markers is the newest one of the replica plus 500,000.

use super::file_change::FileChange;
use crate::offline::history::EPOCH_DISTANCE;
use crate::offline::survey::SMALL_FILE_BYTES_MAX;
use crate::offline::{Replica, TransactionOutcome};
use crate::restore::fit::AddedMarker;
use kraftlog_codecs::epochs::{self, EpochEntry};
use kraftlog_codecs::index::TimeEntry;
use kraftlog_codecs::names::LEADER_EPOCH_CHECKPOINT;
use kraftlog_codecs::transactions::Marker;
use kraftlog_io::disk::read_file;
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// Far above each epoch that another replica can have, and below that of the fit.
const MARKER_EPOCH_DISTANCE: i32 = EPOCH_DISTANCE / 2;

/// The content of the files of the segment with the markers. Its offset index is empty.
#[derive(Default)]
pub(super) struct MarkerFiles {
    pub(super) segment: Vec<u8>,
    pub(super) times: Vec<u8>,
    pub(super) aborted: Vec<u8>,
}

/// As Kafka does, it drops the entries that have no records before the new one.
pub(super) async fn begin_epoch(
    disk: &dyn Disk,
    dir: &Path,
    replica: &Replica,
) -> Result<FileChange, IoError> {
    let new = EpochEntry { epoch: leader_epoch(replica), start_offset: replica.end };
    let before = read_file(disk, &dir.join(LEADER_EPOCH_CHECKPOINT), SMALL_FILE_BYTES_MAX).await?;

    let mut entries = before.as_deref().and_then(|bytes| epochs::parse(bytes).ok()).unwrap_or_default();
    entries.retain(|entry| entry.start_offset < new.start_offset && entry.epoch < new.epoch);
    entries.push(new);
    Ok(FileChange::Epochs { before, after: epochs::format(&entries) })
}

/// `markers` is not empty.
pub(super) fn files(replica: &Replica, markers: &[AddedMarker]) -> MarkerFiles {
    let (mut segment, mut aborted) = (Vec::new(), Vec::new());
    let timestamp = replica.last_batch_ms.max(0);

    for (offset, added) in (replica.end..).zip(markers) {
        let marker = Marker {
            offset,
            leader_epoch: leader_epoch(replica),
            timestamp,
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

    let times = TimeEntry { timestamp, relative_offset: 0 }.encode().to_vec();
    MarkerFiles { segment, times, aborted }
}

fn leader_epoch(replica: &Replica) -> i32 {
    replica.epochs.last().map_or(0, |entry| entry.epoch).saturating_add(MARKER_EPOCH_DISTANCE)
}
