//! The errors of receiving a snapshot from the leader.

use crate::values::error::{ErrorKind, Fenced, QueueClosed};
use crate::values::ids::{Epoch, Leader, Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::write_error::SnapshotWriteError;
use kraftlog_io::IoError;

/// Why a snapshot from the leader was not stored. Unless `kind()` is `Fenced`, the log and all other snapshots are
/// unchanged.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotReceiveError {
    /// No leader offers a snapshot with this id.
    #[error("no leader has a snapshot that ends at offset {} in epoch {}; fetch again", id.end_offset, id.epoch)]
    InvalidId {
        /// The id given.
        id: SnapshotId,
    },
    /// This log leads an epoch. A leader has all committed records.
    #[error("this log leads epoch {epoch} and takes no snapshot from another node")]
    IsLeader {
        /// The epoch that this log leads.
        epoch: Epoch,
    },
    /// This node does not follow the leader of this epoch, or not any more.
    #[error(
        "the snapshot comes from the leader of epoch {epoch}, but this node has stored {}; fetch it from the leader that this node follows",
        recorded.map_or("no epoch".to_owned(), |epoch| format!("epoch {epoch}"))
    )]
    NotFollowing {
        /// The epoch given.
        epoch: Epoch,
        /// The epoch in `quorum-state`, or a newer one that is being written there, or that the log has.
        recorded: Option<Epoch>,
    },
    /// The epoch of the snapshot is older than the last epoch of the log, or the log has another epoch at its end.
    #[error(
        "snapshot {id} does not continue the log, which ends at offset {log_end} in epoch {last_epoch}; truncate what the leader does not have, then fetch again"
    )]
    Diverged {
        /// The snapshot.
        id: SnapshotId,
        /// Log end offset.
        log_end: Offset,
        /// Epoch of the last record.
        last_epoch: Epoch,
    },
    /// The snapshot would replace records that are committed, and does not contain them.
    #[error(
        "snapshot {id} would replace the log, but everything below {committed} is committed; check that the leader belongs to this cluster"
    )]
    Committed {
        /// The snapshot.
        id: SnapshotId,
        /// Everything below is committed.
        committed: Offset,
    },
    /// The log has the records of the snapshot, in other batches than the leader.
    #[error(
        "snapshot {id} ends inside the batch at offset {batch} of this log; check that the leader belongs to this cluster"
    )]
    InsideBatch {
        /// The snapshot.
        id: SnapshotId,
        /// Base offset of the batch.
        batch: Offset,
    },
    /// The part comes from another leader. Snapshots with the same id have other bytes on each node.
    #[error(
        "snapshot {id} was begun from {expected}, and cannot continue from {given}; fetch it again from its start"
    )]
    OtherLeader {
        /// The snapshot.
        id: SnapshotId,
        /// The leader of the first part.
        expected: Leader,
        /// The leader given.
        given: Leader,
    },
    /// The part is not the next one of this snapshot. The transfer can continue.
    #[error(
        "byte {position} of snapshot {id} is next, but the part begins at byte {given_position} of snapshot {given}; fetch the next part"
    )]
    OtherPart {
        /// The snapshot.
        id: SnapshotId,
        /// The next position.
        position: u64,
        /// The snapshot that the part belongs to.
        given: SnapshotId,
        /// Where the part begins.
        given_position: u64,
    },
    /// The part has no bytes, or more than are missing, or the leader's file has another length now.
    #[error(
        "the part at byte {position} of snapshot {id} has {bytes} bytes of a file of {len}, which does not fit the parts before; fetch the snapshot again from its start"
    )]
    BadPart {
        /// The snapshot.
        id: SnapshotId,
        /// Where the part begins.
        position: u64,
        /// Number of its bytes.
        bytes: usize,
        /// Length of the file according to this part.
        len: u64,
    },
    /// Parts are missing.
    #[error("snapshot {id} is incomplete: {position} bytes were received{}", len.map_or(String::new(), |len| format!(", of {len}")))]
    Incomplete {
        /// The snapshot.
        id: SnapshotId,
        /// The next position.
        position: u64,
        /// Length of the file, if a part was received.
        len: Option<u64>,
    },
    /// The received file is damaged, or only a newer build can read it. It was removed.
    #[error(
        "snapshot {id} from {leader} cannot be used and was removed; fetch it again, or check the file of the leader"
    )]
    Damaged {
        /// The snapshot.
        id: SnapshotId,
        /// Where it comes from.
        leader: Leader,
        /// What is wrong, and where.
        #[source]
        fault: SnapshotFault,
    },
    /// The file could not be created, written, or published.
    #[error(transparent)]
    Write(#[from] SnapshotWriteError),
}

impl SnapshotReceiveError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            SnapshotReceiveError::InvalidId { .. }
            | SnapshotReceiveError::OtherPart { .. }
            | SnapshotReceiveError::BadPart { .. }
            | SnapshotReceiveError::Incomplete { .. } => ErrorKind::Invalid,
            SnapshotReceiveError::IsLeader { .. }
            | SnapshotReceiveError::NotFollowing { .. }
            | SnapshotReceiveError::Diverged { .. }
            | SnapshotReceiveError::Committed { .. }
            | SnapshotReceiveError::InsideBatch { .. }
            | SnapshotReceiveError::OtherLeader { .. } => ErrorKind::Refused,
            SnapshotReceiveError::Damaged { fault, .. } => fault.kind(),
            SnapshotReceiveError::Write(error) => error.kind(),
        }
    }

    /// True if the next open finds out whether the snapshot exists.
    pub(crate) fn is_fenced(&self) -> bool {
        matches!(self, SnapshotReceiveError::Write(SnapshotWriteError::Fenced(_)))
    }
}

impl From<Fenced> for SnapshotReceiveError {
    fn from(fenced: Fenced) -> SnapshotReceiveError {
        SnapshotReceiveError::Write(fenced.into())
    }
}

impl From<IoError> for SnapshotReceiveError {
    fn from(cause: IoError) -> SnapshotReceiveError {
        SnapshotReceiveError::Write(SnapshotWriteError::Io(cause))
    }
}

impl From<QueueClosed> for SnapshotReceiveError {
    fn from(closed: QueueClosed) -> SnapshotReceiveError {
        SnapshotReceiveError::Write(closed.into())
    }
}
