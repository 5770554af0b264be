//! Why a call of an open log has failed, other than an append, an election, or a snapshot.

use crate::values::conflict::ReplayConflict;
use crate::values::engine_error::EngineError;
use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::control::ControlFault;
use crate::values::position::EpochEnd;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::error::DecodeError;
use kraftlog_io::{IoError, Op};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// A snapshot stays for this time after a follower has fetched a part of it.
pub(crate) const FETCHED_WITHIN: Duration = Duration::from_secs(60);

/// Why a log could not be read, truncated, cleaned, or closed, or why a wait has ended. A refused truncation or answer of a leader
/// changes nothing.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum LogError {
    // Reads and replays.
    /// The log does not have this offset.
    #[error("offset {offset} is not in the log, which starts at {start} and ends at {end}")]
    OutOfRange { offset: Offset, start: Offset, end: Offset },
    /// The bytes on disk changed: there is no valid batch any more.
    #[error(
        "{} is damaged at byte {position}, where offset {offset} is expected; keep the file and examine it with `kraftlog dump`",
        path.display()
    )]
    CorruptBatch {
        /// The segment.
        path: PathBuf,
        /// Position in the segment.
        position: u64,
        /// The offset expected there.
        offset: Offset,
        /// What is wrong.
        #[source]
        cause: DecodeError,
    },
    /// The leader epoch of a batch changed on disk. No CRC covers this field; the history of epochs has the
    /// correct value.
    #[error(
        "{} is damaged at byte {position}: the batch at offset {offset} has leader epoch {found}, but epoch {expected} was written; keep the file and examine it with `kraftlog dump`",
        path.display()
    )]
    WrongEpoch {
        /// The segment.
        path: PathBuf,
        /// Position in the segment.
        position: u64,
        /// Base offset of the batch.
        offset: Offset,
        /// The epoch on disk.
        found: Epoch,
        /// The epoch that was appended.
        expected: Epoch,
    },
    /// The disk failed.
    #[error(transparent)]
    Io(#[from] IoError),
    /// A snapshot is damaged or does not exist any more, and the log does not contain everything after an
    /// older one.
    ///
    /// A follower can fetch one again while the log is open: ask the leader with the position of an empty log (epoch 0,
    /// offset 0), pass this position and the answer to [`apply_fetch`](crate::MetadataLog::apply_fetch), and begin a new replay after
    /// the transfer.
    #[error("no snapshot can be used to rebuild the state; restore one, or fetch everything again")]
    NoUsableSnapshot(#[source] SnapshotRefusal),
    /// A batch of the log is not one that KRaft writes.
    #[error("cannot decode the batch at offset {offset} of the log")]
    BadBatch {
        offset: Offset,
        #[source]
        cause: DecodeError,
    },
    /// A snapshot could not be read or stored. The next step of a replay starts again with the newest snapshot.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The voters at an offset are not known.
    #[error(transparent)]
    Control(#[from] ControlFault),

    // Answers of a leader, and truncations.
    /// The records were not appended.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// Records below this offset are committed, or a snapshot contains them. If the leader does not have them, it is not a
    /// legitimate leader, or this log belongs to another cluster.
    #[error("truncation to offset {given}, but everything below {committed} is committed")]
    Committed {
        /// The offset given, or the one at which the logs diverge.
        given: Offset,
        /// The lowest offset at which the log may end.
        committed: Offset,
    },
    /// A leader never truncates its log. Follow the new leader, or resign, before.
    #[error("this log leads epoch {epoch} and cannot be truncated")]
    IsLeader { epoch: Epoch },
    /// The leader has answered a request for another log end, or this node follows another leader now. Fetch again.
    #[error(
        "the answer is for a log that ends at offset {} in epoch {}; it ends at {} in epoch {} now, or the leader has changed",
        asked.end_offset, asked.epoch, now.end_offset, now.epoch
    )]
    Late {
        /// Last epoch and end of the log at the time of the request.
        asked: EpochEnd,
        /// Last epoch and end of the log now.
        now: EpochEnd,
    },
    /// The batch at which the log would end cannot be read.
    #[error("the last batch that would stay cannot be read")]
    Damaged(#[source] Box<LogError>),
    /// The newest snapshot cannot replace the log.
    #[error("the newest snapshot cannot replace the log; nothing was truncated")]
    SnapshotDoesNotFit(#[source] SnapshotError),
    /// The newest snapshot cannot be read.
    #[error("the newest snapshot cannot be read; nothing was truncated")]
    DamagedSnapshot(#[source] SnapshotError),
    /// The state file could not be replaced, or a segment could not be read.
    #[error("nothing was truncated")]
    NotTruncated(#[source] IoError),

    // The removal of old records.
    /// The log does not have this snapshot.
    #[error("there is no snapshot {id}")]
    UnknownSnapshot { id: SnapshotId },
    /// The snapshot ends above what is committed and durable.
    #[error("snapshot {id} ends above offset {committed}, up to which the log is committed and durable")]
    NotCommitted { id: SnapshotId, committed: Offset },
    /// The snapshot has another history than the log.
    #[error("snapshot {id} does not belong to this log, which has epoch {epoch} before the same offset")]
    ForeignSnapshot {
        /// The snapshot.
        id: SnapshotId,
        /// Epoch of the record before its end.
        epoch: Epoch,
    },
    /// A follower fetches an older snapshot, and would have to begin again.
    #[error("a follower has fetched a part of snapshot {id} in the last {} seconds; try again later", FETCHED_WITHIN.as_secs())]
    Fetched {
        /// The older snapshot.
        id: SnapshotId,
    },
    /// The snapshot is damaged or cannot be read, so the records are still needed.
    #[error("the snapshot cannot replace the records before it")]
    UnusableSnapshot(#[source] SnapshotError),
    /// The state of the program may be wrong, so the records are still needed.
    #[error("no records are removed")]
    Conflict(#[source] ReplayConflict),
    /// The cleaning could not begin, or a file could not be removed. The log does not contain such a file any more, and the next
    /// cleaning tries again.
    #[error("{}", not_cleaned(.0))]
    NotCleaned(#[source] IoError),

    // The end of the log.
    /// An append failed before a flush or a close, and no caller had received that failure. Its records, and those that were queued
    /// behind it, are not in the log. The failure is reported once.
    #[error(
        "an earlier append failed, and its records are not in the log; append them again when the cause is removed"
    )]
    AppendLost(#[source] Arc<AppendError>),
    /// The unused end of the active segment could not be truncated. The log is closed anyway.
    #[error("the unused end of the active segment could not be truncated")]
    NotTrimmed(#[source] IoError),
    /// The log is fenced, now or since an earlier call. It can still be read, unless one of its threads has panicked.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed. `Append` can say so, too; [`kind`](Self::kind) covers both.
    #[error("the log is closed")]
    Closed,
}

impl LogError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        use LogError as E;
        match self {
            E::OutOfRange { .. } | E::Control(_) | E::UnknownSnapshot { .. } => ErrorKind::Invalid,
            E::CorruptBatch { .. }
            | E::WrongEpoch { .. }
            | E::NoUsableSnapshot(_)
            | E::BadBatch { .. }
            | E::Damaged(_) => ErrorKind::Corrupt,
            E::Committed { .. }
            | E::IsLeader { .. }
            | E::Late { .. }
            | E::ForeignSnapshot { .. }
            | E::Conflict(_) => ErrorKind::Refused,
            E::NotCommitted { .. } | E::Fetched { .. } => ErrorKind::Retry,
            E::Snapshot(cause)
            | E::SnapshotDoesNotFit(cause)
            | E::DamagedSnapshot(cause)
            | E::UnusableSnapshot(cause) => cause.kind(),
            E::Append(cause) => cause.kind(),
            E::AppendLost(cause) => cause.kind(),
            E::Io(cause) | E::NotTruncated(cause) | E::NotCleaned(cause) | E::NotTrimmed(cause) => {
                io_kind(cause)
            }
            E::Fenced(_) | E::Closed => ErrorKind::Fenced,
        }
    }

    /// For a read of the records at the end of this snapshot.
    pub(crate) fn before_snapshot(self, id: SnapshotId) -> SnapshotError {
        SnapshotError::Read { id, cause: Arc::new(EngineError::new(self.kind(), self)) }
    }

    /// True if the bytes on disk are damaged.
    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, LogError::CorruptBatch { .. } | LogError::WrongEpoch { .. })
    }

    /// True if another try is not likely to help, as after damage or `EIO`.
    pub(crate) fn is_unreadable(&self) -> bool {
        self.is_damage() || matches!(self, LogError::Io(cause) if io_kind(cause) != ErrorKind::Retry)
    }
}

impl From<QueueClosed> for LogError {
    fn from(closed: QueueClosed) -> LogError {
        closed.fenced_or(LogError::Closed)
    }
}

fn not_cleaned(cause: &IoError) -> &'static str {
    match cause.op {
        Op::Remove => "an old file could not be removed; the next cleaning tries again",
        Op::StartLane => {
            "no thread could start for the cleaning; raise the limit on threads, or try again later"
        }
        _ => "the cleaning could not use the files of the log; the next cleaning tries again",
    }
}
