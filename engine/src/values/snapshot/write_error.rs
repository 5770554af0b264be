//! The errors of writing a snapshot.

use crate::values::conflict::ReplayConflict;
use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::control::ControlError;
use crate::values::outcome::read::ReadError;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::NotKnown;
use kraftlog_io::IoError;
use std::path::PathBuf;

/// Why a snapshot was not created, not written, or not published. Unless `kind()` is `Fenced`, no file of it
/// is left.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum SnapshotWriteError {
    /// A snapshot with this id exists. Published snapshots are never replaced.
    #[error("snapshot {id} already exists")]
    AlreadyKnown {
        /// The id asked for.
        id: SnapshotId,
    },
    /// A newer snapshot exists, possibly published while this one was written. This one is not needed.
    #[error(
        "snapshot {id} is older than snapshot {newest}, which exists; write one with a higher end offset"
    )]
    Outdated {
        /// The id asked for.
        id: SnapshotId,
        /// The newest snapshot.
        newest: SnapshotId,
    },
    /// The log does not contain the records before the end of the snapshot.
    #[error("snapshot {id} does not end above the log start offset {log_start}")]
    BelowLogStart {
        /// The id asked for.
        id: SnapshotId,
        /// The log start offset.
        log_start: Offset,
    },
    /// Some of its records are not committed.
    #[error("snapshot {id} ends above the high watermark {high_watermark}")]
    AboveHighWatermark {
        /// The id asked for.
        id: SnapshotId,
        /// The high watermark.
        high_watermark: Offset,
    },
    /// The record before its end has another epoch in this log.
    #[error("the last record before the end of snapshot {id} has epoch {found}")]
    WrongEpoch {
        /// The id asked for.
        id: SnapshotId,
        /// Epoch of the batch that contains this record.
        found: Epoch,
    },
    /// It ends inside a batch. A follower could not continue from there.
    #[error("snapshot {id} ends inside a batch, which ends at offset {batch_end}")]
    NotBatchAligned {
        /// The id asked for.
        id: SnapshotId,
        /// End offset of the batch.
        batch_end: Offset,
    },
    /// The state of the program may be wrong, so it must not replace records.
    #[error("snapshot {id} is not written")]
    Conflict {
        /// The id asked for.
        id: SnapshotId,
        /// The record that the program could not apply.
        #[source]
        cause: ReplayConflict,
    },
    /// The log could not be read to check the id.
    #[error("cannot read the log before the end of snapshot {id}")]
    Read {
        /// The id asked for.
        id: SnapshotId,
        /// Why.
        #[source]
        cause: Box<ReadError>,
    },
    /// The voters or the kraft.version at the end of the snapshot are not known.
    #[error("cannot find the voters at the end of snapshot {id}")]
    Voters {
        /// The id asked for.
        id: SnapshotId,
        /// Why.
        #[source]
        cause: ControlError,
    },
    /// The records were refused. The writer did not change and can still be used.
    #[error(transparent)]
    Records(#[from] EncodeRefusal),
    /// The disk is almost full, and the rest belongs to the log.
    #[error(
        "{free} bytes are free for {}, and snapshots leave {reserved} of them to the log (`disk_free_bytes_min`); free space, then write the snapshot again", path.display()
    )]
    NoSpace {
        /// The partition directory.
        path: PathBuf,
        /// Free space on its disk.
        free: u64,
        /// What snapshots do not use: [`LogConfig::disk_free_bytes_min`](crate::LogConfig::disk_free_bytes_min).
        reserved: u64,
    },
    /// A write failed, or the read of the snapshot before it. Only this snapshot is lost.
    #[error(transparent)]
    Io(IoError),
    /// The file was not the same when it was read again.
    #[error("snapshot {id} was damaged while it was written, and was removed; check the disk and the memory")]
    Damaged {
        /// The id.
        id: SnapshotId,
        /// What is wrong with the file.
        #[source]
        fault: SnapshotFault,
    },
    /// The log is fenced, now or since an earlier call. The next open finds out whether the snapshot exists.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
    /// It ends inside a metadata transaction. A replay would find the end of the transaction without its begin. Or the
    /// next batch begins a transaction, on which a Kafka controller fails.
    #[error(
        "snapshot {id} ends inside or directly before a metadata transaction; wait until its end is committed{}",
        last_possible.map_or(String::new(), |last| format!(", or write the earlier state as snapshot {last}"))
    )]
    InsideTransaction {
        /// The id asked for.
        id: SnapshotId,
        /// The highest possible id before the transaction; `None` if there is none after the newest snapshot.
        last_possible: Option<SnapshotId>,
    },
    /// The writer got a BeginTransactionRecord without its EndTransactionRecord.
    #[error(
        "the records of snapshot {id} begin a transaction and do not end it; write it again without the records of that transaction"
    )]
    UnfinishedTransaction {
        /// The id asked for.
        id: SnapshotId,
    },
    /// The log has a metadata.version, but the snapshot has none.
    #[error(
        "snapshot {id} lacks the FeatureLevelRecord for metadata.version, so Kafka would take the cluster for a new one; write it again with the complete state"
    )]
    NoMetadataVersion {
        /// The id asked for.
        id: SnapshotId,
    },
    /// The log has a ClusterIdRecord, but the snapshot has none.
    #[error("snapshot {id} lacks the ClusterIdRecord of the log; write it again with the complete state")]
    NoClusterId {
        /// The id asked for.
        id: SnapshotId,
    },
    /// In a log that [is alone](crate::MetadataLog::open_alone), it has no records, and would replace a snapshot that has some, or that is
    /// still written.
    #[error(
        "snapshot {id} has no records, and would replace the state in snapshot {state}; if your state is empty now, write one record that says so"
    )]
    #[non_exhaustive]
    WouldLoseState {
        /// The id asked for.
        id: SnapshotId,
        /// The snapshot that stays.
        state: SnapshotId,
    },
}

impl SnapshotWriteError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            SnapshotWriteError::AlreadyKnown { .. }
            | SnapshotWriteError::Outdated { .. }
            | SnapshotWriteError::BelowLogStart { .. }
            | SnapshotWriteError::AboveHighWatermark { .. }
            | SnapshotWriteError::InsideTransaction { .. }
            | SnapshotWriteError::WouldLoseState { .. }
            | SnapshotWriteError::Conflict { .. } => ErrorKind::Refused,
            SnapshotWriteError::WrongEpoch { .. }
            | SnapshotWriteError::NotBatchAligned { .. }
            | SnapshotWriteError::Voters { .. }
            | SnapshotWriteError::UnfinishedTransaction { .. }
            | SnapshotWriteError::NoMetadataVersion { .. }
            | SnapshotWriteError::NoClusterId { .. }
            | SnapshotWriteError::Records(_) => ErrorKind::Invalid,
            SnapshotWriteError::Read { cause, .. } => cause.kind(),
            SnapshotWriteError::NoSpace { .. } => ErrorKind::Retry,
            SnapshotWriteError::Io(cause) => io_kind(cause),
            SnapshotWriteError::Damaged { .. } => ErrorKind::Corrupt,
            SnapshotWriteError::Fenced(_) | SnapshotWriteError::Closed => ErrorKind::Fenced,
        }
    }
}

impl From<QueueClosed> for SnapshotWriteError {
    fn from(closed: QueueClosed) -> SnapshotWriteError {
        closed.fenced_or(SnapshotWriteError::Closed)
    }
}

/// Why records were refused. None of them was added.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodeRefusal {
    /// They need more than one batch.
    #[error(
        "the records of one call need a batch of {bytes} bytes, but the limit is {bytes_max}; pass fewer records"
    )]
    BatchTooLarge {
        /// Size of the batch they would need.
        bytes: usize,
        /// Kafka's limit.
        bytes_max: usize,
    },
    /// A record has no bytes. No reader would accept it.
    #[error("record {index} of the call is empty")]
    EmptyRecord {
        /// Its index in the call, from 0.
        index: usize,
    },
    /// A record is not a metadata record that this build can read.
    #[error(
        "record {index} of the call cannot be loaded from a snapshot; encode it with `MetadataRecord::encode`"
    )]
    BadRecord {
        /// Its index in the call, from 0.
        index: usize,
        /// What is wrong with it.
        #[source]
        cause: NotKnown,
    },
    /// An AbortTransactionRecord. Without the marker, the aborted records would take effect.
    #[error(
        "record {index} of the call aborts a transaction; write the snapshot without the records and markers of that transaction"
    )]
    AbortedTransaction {
        /// Its index in the call, from 0.
        index: usize,
    },
    /// A BeginTransactionRecord inside a transaction, or an EndTransactionRecord outside of one.
    #[error(
        "record {index} of the call begins a transaction inside another one, or ends one that has not begun; pass both markers of a transaction or none"
    )]
    UnpairedMarker {
        /// Its index in the call, from 0.
        index: usize,
    },
    /// The bytes are not one batch that KRaft can read.
    #[error("the batch is not valid; pass exactly one complete batch without compression")]
    BadBatch {
        /// What is wrong with it.
        #[source]
        cause: DecodeError,
    },
    /// The batch has control records.
    #[error(
        "the batch has control records; leave it out, because the writer adds header, voters, and footer itself"
    )]
    ControlBatch,
}
