//! The answers to flush and close.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::Offset;
use kraftlog_io::IoError;

/// The state in which close left the log.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CloseReport {
    /// Everything below is on stable storage.
    pub durable_end: Offset,
    /// Length of the active segment.
    pub segment_bytes: u64,
    /// The next open need not scan the log.
    pub clean: bool,
    /// Why it is not clean: what could not be written, for example because the disk is full.
    pub not_clean_because: Option<String>,
}

/// Why a log could not be closed cleanly. It is closed anyway, and everything acknowledged is durable, unless another process has
/// changed the files.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum CloseError {
    /// The unused end of the active segment could not be truncated.
    #[error("the unused end of the active segment could not be truncated")]
    Io(#[source] IoError),
    /// The log is fenced, now or since an earlier call.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// It was closed before.
    #[error("the log is closed")]
    Closed,
}

impl CloseError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            CloseError::Io(cause) => io_kind(cause),
            CloseError::Fenced(_) | CloseError::Closed => ErrorKind::Fenced,
        }
    }
}

impl From<QueueClosed> for CloseError {
    fn from(closed: QueueClosed) -> CloseError {
        closed.fenced_or(CloseError::Closed)
    }
}

/// Why a wait ended before its condition was true: a flush, or a wait for an offset.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum WaitError {
    /// The log is fenced, now or since an earlier call.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
}

impl WaitError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Fenced
    }
}

impl From<QueueClosed> for WaitError {
    fn from(closed: QueueClosed) -> WaitError {
        closed.fenced_or(WaitError::Closed)
    }
}
