//! What can be wrong with a snapshot file.

use crate::values::error::ErrorKind;
use kraftlog_codecs::batch::BATCH_BYTES_MAX;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::NotKnown;

/// Why a snapshot file cannot be used.
///
/// In a complete file, the first batch is a control batch that starts with SnapshotHeader, the last batch
/// contains only SnapshotFooter and ends where the file ends, and every CRC is right. Kafka checks the header
/// and the CRCs only, and accepts a file that was truncated at the end of a batch.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotFault {
    /// The file does not start with a SnapshotHeader.
    #[error("no header: the file of {len} bytes does not start with a SnapshotHeader batch")]
    NoHeader {
        /// Length of the file.
        len: u64,
    },
    /// The header batch is larger than any that Kafka writes.
    #[error("bad batch at byte {position}: it has {size} bytes, but at most {BATCH_BYTES_MAX} are allowed")]
    BatchTooLarge {
        /// Where the batch starts.
        position: u64,
        /// Size of the batch.
        size: u64,
    },
    /// The file ends after a complete batch that is not a footer.
    #[error("no footer: the last batch ends at byte {len}, the end of the file, and is not a SnapshotFooter")]
    NoFooter {
        /// Length of the file.
        len: u64,
    },
    /// The file ends inside a batch.
    #[error(
        "no footer: the batch at byte {position} has {size} bytes, but the file ends after {left} of them"
    )]
    Truncated {
        /// Where the batch starts.
        position: u64,
        /// Size of the batch; at least this much if its header is incomplete.
        size: u64,
        /// Bytes of the batch that the file contains.
        left: u64,
    },
    /// There are more bytes after the footer.
    #[error("bytes after footer: the footer ends at byte {position}, and {bytes} bytes follow")]
    BytesAfterFooter {
        /// Where the footer ends.
        position: u64,
        /// Number of bytes that follow.
        bytes: u64,
    },
    /// A batch does not match its checksum.
    #[error("bad CRC: the batch at byte {position} has CRC {expected:08x}, but its bytes give {found:08x}")]
    BadCrc {
        /// Where the batch starts.
        position: u64,
        /// Checksum in its header.
        expected: u32,
        /// Checksum of its bytes.
        found: u32,
    },
    /// The bytes at a position are not a batch, or the records of a batch are not those of KRaft.
    #[error("bad batch at byte {position}")]
    BadBatch {
        /// Where the batch starts.
        position: u64,
        /// What is wrong with it.
        #[source]
        cause: DecodeError,
    },
    /// This build cannot read a metadata record. Only the records of received snapshots are checked.
    #[error("record {index} of the batch at byte {position} cannot be read")]
    BadRecord {
        /// Where the batch starts.
        position: u64,
        /// Number of the record in its batch, from 0.
        index: usize,
        /// Why.
        #[source]
        cause: NotKnown,
    },
    /// Only a newer build knows this kraft.version. The file is not damaged.
    #[error("kraft.version {found} is newer than this build supports; use a newer build")]
    UnsupportedKRaftVersion {
        /// The version found.
        found: i16,
    },
    /// The file was removed before a replay had read all of it.
    #[error("it was removed while it was read")]
    Removed,
}

impl SnapshotFault {
    /// The byte of the file at which the fault is; 0 if it is about the whole file.
    pub fn position(&self) -> u64 {
        match self {
            SnapshotFault::NoHeader { .. }
            | SnapshotFault::UnsupportedKRaftVersion { .. }
            | SnapshotFault::Removed => 0,
            SnapshotFault::NoFooter { len: position }
            | SnapshotFault::BatchTooLarge { position, .. }
            | SnapshotFault::Truncated { position, .. }
            | SnapshotFault::BytesAfterFooter { position, .. }
            | SnapshotFault::BadCrc { position, .. }
            | SnapshotFault::BadBatch { position, .. }
            | SnapshotFault::BadRecord { position, .. } => *position,
        }
    }

    /// True if the file is intact, and only a newer build can read it.
    pub fn is_not_understood(&self) -> bool {
        self.kind() == ErrorKind::Unsupported
    }

    /// What the caller can do.
    pub(crate) fn kind(&self) -> ErrorKind {
        match self {
            SnapshotFault::UnsupportedKRaftVersion { .. }
            | SnapshotFault::BadRecord {
                cause: NotKnown::Type { .. } | NotKnown::MetadataVersion { .. },
                ..
            } => ErrorKind::Unsupported,
            _ => ErrorKind::Corrupt,
        }
    }
}
