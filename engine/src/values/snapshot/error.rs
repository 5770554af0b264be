//! Why a snapshot was not read, written, or received.

use crate::values::conflict::ReplayConflict;
use crate::values::engine_error::EngineError;
use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Leader, Offset, SnapshotId};
use crate::values::outcome::control::ControlFault;
use crate::values::outcome::store_error::StoreError;
use crate::values::snapshot::encode_refusal::EncodeRefusal;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_io::IoError;
use std::path::PathBuf;
use std::sync::Arc;

/// Why a snapshot was not read, written, or received from the leader. Unless the error is `Fenced` or `Records`, no file of a
/// new snapshot is left, and the log is unchanged.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum SnapshotError {
    // Reading.
    /// The log has no snapshot with this id, or has it no longer.
    #[error("snapshot {id} does not exist")]
    Unknown { id: SnapshotId },
    /// The file is damaged or incomplete, or only a newer build can read it.
    #[error("cannot use snapshot {}; if it is damaged, use an older one or fetch it again", path.display())]
    Invalid {
        path: PathBuf,
        #[source]
        fault: SnapshotFault,
    },
    /// The position is not inside the file.
    #[error("position {position} is outside snapshot {id}, which has {len} bytes")]
    PositionOutOfRange { id: SnapshotId, position: u64, len: u64 },
    /// The log was closed before or during a read.
    #[error("the log was closed while the snapshot was read")]
    ClosedDuringRead,

    // Writing.
    /// A snapshot with this id exists. Published snapshots are never replaced.
    #[error("snapshot {id} already exists")]
    AlreadyKnown { id: SnapshotId },
    /// A newer snapshot exists, possibly published while this one was written. This one is not needed.
    #[error(
        "snapshot {id} is older than snapshot {newest}, which exists; write one with a higher end offset"
    )]
    Outdated { id: SnapshotId, newest: SnapshotId },
    /// The log does not contain the records before the end of the snapshot.
    #[error("snapshot {id} does not end above the log start offset {log_start}")]
    BelowLogStart { id: SnapshotId, log_start: Offset },
    /// Some of its records are not committed.
    #[error("snapshot {id} ends above the high watermark {high_watermark}")]
    AboveHighWatermark { id: SnapshotId, high_watermark: Offset },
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
    /// The log could not be read to check the id. The cause has a `LogError`.
    #[error("cannot read the log before the end of snapshot {id}")]
    Read {
        id: SnapshotId,
        #[source]
        cause: Arc<EngineError>,
    },
    /// The voters or the kraft.version at the end of the snapshot are not known.
    #[error("cannot find the voters at the end of snapshot {id}")]
    Voters {
        id: SnapshotId,
        #[source]
        cause: ControlFault,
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
    /// The file was not the same when it was read again.
    #[error("snapshot {id} was damaged while it was written, and was removed; check the disk and the memory")]
    Damaged {
        id: SnapshotId,
        #[source]
        fault: SnapshotFault,
    },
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
    UnfinishedTransaction { id: SnapshotId },
    /// The log has a metadata.version, but the snapshot has none.
    #[error(
        "snapshot {id} lacks the FeatureLevelRecord for metadata.version, so Kafka would take the cluster for a new one; write it again with the complete state"
    )]
    NoMetadataVersion { id: SnapshotId },
    /// The log has a ClusterIdRecord, but the snapshot has none.
    #[error("snapshot {id} lacks the ClusterIdRecord of the log; write it again with the complete state")]
    NoClusterId { id: SnapshotId },
    /// A `Wal` or a `RaftStore` does not accept the snapshot.
    #[error(transparent)]
    Refused(#[from] StoreError),
    /// The future of a [`write_all`](crate::snapshot::SnapshotWriter::write_all) was dropped.
    #[error("snapshot {id} lacks bytes, because a write was interrupted; begin it again")]
    #[non_exhaustive]
    Interrupted {
        /// The snapshot.
        id: SnapshotId,
    },

    // Receiving.
    /// No leader offers a snapshot with this id.
    #[error("no leader has a snapshot that ends at offset {} in epoch {}; fetch again", id.end_offset, id.epoch)]
    InvalidId { id: SnapshotId },
    /// This log leads an epoch. A leader has all committed records.
    #[error("this log leads epoch {epoch} and takes no snapshot from another node")]
    IsLeader { epoch: Epoch },
    /// This node does not follow the leader of this epoch, or not any more.
    #[error(
        "the snapshot comes from the leader of epoch {epoch}, but this node has stored {}; fetch it from the leader that this node follows",
        recorded.map_or("no epoch".to_owned(), |epoch| format!("epoch {epoch}"))
    )]
    NotFollowing {
        /// The epoch given.
        epoch: Epoch,
        /// The epoch in `quorum-state`, or a newer one that is being written there, or that the log has.
        recorded: Option<Epoch>,
    },
    /// The epoch of the snapshot is older than the last epoch of the log, or the log has another epoch at its end.
    #[error(
        "snapshot {id} does not continue the log, which ends at offset {log_end} in epoch {last_epoch}; truncate what the leader does not have, then fetch again"
    )]
    Diverged {
        /// The snapshot.
        id: SnapshotId,
        /// Log end offset.
        log_end: Offset,
        /// Epoch of the last record.
        last_epoch: Epoch,
    },
    /// The snapshot would replace records that are committed, and does not contain them.
    #[error(
        "snapshot {id} would replace the log, but everything below {committed} is committed; check that the leader belongs to this cluster"
    )]
    Committed { id: SnapshotId, committed: Offset },
    /// The log has the records of the snapshot, in other batches than the leader.
    #[error(
        "snapshot {id} ends inside the batch at offset {batch} of this log; check that the leader belongs to this cluster"
    )]
    InsideBatch {
        /// The snapshot.
        id: SnapshotId,
        /// Base offset of the batch.
        batch: Offset,
    },
    /// The part comes from another leader. Snapshots with the same id have other bytes on each node.
    #[error(
        "snapshot {id} was begun from {expected}, and cannot continue from {given}; fetch it again from its start"
    )]
    OtherLeader {
        /// The snapshot.
        id: SnapshotId,
        /// The leader of the first part.
        expected: Leader,
        /// The leader given.
        given: Leader,
    },
    /// The part is not the next one of this snapshot. The transfer can continue.
    #[error(
        "byte {position} of snapshot {id} is next, but the part begins at byte {given_position} of snapshot {given}; fetch the next part"
    )]
    OtherPart {
        /// The snapshot.
        id: SnapshotId,
        /// The next position.
        position: u64,
        /// The snapshot that the part belongs to.
        given: SnapshotId,
        /// Where the part begins.
        given_position: u64,
    },
    /// The part has no bytes, or more than are missing, or the leader's file has another length now.
    #[error(
        "the part at byte {position} of snapshot {id} has {bytes} bytes of a file of {len}, which does not fit the parts before; fetch the snapshot again from its start"
    )]
    BadPart {
        /// The snapshot.
        id: SnapshotId,
        /// Where the part begins.
        position: u64,
        /// Number of its bytes.
        bytes: usize,
        /// Length of the file according to this part.
        len: u64,
    },
    /// Parts are missing.
    #[error("snapshot {id} is incomplete: {position} bytes were received{}", len.map_or(String::new(), |len| format!(", of {len}")))]
    Incomplete {
        /// The snapshot.
        id: SnapshotId,
        /// The next position.
        position: u64,
        /// Length of the file, if a part was received.
        len: Option<u64>,
    },
    /// The received file is damaged, or only a newer build can read it. It was removed.
    #[error(
        "snapshot {id} from {leader} cannot be used and was removed; fetch it again, or check the file of the leader"
    )]
    ReceivedDamaged {
        /// The snapshot.
        id: SnapshotId,
        /// Where it comes from.
        leader: Leader,
        /// What is wrong, and where.
        #[source]
        fault: SnapshotFault,
    },

    /// The disk returned an error. If a write has failed, only this snapshot is lost.
    #[error(transparent)]
    Io(#[from] IoError),
    /// The log is fenced, now or since an earlier call. The next open finds out whether a new snapshot exists.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
}

impl SnapshotError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use SnapshotError as E;
        match self {
            E::Unknown { .. }
            | E::PositionOutOfRange { .. }
            | E::WrongEpoch { .. }
            | E::NotBatchAligned { .. }
            | E::Voters { .. }
            | E::UnfinishedTransaction { .. }
            | E::NoMetadataVersion { .. }
            | E::NoClusterId { .. }
            | E::Records(_)
            | E::InvalidId { .. }
            | E::OtherPart { .. }
            | E::BadPart { .. }
            | E::Interrupted { .. }
            | E::Incomplete { .. } => ErrorKind::Invalid,
            E::AlreadyKnown { .. }
            | E::Outdated { .. }
            | E::BelowLogStart { .. }
            | E::AboveHighWatermark { .. }
            | E::InsideTransaction { .. }
            | E::Conflict { .. }
            | E::IsLeader { .. }
            | E::NotFollowing { .. }
            | E::Diverged { .. }
            | E::Committed { .. }
            | E::InsideBatch { .. }
            | E::OtherLeader { .. } => ErrorKind::Refused,
            E::Invalid { fault, .. } | E::ReceivedDamaged { fault, .. } => fault.kind(),
            E::Read { cause, .. } => cause.kind(),
            E::Refused(refusal) => refusal.kind(),
            E::NoSpace { .. } => ErrorKind::Retry,
            E::Damaged { .. } => ErrorKind::Corrupt,
            E::Io(cause) => io_kind(cause),
            E::Fenced(_) | E::Closed | E::ClosedDuringRead => ErrorKind::Fenced,
        }
    }

    /// For a read whose log has ended.
    pub(crate) fn of_read(closed: QueueClosed) -> SnapshotError {
        closed.fenced_or(SnapshotError::ClosedDuringRead)
    }
}

impl From<QueueClosed> for SnapshotError {
    fn from(closed: QueueClosed) -> SnapshotError {
        closed.fenced_or(SnapshotError::Closed)
    }
}
