//! Why a log cannot start from the snapshots that open has found.

use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotFault;

/// Why the log must not start. The directory must not be changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotRefusal {
    /// The log starts above offset 0, and no usable snapshot contains the state before it.
    #[error(
        "log starts at {log_start}, and no snapshot ends between this offset and the log end {log_end} (newest usable: {}{}); restore the snapshot, or fetch everything again",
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
        "cannot use snapshot {id}, and the log from {log_start} to {log_end} does not contain the same records; {}",
        if fault.is_not_understood() { "keep the file, which is intact" } else { "restore the snapshot from a good copy, or fetch it again" }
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
    /// The newest snapshot ends above the log end: the log has lost its last records.
    #[error(
        "log ends at {log_end} in epoch {last_epoch}, before the end of snapshot {id}: its last records are lost; restore them, or fetch everything again"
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
