//! The answer to an append.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::control::ControlFault;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::NotKnown;
use kraftlog_io::IoError;
use std::sync::Arc;

/// The offsets of an append, and its epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Appended {
    /// Offset of the first record.
    pub first: Offset,
    /// Offset of the last record.
    pub last: Offset,
    /// Leader epoch of the last batch.
    pub epoch: Epoch,
}

impl Appended {
    /// The offset after the last record: once this is the high watermark, the append is committed.
    pub fn end(&self) -> Offset {
        self.last + 1
    }
}

/// Why an append failed. Unless [`kind`](AppendError::kind) is `Fenced`, nothing of it is in the log.
///
/// [`batch::AppendError`](kraftlog_codecs::batch::AppendError), in contrast, is about one record that a batch in memory does not take.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum AppendError {
    /// No records were given.
    #[error("the append has no records")]
    Empty,
    /// The bytes are not a complete batch that KRaft can read.
    #[error("the batch at byte {position} of the append is not valid")]
    BadBatch {
        /// Position in the bytes given.
        position: usize,
        /// What is wrong with it.
        #[source]
        cause: DecodeError,
    },
    /// A record is not a metadata record that this build can read. With it, the log could not be opened
    /// again. `LogConfig::check_records` switches this check off.
    #[error(
        "record {index} of the append is not an encoded metadata record that this build can read; encode it with `MetadataRecord::encode`, or switch off `LogConfig::check_records` for record types of your own; without Kafka, use a `Wal` or a `RaftStore`"
    )]
    BadRecord {
        /// Number of the record in its batch, from 0.
        index: usize,
        /// What is wrong with it.
        #[source]
        cause: NotKnown,
    },
    /// A control record that no open would accept.
    #[error("a control record of the append cannot be read by this build")]
    BadControl(#[from] ControlFault),
    /// The batch is larger than a leader may write.
    #[error(
        "the batch has {bytes} bytes and {}",
        if *records == 1 {
            format!("one record, the limit is {bytes_max} bytes; make the record smaller, or raise `LogConfig::batch_bytes_max`")
        } else {
            format!("{records} records, the limits are {bytes_max} bytes and, if the log builds the batch, {records_max} records; append fewer records at once")
        }
    )]
    BatchTooLarge {
        /// Its size.
        bytes: usize,
        /// The limit ([`LogConfig::batch_bytes_max`](crate::LogConfig::batch_bytes_max)).
        bytes_max: usize,
        /// Its number of records.
        records: i32,
        /// The limit ([`LogConfig::batch_records_max`](crate::LogConfig::batch_records_max)).
        records_max: i32,
    },
    /// The append is larger than a segment can be.
    #[error("the append has {bytes} bytes, a segment can have {segment_bytes_max}")]
    LargerThanSegment {
        /// Size of the append.
        bytes: usize,
        /// The limit ([`LogConfig::segment_bytes_max`](crate::LogConfig::segment_bytes_max)).
        segment_bytes_max: u64,
    },
    /// This log is not leader of the epoch.
    #[error("this log is not leader of epoch {given}; it {}", led.map_or("leads no epoch".to_string(), |epoch| format!("leads epoch {epoch}")))]
    WrongEpoch {
        /// The epoch of the call.
        given: Epoch,
        /// The epoch that this log leads.
        led: Option<Epoch>,
    },
    /// A leader cannot follow another leader in the same epoch.
    #[error(
        "this log leads epoch {epoch} and cannot append as follower; resign or follow a newer epoch first"
    )]
    IsLeader { epoch: Epoch },
    /// This node is in a newer epoch. Or `quorum-state` does not have the epoch yet, and after a restart, the node could vote in it.
    #[error(
        "the records come from the leader of epoch {epoch}, but this node has stored {}; {}",
        recorded.map_or("no epoch".to_owned(), |epoch| format!("epoch {epoch}")),
        if recorded > &Some(*epoch) { "ignore this late answer" } else { "call `follow` first" }
    )]
    NotFollowing {
        /// The epoch of the call.
        epoch: Epoch,
        /// The epoch in `quorum-state`, or a newer one that is being written there, or that the log has.
        recorded: Option<Epoch>,
    },
    /// The epoch is below that of the log's last batch.
    #[error("epoch {given} at offset {offset} is below {last}, the last epoch in the log")]
    EpochGoesDown {
        /// The epoch given.
        given: Epoch,
        /// The newest in the log.
        last: Epoch,
        /// Where the batch would have been.
        offset: Offset,
    },
    /// A batch with its own offsets starts after the log end.
    #[error(
        "the batch starts at offset {given}, but the log ends at {end}; append the missing offsets first"
    )]
    Gap {
        /// Base offset of the batch.
        given: Offset,
        /// Where the log ends, with all that is queued.
        end: Offset,
    },
    /// A batch with its own offsets starts before the log end.
    #[error("the batch starts at offset {given}, but the log already has all offsets below {end}")]
    Overlap {
        /// Base offset of the batch.
        given: Offset,
        /// Where the log ends, with all that is queued.
        end: Offset,
    },
    /// The records of the log do not end where [`append_records_after`](crate::MetadataLog::append_records_after) expects it.
    #[error(
        "the records must follow those below offset {given}, but the log ends at {end}; compute them again from the state at that end"
    )]
    OtherEnd {
        /// The end that the caller expects.
        given: Offset,
        /// Where the log ends, with all that is queued.
        end: Offset,
    },
    /// The end that [`append_records_after`](crate::MetadataLog::append_records_after) expects was also that of a failed append, whose
    /// caller may not know of the failure.
    #[error(
        "an append that ended at offset {end} has failed, and other records end there now; wait for the ticket of that append, or resign if it was dropped"
    )]
    #[non_exhaustive]
    AmbiguousEnd {
        /// The end that the caller expects.
        end: Offset,
    },
    /// Offsets would pass 2^63.
    #[error("the log has no offsets left after {end}")]
    OffsetsUsedUp { end: Offset },
    /// Too many bytes are queued.
    #[error(
        "{waiting} bytes wait for the disk, the limit is {limit}; wait with `append_records_when_possible`, or with `room` of a `Leadership`, or try again later"
    )]
    QueueFull {
        /// Bytes that are queued.
        waiting: usize,
        /// The limit ([`LogConfig::queue_bytes_max`](crate::LogConfig::queue_bytes_max)).
        limit: usize,
    },
    /// The disk is full, or the segment has reached the limit of `ulimit -f`. The log is as it was before this append; free space and append again.
    #[error("no space for {bytes} bytes{}", if cause.cause.kind() == std::io::ErrorKind::FileTooLarge { " below the limit for the size of files" } else { "" })]
    NoSpace {
        /// Bytes of the group that did not fit.
        bytes: usize,
        /// The failed operation, with its path.
        #[source]
        cause: IoError,
    },
    /// A write failed before anything was synced. The log is as it was before this append.
    #[error("a write failed before anything was synced")]
    Io(#[source] IoError),
    /// An earlier append has failed, with all that were queued after it. The records of this one may need theirs, so it is not in the
    /// log either. Calls that begin after this error are accepted again: append the missing records first, or resign.
    #[error(
        "an earlier append failed, and this one may need its records; append the failed records and these again"
    )]
    EarlierFailed(#[source] Arc<AppendError>),
    /// The log is being truncated, or replaced by a snapshot. Its end changes, so read it again before the next append.
    #[error("the log is being truncated or replaced by a snapshot; append at its new end")]
    Truncated,
    /// The log is fenced, now or since an earlier call.
    #[error(transparent)]
    Fenced(#[from] Fenced),
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
}

impl AppendError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            AppendError::Truncated | AppendError::QueueFull { .. } | AppendError::NoSpace { .. } => {
                ErrorKind::Retry
            }
            AppendError::Io(cause) => io_kind(cause),
            AppendError::EarlierFailed(cause) => cause.kind(),
            AppendError::BadBatch { .. } => ErrorKind::Corrupt,
            AppendError::Fenced(_) | AppendError::Closed => ErrorKind::Fenced,
            AppendError::WrongEpoch { .. }
            | AppendError::IsLeader { .. }
            | AppendError::NotFollowing { .. }
            | AppendError::OtherEnd { .. }
            | AppendError::AmbiguousEnd { .. }
            | AppendError::EpochGoesDown { .. } => ErrorKind::Refused,
            AppendError::Empty
            | AppendError::BadRecord { .. }
            | AppendError::BadControl(_)
            | AppendError::BatchTooLarge { .. }
            | AppendError::LargerThanSegment { .. }
            | AppendError::Gap { .. }
            | AppendError::Overlap { .. }
            | AppendError::OffsetsUsedUp { .. } => ErrorKind::Invalid,
        }
    }
}

impl From<QueueClosed> for AppendError {
    fn from(closed: QueueClosed) -> AppendError {
        closed.fenced_or(AppendError::Closed)
    }
}
