//! The answer to the removal of old records.

use crate::values::conflict::ReplayConflict;
use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotError;
use kraftlog_io::{IoError, Op};
use std::time::Duration;

/// Why old records were not removed.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum DeleteError {
    /// The log does not have this snapshot.
    #[error("there is no snapshot {id}")]
    Unknown {
        /// The snapshot.
        id: SnapshotId,
    },
    /// The snapshot ends above what is committed and durable.
    #[error("snapshot {id} ends above offset {committed}, up to which the log is committed and durable")]
    NotCommitted {
        /// The snapshot.
        id: SnapshotId,
        /// Everything below is committed and durable.
        committed: Offset,
    },
    /// The snapshot has another history than the log.
    #[error("snapshot {id} does not belong to this log, which has epoch {epoch} before the same offset")]
    WrongEpoch {
        /// The snapshot.
        id: SnapshotId,
        /// Epoch of the record before its end.
        epoch: Epoch,
    },
    /// A follower fetches an older snapshot, and would have to begin again.
    #[error("a follower has fetched a part of snapshot {id} in the last {} seconds; try again later", FETCHED_WITHIN.as_secs())]
    Fetched {
        /// The older snapshot.
        id: SnapshotId,
    },
    /// The snapshot is damaged or cannot be read, so the records are still needed.
    #[error("the snapshot cannot replace the records before it")]
    Snapshot(#[from] SnapshotError),
    /// The state of the program may be wrong, so the records are still needed.
    #[error("no records are removed")]
    Conflict(#[source] ReplayConflict),
    /// The cleaning could not begin, or a file could not be removed. The log does not contain such a file any more, and the next
    /// cleaning tries again.
    #[error("{}", io_text(.0))]
    Io(#[source] IoError),
    /// The log is fenced, now or since an earlier call.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
    /// [`free_before`](crate::MetadataLog::free_before) needs a log from [`open_alone`](crate::MetadataLog::open_alone).
    #[error(
        "this log is not from `open_alone`, so others may need the state of its records; write a snapshot of that state, and call `delete_before`"
    )]
    NotAlone,
    /// In a log that is alone, the snapshot has no records, and an older one has the state of the program.
    #[error(
        "snapshot {id} has no records, and snapshot {state} has your state; write a newer snapshot of that state, and name it"
    )]
    #[non_exhaustive]
    WouldLoseState {
        /// The snapshot given.
        id: SnapshotId,
        /// The snapshot that stays.
        state: SnapshotId,
    },
}

impl DeleteError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            DeleteError::Unknown { .. } | DeleteError::NotAlone => ErrorKind::Invalid,
            DeleteError::NotCommitted { .. } | DeleteError::Fetched { .. } => ErrorKind::Retry,
            DeleteError::WrongEpoch { .. }
            | DeleteError::Conflict(_)
            | DeleteError::WouldLoseState { .. } => ErrorKind::Refused,
            DeleteError::Snapshot(error) => error.kind(),
            DeleteError::Io(cause) => io_kind(cause),
            DeleteError::Fenced(_) | DeleteError::Closed => ErrorKind::Fenced,
        }
    }
}

fn io_text(cause: &IoError) -> &'static str {
    match cause.op {
        Op::Remove => "an old file could not be removed; the next cleaning tries again",
        Op::StartLane => {
            "no thread could start for the cleaning; raise the limit on threads, or try again later"
        }
        _ => "the cleaning could not use the files of the log; the next cleaning tries again",
    }
}

impl From<QueueClosed> for DeleteError {
    fn from(closed: QueueClosed) -> DeleteError {
        closed.fenced_or(DeleteError::Closed)
    }
}

/// A snapshot stays for this time after a follower has fetched a part of it.
pub(crate) const FETCHED_WITHIN: Duration = Duration::from_secs(60);
