//! The files with which a join ends the open transactions of a replica.
//!
//! The markers get a segment of their own, so no byte is overwritten, also not in a saved hard link. After a clean stop, Kafka trusts
//! the files: without an entry in the `.txnindex`, consumers would read the records of an aborted transaction.

use super::closing::{AddedFile, Closing};
use crate::offline::{Replica, ReplicaEpoch, TransactionOutcome};
use crate::tools::restore::error::RestoreError;
use crate::tools::restore::fit::AddedMarker;
use kraftlog_codecs::transactions::Marker;
use kraftlog_io::Disk;
use std::path::Path;

/// `dir` has the replica as its survey says, and `markers` is not empty. The segment comes last.
pub(super) async fn closings(
    disk: &dyn Disk,
    dir: &Path,
    replica: &Replica,
    markers: &[AddedMarker],
) -> Result<Vec<Closing>, RestoreError> {
    let (segment, aborted) = encode(replica, markers);
    let files = [
        (AddedFile::OffsetIndex, Vec::new()),
        (AddedFile::TimeIndex, Vec::new()),
        (AddedFile::TransactionIndex, aborted),
        (AddedFile::Segment, segment),
    ];

    let mut closings = Vec::new();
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

/// The segment, and its index of aborted transactions.
fn encode(replica: &Replica, markers: &[AddedMarker]) -> (Vec<u8>, Vec<u8>) {
    // With another epoch than `leader-epoch-checkpoint` has for this offset, followers would cut the marker again and again.
    let leader_epoch =
        ReplicaEpoch::counting_for(&replica.epochs, replica.end).map_or(0, |entry| entry.epoch);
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
