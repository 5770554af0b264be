//! How to read a directory, and why that can fail.

use super::place::Place;
use super::progress::OnProgress;
use kraftlog_core::ErrorKind;
use kraftlog_core::internal::io_kind;
use kraftlog_io::{Disk, IoError, LockError};
use std::num::NonZeroUsize;

/// How to verify.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct VerifyOptions {
    /// Also replays the log, and compares each snapshot with the result. This needs memory for two metadata images.
    pub deep: bool,
    /// Accepts directories that a node uses. Files that grow or vanish are no findings.
    pub live: bool,
    /// Reads the log and the snapshots at the same time, on two new threads. The call then blocks until both are read, and the disk must work on any
    /// thread, as [`PortableDisk`](kraftlog_io::PortableDisk) does.
    pub two_threads: bool,
    /// With `deep`, loads each snapshot on up to this many threads, under the same conditions as `two_threads`. `None` is the same as one.
    pub deep_threads: Option<NonZeroUsize>,
}

/// Why there is no verdict.
#[derive(Debug, Clone, thiserror::Error)]
pub enum VerifyError {
    /// A node uses a directory.
    #[error(transparent)]
    Locked(LockError),
    /// A file cannot be read. This says nothing about its content.
    #[error(transparent)]
    Io(#[from] IoError),
}

impl VerifyError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            VerifyError::Locked(_) => ErrorKind::Locked,
            VerifyError::Io(cause) => io_kind(cause),
        }
    }
}

impl From<LockError> for VerifyError {
    fn from(error: LockError) -> VerifyError {
        match error {
            LockError::Io(error) => VerifyError::Io(error),
            locked => VerifyError::Locked(locked),
        }
    }
}

/// What all checks of one node work with.
#[derive(Clone, Copy)]
pub(crate) struct Job<'a> {
    pub(crate) disk: &'a dyn Disk,
    pub(crate) place: &'a Place,
    pub(crate) options: VerifyOptions,
    pub(crate) progress: OnProgress<'a>,
}
