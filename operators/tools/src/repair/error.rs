//! Why a repair or an undo was refused, or failed.

use crate::offline::VerifyError;
use kraftlog_core::ErrorKind;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::io_kind;
use kraftlog_io::{IoError, LockError};
use std::path::PathBuf;

/// Only [`Interrupted`](RepairError::Interrupted) has changed a file of the node.
#[derive(Debug, Clone, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum RepairError {
    #[error(transparent)]
    Locked(LockError),
    #[error(transparent)]
    Io(#[from] IoError),
    #[error(
        "the work has stopped halfway, and all old bytes are kept; remove the cause, and run it again before the node starts"
    )]
    Interrupted(#[source] IoError),
    #[error("{} has damage that a repair cannot remove without a loss; see the findings that remain in the plan", dir.display())]
    NotPossible { dir: PathBuf },
    #[error("{} cannot be used as a copy, because {reason}; name the directory of another node of this cluster", path.display())]
    WrongCopy { path: PathBuf, reason: &'static str },
    #[error("the {missing} for {} is not known; get the file from a backup, or give the configuration of the node, and the cluster id or a copy", path.display())]
    IdentityUnknown { path: PathBuf, missing: &'static str },
    #[error("this needs {needed} bytes in {}, but only {free} are free; free some space, but delete no file of the node", dir.display())]
    NoSpace { dir: PathBuf, needed: u64, free: u64 },
    #[error("old files cannot be kept in {}; name a directory outside of the log directories, of which at least the parent exists", dir.display())]
    WrongKeepDir { dir: PathBuf },
    #[error("{} is a link or no regular file; put the file itself there", path.display())]
    NotAFile { path: PathBuf },
    #[error("{} has changed since the plan was made; make a new plan", path.display())]
    Changed { path: PathBuf },
    #[error("{} has no files of a repair of this node; if they were kept in another directory, name it", dir.display())]
    NothingToUndo { dir: PathBuf },
    #[error("{} has changed since the repair, so a node has probably run; an undo could remove its records or its vote; the old bytes stay in {}", path.display(), kept.display())]
    NodeHasRun { path: PathBuf, kept: PathBuf },
    #[error("{} is damaged, or belongs to another configuration or a newer release; use the command line and the release of the repair", path.display())]
    KeptInvalid { path: PathBuf },
    #[error(
        "the cluster id {id:?} cannot be used, because {reason}; check the id, and which disk is mounted"
    )]
    WrongClusterId { id: String, reason: String },
    /// The directory, or a copy, contains a WAL or a Raft store.
    #[error(transparent)]
    WrongKind(Box<OpenError>),
}

impl RepairError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            RepairError::Locked(_) => ErrorKind::Locked,
            RepairError::Io(cause) | RepairError::Interrupted(cause) => io_kind(cause),
            RepairError::NoSpace { .. } | RepairError::Changed { .. } => ErrorKind::Retry,
            RepairError::KeptInvalid { .. } => ErrorKind::Corrupt,
            _ => ErrorKind::Refused,
        }
    }

    /// Returns a short name, for programs.
    pub fn name(&self) -> &'static str {
        match self {
            RepairError::Locked(_) => "DirectoryLocked",
            RepairError::Io(_) => "IoError",
            RepairError::Interrupted(_) => "Interrupted",
            RepairError::NotPossible { .. } => "NotPossible",
            RepairError::WrongCopy { .. } => "WrongCopy",
            RepairError::IdentityUnknown { .. } => "IdentityUnknown",
            RepairError::NoSpace { .. } => "NoSpace",
            RepairError::WrongKeepDir { .. } => "WrongKeepDir",
            RepairError::NotAFile { .. } => "NotAFile",
            RepairError::Changed { .. } => "Changed",
            RepairError::NothingToUndo { .. } => "NothingToUndo",
            RepairError::NodeHasRun { .. } => "NodeHasRun",
            RepairError::KeptInvalid { .. } => "KeptInvalid",
            RepairError::WrongClusterId { .. } => "WrongClusterId",
            RepairError::WrongKind(_) => "WrongKind",
        }
    }
}

impl From<VerifyError> for RepairError {
    fn from(error: VerifyError) -> RepairError {
        match error {
            VerifyError::Locked(error) => error.into(),
            VerifyError::Io(error) => error.into(),
        }
    }
}

impl From<LockError> for RepairError {
    fn from(error: LockError) -> RepairError {
        match error {
            LockError::Io(error) => error.into(),
            locked => RepairError::Locked(locked),
        }
    }
}
