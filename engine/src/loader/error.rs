//! Why a loader has stopped, or has not written a snapshot.

use crate::bootstrap::HistoryError;
use crate::node::StartError;
use crate::values::error::{ErrorKind, QueueClosed, io_kind};
use crate::values::ids::SnapshotId;
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::error::SnapshotError;
use kraftlog_io::IoError;
use std::sync::Arc;

/// Why a [`Loader`](super::Loader) has stopped, or has not written a snapshot.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum LoadError {
    /// The log or its snapshot could not be read.
    #[error(transparent)]
    Replay(LogError),
    /// A record does not fit the state before it. The log keeps its records: see
    /// [`report_conflict`](crate::MetadataLog::report_conflict).
    #[error("cannot build the state of the cluster from {}", snapshot.map_or("the log".to_owned(), |id| format!("snapshot {id}")))]
    Conflict {
        /// The snapshot with the record; `None` for the log.
        snapshot: Option<SnapshotId>,
        /// The record, and what is wrong with it.
        #[source]
        cause: kraftlog_image::ReplayError,
    },
    /// The records break the rules for the cluster id. The log keeps its records.
    #[error(transparent)]
    History(#[from] HistoryError),
    /// The committed cluster id is not that of this node, or could not be stored.
    #[error(transparent)]
    ClusterId(Arc<StartError>),
    /// The image cannot be written as a snapshot.
    #[error(transparent)]
    Image(#[from] kraftlog_image::WriteError),
    /// The log has refused the snapshot, or could not write it.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// No thread could be started.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
    /// The runtime has dropped the loader. A panic fences the log instead, and is a [`LogError::Fenced`].
    #[error("a thread of the loader ended unexpectedly; start a new loader")]
    LaneGone,
}

impl LoadError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            LoadError::Replay(cause) => cause.kind(),
            LoadError::Conflict { .. } | LoadError::History(_) => ErrorKind::Corrupt,
            LoadError::ClusterId(cause) => cause.kind(),
            LoadError::Image(_) => ErrorKind::Refused,
            LoadError::Snapshot(cause) => cause.kind(),
            LoadError::Io(cause) => io_kind(cause),
            LoadError::Closed | LoadError::LaneGone => ErrorKind::Fenced,
        }
    }
}

impl From<LogError> for LoadError {
    fn from(error: LogError) -> LoadError {
        if matches!(error, LogError::Closed) { LoadError::Closed } else { LoadError::Replay(error) }
    }
}

impl From<QueueClosed> for LoadError {
    fn from(closed: QueueClosed) -> LoadError {
        LogError::from(closed).into()
    }
}
