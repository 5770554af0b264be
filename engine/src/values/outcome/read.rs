//! The answer to a read.

use crate::values::error::{ErrorKind, Fenced, QueueClosed, io_kind};
use crate::values::ids::{Epoch, Offset};
use bytes::Bytes;
use kraftlog_codecs::batch::{Batches, Record};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::secrets::Length;
use kraftlog_io::IoError;
use std::fmt;
use std::path::PathBuf;

/// The batches that a read found.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fetched {
    /// Base offset of the first batch, which is at or below the offset asked for. The offset asked for if
    /// there is nothing to read yet.
    pub start: Offset,
    /// The offset to continue with.
    pub next: Offset,
    /// Complete batches with correct CRCs, one after the other. Empty if there is nothing to read yet.
    ///
    /// A small batch from the log's memory shares a buffer of up to 64 KiB with others, and keeps all of it. Copy what you keep for long.
    pub bytes: Bytes,
}

impl fmt::Debug for Fetched {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetched")
            .field("start", &self.start)
            .field("next", &self.next)
            .field("bytes", &Length::of(&self.bytes))
            .finish()
    }
}

impl Fetched {
    /// The records of all batches from [`start`](Fetched::start) on, without the control records of the quorum. Iteration
    /// allocates nothing. A batch or a record that is not as KRaft writes it is an error.
    ///
    /// ```
    /// # async fn print(log: &kraftlog::MetadataLog) -> Result<(), Box<dyn std::error::Error>> {
    /// use kraftlog::{bare_log::Isolation, codecs::metadata::MetadataRecord};
    ///
    /// for record in log.read(log.start_offset(), Isolation::Committed, 1 << 20).await?.records() {
    ///     println!("{:?}", MetadataRecord::decode(record?.payload())?.record);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn records(&self) -> impl Iterator<Item = Result<Record<'_>, DecodeError>> {
        let batches = Batches::new(&self.bytes).map(|(_, batch)| batch);
        batches.filter(|batch| !batch.is_ok_and(|batch| batch.header().is_control())).flat_map(|batch| {
            let records = batch.and_then(|batch| batch.records());
            let error = records.as_ref().err().copied();
            records.into_iter().flatten().chain(error.map(Err))
        })
    }

    /// There is nothing to read at `offset` yet.
    pub(crate) fn nothing(offset: Offset) -> Fetched {
        Fetched { start: offset, next: offset, bytes: Bytes::new() }
    }
}

/// Why nothing could be read.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// The log does not have this offset.
    #[error("offset {offset} is not in the log, which starts at {start} and ends at {end}")]
    OutOfRange {
        /// The offset asked for.
        offset: Offset,
        /// Where the log starts.
        start: Offset,
        /// Where it ends.
        end: Offset,
    },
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
    /// The log is closed.
    #[error("the log is closed")]
    Closed,
    /// A lane of the log has panicked. After any other fence, the log can still be read.
    #[error(transparent)]
    Fenced(#[from] Fenced),
}

impl ReadError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            ReadError::OutOfRange { .. } => ErrorKind::Invalid,
            ReadError::CorruptBatch { .. } | ReadError::WrongEpoch { .. } => ErrorKind::Corrupt,
            ReadError::Io(cause) => io_kind(cause),
            ReadError::Closed | ReadError::Fenced(_) => ErrorKind::Fenced,
        }
    }

    /// True if the bytes on disk are damaged.
    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, ReadError::CorruptBatch { .. } | ReadError::WrongEpoch { .. })
    }

    /// True if another try is not likely to help, as after damage or `EIO`.
    pub(crate) fn is_unreadable(&self) -> bool {
        self.is_damage() || matches!(self, ReadError::Io(cause) if io_kind(cause) != ErrorKind::Retry)
    }
}

impl From<QueueClosed> for ReadError {
    fn from(closed: QueueClosed) -> ReadError {
        closed.fenced_or(ReadError::Closed)
    }
}

/// What a reader asks for. `from < limit`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wanted {
    pub(crate) from: Offset,
    pub(crate) limit: Offset,
    pub(crate) bytes_max: usize,
    /// [`Ends::generation`](crate::Ends::generation) when `limit` was read.
    pub(crate) generation: u64,
}

impl Wanted {
    /// A caller reads fewer bytes from the page cache itself. More would hold up its executor, and gain from a lane that reads ahead.
    pub(crate) const LARGE_BYTES: usize = 128 << 10;

    pub(crate) fn is_small(&self) -> bool {
        self.bytes_max < Wanted::LARGE_BYTES
    }
}

/// How far a read may go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Isolation {
    /// To the high watermark.
    Committed,
    /// To the log end, including bytes that are not durable yet: for replication.
    Uncommitted,
}
