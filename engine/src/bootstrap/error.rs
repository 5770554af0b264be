//! Why a file of bootstrap records cannot be used.

use crate::values::error::{ErrorKind, io_kind};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_io::IoError;
use std::path::PathBuf;

/// The problem of an invalid file of bootstrap records. It is part of a [`BootstrapError`].
///
/// [`settings::FileFault`](crate::settings::FileFault), in contrast, says why a file of settings cannot be read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum FileFault {
    #[error("no header")]
    NoHeader,
    #[error("no footer")]
    NoFooter,
    #[error("extra bytes after the footer")]
    BytesAfterFooter,
    #[error("the last batch, at position {position}, is incomplete: only {len} bytes are present")]
    Incomplete { position: usize, len: usize },
    #[error("invalid batch at position {position}: {cause}")]
    BadBatch { position: usize, cause: DecodeError },
    #[error("invalid record {record}: {cause}")]
    BadRecord { record: usize, cause: DecodeError },
    #[error("no FeatureLevelRecord for metadata.version")]
    NoMetadataVersion,
    #[error("record {record} begins or ends a transaction, which only the log can have")]
    TransactionMarker { record: usize },
    #[error("record {record} has another cluster id than an earlier one")]
    ClusterIdChanged { record: usize },
    #[error("a ClusterIdRecord, which metadata.version {version} does not support")]
    ClusterIdNotSupported { version: MetadataVersion },
    #[error("it has changed while its records were appended")]
    Changed,
}

/// Why no bootstrap records were found. A log that has a metadata.version does not need them.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BootstrapError {
    /// A file is damaged or has no metadata.version.
    #[error("{} cannot be used: {fault}", path.display())]
    Invalid {
        /// The file.
        path: PathBuf,
        /// The problem.
        fault: FileFault,
    },
    /// A file could not be read.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The thread that reads the files panicked.
    #[error("the I/O thread panicked while it read the bootstrap records")]
    LaneGone,
}

impl BootstrapError {
    /// Returns what the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            BootstrapError::Invalid { .. } => ErrorKind::Corrupt,
            BootstrapError::Io(cause) => io_kind(cause),
            BootstrapError::LaneGone => ErrorKind::Fenced,
        }
    }
}
