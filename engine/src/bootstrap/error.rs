//! Why the first records of a cluster were not found or not written.

use super::cluster_id::ClusterIdFault;
use super::writes::BootstrapTooLarge;
use crate::values::error::{ErrorKind, io_kind};
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;
use crate::values::outcome::log_error::LogError;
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

/// Why bootstrap records were not found or not written, or why an upgrade was refused. If a leader has appended only a part of
/// these records, the next one aborts that part, and writes all again.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum BootstrapError {
    /// A file is damaged or has no metadata.version.
    #[error("{} cannot be used: {fault}", path.display())]
    Invalid { path: PathBuf, fault: FileFault },
    /// A file could not be read.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The thread that reads the files panicked.
    #[error("the I/O thread panicked while it read the bootstrap records")]
    LaneGone,

    // The first writes of a leader.
    /// The log has metadata records that are not in `replayed`, or another call has queued some. Nothing was appended, unless that call came
    /// between two batches of a bootstrap. Then the next leader aborts the earlier batches and writes all again.
    #[error(
        "the records at offset {offset} were not replayed; replay the log up to its end before the activation"
    )]
    NotReplayed {
        /// The offset of the first batch that is missing, or the log start offset if a snapshot has replaced it.
        offset: Offset,
    },
    /// The log could not be read. Nothing was appended.
    #[error(transparent)]
    Read(#[from] LogError),
    /// An append failed. Earlier batches may be durable; the next leader aborts them and writes all again.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// This build does not know the metadata.version of the bootstrap records.
    #[error(
        "metadata.version {level} of the bootstrap records from '{source_name}' is not supported (supported: {lowest} \
         to {highest}); use a newer build"
    )]
    UnsupportedMetadataVersion {
        /// The feature level.
        level: i16,
        /// The source of the records.
        source_name: String,
        /// The lowest supported level.
        lowest: i16,
        /// The highest supported level.
        highest: i16,
    },
    /// The log has an open transaction, but its metadata.version has no transactions.
    #[error(
        "Detected in-progress transaction at offset {offset}, but the metadata.version {version} does not support \
         transactions. Cannot continue."
    )]
    TransactionWithoutSupport {
        /// The offset at which the transaction began.
        offset: Offset,
        /// The metadata.version.
        version: MetadataVersion,
    },
    /// The log ends inside a bootstrap transaction, but the metadata.version of the bootstrap records has
    /// none.
    #[error(
        "Detected partial bootstrap records transaction at {offset}, but the metadata.version {version} does not \
         support transactions. Cannot continue."
    )]
    PartialBootstrapWithoutSupport {
        /// The offset at which the transaction began.
        offset: Offset,
        /// The metadata.version of the bootstrap records.
        version: MetadataVersion,
    },
    /// The bootstrap records are too large.
    #[error(transparent)]
    TooLarge(#[from] BootstrapTooLarge),
    /// The metadata.version needs the cluster id in the log, but it cannot be written.
    #[error(transparent)]
    ClusterId(#[from] ClusterIdFault),
    /// The cluster is not new, so the bootstrap records would give it a metadata.version that its nodes may not support.
    #[error(
        "the log has the state of a cluster, but no metadata.version, as before Kafka 3.3; run Kafka 3.9, and set one \
         with `kafka-features.sh upgrade`"
    )]
    NoMetadataVersion,

    // An upgrade of the metadata.version. There is nothing to append.
    /// The log has no metadata.version yet.
    #[error("the log has no metadata.version; the first leader writes it with the bootstrap records")]
    NotBootstrapped,
    /// The new level is not above the current one.
    #[error("metadata.version {to} is not above the current {from}")]
    NotAnUpgrade { from: MetadataVersion, to: MetadataVersion },
    /// This build cannot read the records of the new level.
    #[error("metadata.version {to} is not supported; use a newer build")]
    Unsupported { to: MetadataVersion },
    /// The cluster id, which must be in the same batch, cannot be written.
    #[error(transparent)]
    UpgradeClusterId(ClusterIdFault),
}

impl BootstrapError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use BootstrapError as E;
        match self {
            E::Invalid { .. } => ErrorKind::Corrupt,
            E::Io(cause) => io_kind(cause),
            E::LaneGone => ErrorKind::Fenced,
            E::Read(cause) => cause.kind(),
            E::Append(cause) => cause.kind(),
            E::UnsupportedMetadataVersion { .. } => ErrorKind::Unsupported,
            E::NotReplayed { .. }
            | E::TooLarge(_)
            | E::NotBootstrapped
            | E::NotAnUpgrade { .. }
            | E::Unsupported { .. }
            | E::UpgradeClusterId(_) => ErrorKind::Invalid,
            E::TransactionWithoutSupport { .. }
            | E::PartialBootstrapWithoutSupport { .. }
            | E::ClusterId(_)
            | E::NoMetadataVersion => ErrorKind::Refused,
        }
    }
}
