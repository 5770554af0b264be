//! Why a log cannot start from the snapshots that open has found.

use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_codecs::names::METADATA_PARTITION_DIR as PART_DIR;

const REPAIR: &str = "nothing was changed; take what is missing from another copy of the log with `kraftlog repair --from COPY`; `kraftlog verify` shows how";

/// Why the log must not start. The directory must not be changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotRefusal {
    /// The log starts above offset 0, and no usable snapshot contains the state before it.
    #[error(
        "log starts at {log_start}, and no snapshot in {PART_DIR} ends between this offset and the log end {log_end} (newest usable: {}{}); {REPAIR}",
        newest.map_or("none".to_owned(), |id| id.to_string()),
        deleted.map_or(String::new(), |id| format!("; {id} exists, but is marked as deleted"))
    )]
    MissingSnapshot {
        /// Base offset of the first segment.
        log_start: Offset,
        /// Log end offset.
        log_end: Offset,
        /// The newest usable snapshot, which ends outside the log.
        newest: Option<SnapshotId>,
        /// A snapshot that is marked as deleted and would be usable.
        deleted: Option<SnapshotId>,
    },
    /// A snapshot cannot be used, and the log does not contain all of its records.
    #[error(
        "cannot use snapshot {PART_DIR}/{id}.checkpoint, and the log from {log_start} to {log_end} does not contain the same records; {}",
        if fault.is_not_understood() { "keep the file, which is intact" } else { REPAIR }
    )]
    SnapshotInvalid {
        /// The snapshot.
        id: SnapshotId,
        /// Base offset of the first segment.
        log_start: Offset,
        /// Log end offset.
        log_end: Offset,
        /// What is wrong with it.
        #[source]
        fault: SnapshotFault,
    },
    /// A store lacks the segment with its first record.
    #[error(
        "the log starts at {log_start}, but its first segment in {PART_DIR} begins at {first_base}: an earlier segment is missing"
    )]
    MissingStart {
        /// The recorded log start.
        log_start: Offset,
        /// Base offset of the first segment.
        first_base: Offset,
    },
    /// The newest snapshot ends above the log end: the log has lost its last records.
    #[error(
        "log ends at {log_end} in epoch {last_epoch}, before the end of snapshot {PART_DIR}/{id}.checkpoint: its last records are lost; {REPAIR}"
    )]
    LostTail {
        /// The snapshot.
        id: SnapshotId,
        /// Log end offset.
        log_end: Offset,
        /// Epoch of the last batch.
        last_epoch: Epoch,
    },
}
