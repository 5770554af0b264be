//! Why a name gives no log, or no verdict.

use super::event::StoredArchive;
use super::summary::LineSummary;
use crate::error::BackupError;
use crate::store::MixedLine;
use kraftlog_core::ErrorKind;
use kraftlog_tools::offline::VerifyError;

/// Why a [`Reader`](crate::Reader) has failed. `store` is a path or a URL.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum ReadError {
    #[error(transparent)]
    Backup(#[from] BackupError),
    #[error(transparent)]
    Verify(#[from] VerifyError),
    /// `unfinished` has the newest archive of each line.
    #[error("{store} has no backup; check the name of the store")]
    NoBackup { store: String, unfinished: Vec<StoredArchive> },
    #[error("{store} has {} lines of backups, each with another history; name one of them in the place of the store", lines.len())]
    SeveralLines { store: String, lines: Vec<LineSummary> },
    #[error("no backup in {store} has the state at this point; name another point")]
    NoSuchPoint { store: String, lines: Vec<LineSummary> },
    #[error("no backup with this state can be read; {} lacks the records from offset {} on, and can be named in the place of the store", older.name, older.end)]
    OnlyOlderBackup {
        older: StoredArchive,
        #[source]
        cause: Box<BackupError>,
    },
    #[error("{0}")]
    MixedLine(MixedLine),
}

impl ReadError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            ReadError::Backup(cause) => cause.kind(),
            ReadError::OnlyOlderBackup { cause, .. } => cause.kind(),
            ReadError::Verify(cause) => cause.kind(),
            ReadError::SeveralLines { .. } | ReadError::MixedLine(_) => ErrorKind::Refused,
            ReadError::NoBackup { .. } | ReadError::NoSuchPoint { .. } => ErrorKind::Invalid,
        }
    }

    /// See [`BackupError::is_damaged_or_newer`].
    pub fn is_damaged_or_newer(&self) -> bool {
        match self {
            ReadError::Backup(cause) => cause.is_damaged_or_newer(),
            ReadError::OnlyOlderBackup { cause, .. } => cause.is_damaged_or_newer(),
            _ => false,
        }
    }
}
