//! The answer to a truncation.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::read::ReadError;
use crate::values::position::EpochEnd;
use crate::values::snapshot::fault::SnapshotError;
use crate::values::snapshot::receive_error::SnapshotReceiveError;
use kraftlog_io::IoError;

/// Why the log was not truncated. Unless [`kind`](TruncateError::kind) is `Fenced`, it is unchanged.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum TruncateError {
    /// Records below this offset are committed, or a snapshot contains them. If the leader does not have them, it is not a
    /// legitimate leader, or this log belongs to another cluster.
    #[error("truncation to offset {given}, but everything below {committed} is committed")]
    Committed {
        /// The offset given, or the one at which the logs diverge.
        given: Offset,
        /// The lowest offset at which the log may end.
        committed: Offset,
    },
    /// A leader never truncates its log. Follow the new leader, or resign, before.
    #[error("this log leads epoch {epoch} and cannot be truncated")]
    IsLeader {
        /// The epoch that this log leads.
        epoch: Epoch,
    },
    /// The leader has answered a request for another log end, or this node follows another leader now. Fetch again.
    #[error(
        "the answer is for a log that ends at offset {} in epoch {}; it ends at {} in epoch {} now, or the leader has changed",
        asked.end_offset, asked.epoch, now.end_offset, now.epoch
    )]
    Late {
        /// Last epoch and end of the log at the time of the request.
        asked: EpochEnd,
        /// Last epoch and end of the log now.
        now: EpochEnd,
    },
    /// The batch at which the log would end cannot be read.
    #[error("the last batch that would stay cannot be read")]
    Damaged(#[source] ReadError),
    /// The newest snapshot cannot replace the log.
    #[error("the newest snapshot cannot replace the log; nothing was truncated")]
    Snapshot(#[source] Box<SnapshotReceiveError>),
    /// The newest snapshot cannot be read.
    #[error("the newest snapshot cannot be read; nothing was truncated")]
    DamagedSnapshot(#[source] SnapshotError),
    /// The state file could not be replaced, or a segment could not be read.
    #[error("nothing was truncated")]
    Io(#[source] IoError),
    /// A sync or a removal failed, now or earlier.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
}

impl TruncateError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            TruncateError::Committed { .. } | TruncateError::IsLeader { .. } | TruncateError::Late { .. } => {
                ErrorKind::Refused
            }
            TruncateError::Damaged(_) => ErrorKind::Corrupt,
            TruncateError::Snapshot(cause) => cause.kind(),
            TruncateError::DamagedSnapshot(cause) => cause.kind(),
            TruncateError::Io(cause) => io_kind(cause),
            TruncateError::Fenced(_) | TruncateError::Closed => ErrorKind::Fenced,
        }
    }
}

impl From<QueueClosed> for TruncateError {
    fn from(closed: QueueClosed) -> TruncateError {
        closed.fenced_or(TruncateError::Closed)
    }
}
