//! The batches of a snapshot file, read and checked one after the other.
//!
//! The file is usually read in pieces of 256 KiB. The CRC of each piece is computed while the CPU cache has it.
//!
//! Several batches can be in memory: the one that is read, those that wait for the caller, and those that the caller keeps. The memory
//! of a large batch is used again after the caller has dropped it.

use crate::files::crc::crc_in_pieces;
use crate::files::snapshot::complete::{BatchScan, FRONT_BYTES, SnapshotSummary, Step, check_crc};
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::SnapshotHead;
use bytes::{Bytes, BytesMut};
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batch, BatchHeader, CRC_FROM, Records};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::examine;
use kraftlog_codecs::secrets::Length;
use kraftlog_io::buf::{ROOM_STEP_BYTES, for_read};
use kraftlog_io::{File, IoError};
use std::collections::VecDeque;
use std::fmt;

/// Size of a read.
pub(crate) const READ_BYTES: usize = 256 * 1024;

/// A smaller batch, such as one of `write_all`, takes one read. Linux then reads further ahead on the disk.
const WHOLE_READ_BYTES: usize = 2 << 20;

/// A checked batch of a snapshot, which owns its bytes. Clones share them.
#[derive(Clone)]
pub struct SnapshotBatch {
    header: BatchHeader,
    bytes: Bytes,
    position: u64,
}

impl fmt::Debug for SnapshotBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotBatch")
            .field("header", &self.header)
            .field("bytes", &Length::of(&self.bytes))
            .field("position", &self.position)
            .finish()
    }
}

impl SnapshotBatch {
    /// The header of the batch. Its offsets start at 0 in each file; they are not log offsets.
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// True for the header batch and the footer batch, which contain no metadata records.
    pub fn is_control(&self) -> bool {
        self.header.is_control()
    }

    /// The complete batch, including its header.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Where the batch starts in the file.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// The records, borrowed. Iteration allocates nothing.
    ///
    /// # Errors
    /// [`DecodeError`] if the batch is not one that KRaft writes. Each record may be an error too.
    pub fn records(&self) -> Result<Records<'_>, DecodeError> {
        self.view().records()
    }

    pub(crate) fn view(&self) -> Batch<'_> {
        Batch::with_header(self.header, &self.bytes)
    }
}

/// Batches that may wait for the consumer. A batch usually has up to 8 MiB, and with more of them the CPU cache would not keep one until
/// it is used.
pub(crate) const BATCHES_AHEAD: usize = 1;
/// Most large batches whose memory is remembered: those that wait for the consumer, and two more.
const LENT_MAX: usize = BATCHES_AHEAD + 2;

/// The result of [`Batches::next`].
pub(crate) enum Next {
    Batch(SnapshotBatch),
    /// The file has ended and is complete.
    End(SnapshotSummary),
}

/// Reads a snapshot file from its first batch.
pub(crate) struct Batches<'a> {
    file: &'a dyn File,
    len: u64,
    scan: BatchScan,
    /// What was read and not returned.
    buf: BytesMut,
    read: u64,
    /// The position of the last batch for which [`check_if_large`] was called.
    checked: Option<u64>,
    lent: VecDeque<Bytes>,
}

impl<'a> Batches<'a> {
    pub(crate) fn new(file: &'a dyn File, len: u64) -> Batches<'a> {
        let (scan, buf) = (BatchScan::new(len), BytesMut::new());
        Batches { file, len, scan, buf, read: 0, checked: None, lent: VecDeque::new() }
    }

    /// For a reader that judges the control records itself.
    pub(crate) fn of_any_quorum(file: &'a dyn File, len: u64) -> Batches<'a> {
        Batches { scan: BatchScan::of_any_quorum(len), ..Batches::new(file, len) }
    }

    pub(crate) fn head(&self) -> Option<&SnapshotHead> {
        self.scan.head()
    }

    /// The next batch with a correct CRC. Do not call it again after the end or a fault.
    pub(crate) async fn next(&mut self) -> Result<Result<Next, SnapshotFault>, IoError> {
        loop {
            let position = self.scan.position();
            match self.scan.step(&self.buf) {
                Ok(Step::End(summary)) => return Ok(Ok(Next::End(summary))),
                Ok(Step::Batch(header)) => {
                    let bytes = self.buf.split_to(header.size()).freeze();
                    self.lend(&bytes);
                    return Ok(Ok(Next::Batch(SnapshotBatch { header, bytes, position })));
                }
                Ok(Step::More) => {}
                Err(fault) => return Ok(Err(fault)),
            }
            if let Some(header) = self.scan.unfinished_header()
                && self.checked.replace(position) != Some(position)
                && let Err(fault) = check_if_large(self.file, position, &header).await?
            {
                return Ok(Err(fault));
            }

            let left = usize::try_from(self.len - self.read).unwrap_or(usize::MAX);
            let missing = self.scan.missing(self.buf.len());
            // What is read after the end of a large batch must be copied to the memory of the next one.
            let (piece, beyond) = match self.scan.unfinished_header().map(|header| header.size()) {
                Some(READ_BYTES..WHOLE_READ_BYTES) => (missing + FRONT_BYTES, FRONT_BYTES),
                Some(WHOLE_READ_BYTES..) => (READ_BYTES.min(missing + FRONT_BYTES), FRONT_BYTES),
                _ => (READ_BYTES, READ_BYTES.min(left)),
            };
            // Reserve space for the complete batch at once. The scan has compared its size with the length of the file.
            self.reserve(missing.min(left) + beyond);
            let had = self.buf.len();
            self.buf = self.file.read_at(self.read, piece.min(left), std::mem::take(&mut self.buf)).await?;
            let now = self.buf.len() - had;
            if now == 0 {
                let (size, left) = (self.len - position, self.read - position);
                return Ok(Err(SnapshotFault::Truncated { position, size, left }));
            }
            self.read += now as u64;
        }
    }

    /// Remembers the memory of a large batch.
    fn lend(&mut self, batch: &Bytes) {
        if batch.len() < READ_BYTES {
            return;
        }
        if self.lent.len() == LENT_MAX {
            self.lent.pop_front();
        }
        self.lent.push_back(batch.clone());
    }

    /// Makes room for `len` more bytes, if possible in the memory of a batch that the consumer has dropped. New memory costs
    /// almost as much time as the read itself, because the kernel fills it with zeros page by page.
    fn reserve(&mut self, len: usize) {
        if self.buf.capacity() - self.buf.len() >= len {
            return;
        }
        // These bytes, about one piece at most, share the memory of the last batch. Their copy frees it.
        let had = std::mem::take(&mut self.buf).to_vec();
        let dropped = self.lent.iter().position(Bytes::is_unique).and_then(|index| self.lent.remove(index));
        let old = dropped.and_then(|bytes| bytes.try_into_mut().ok()).unwrap_or_default();
        let room = (had.len() + len).next_multiple_of(ROOM_STEP_BYTES);
        self.buf = for_read(old, room, self.read - had.len() as u64);
        self.buf.extend_from_slice(&had);
    }
}

/// Compares the CRC of a batch that is larger than those of Kafka, before a reader takes memory for it. One wrong bit in a length can ask for 1 GiB.
pub(crate) async fn check_if_large(
    file: &dyn File,
    position: u64,
    header: &BatchHeader,
) -> Result<Result<(), SnapshotFault>, IoError> {
    if header.size() <= BATCH_BYTES_MAX {
        return Ok(Ok(()));
    }

    let sum = crc_in_pieces(file, position + CRC_FROM as u64..position + header.size() as u64).await?;
    Ok(check_crc(header, position, sum))
}

/// Checks a complete snapshot file of another node, and that this build can read every record.
pub(crate) async fn verify_records(
    file: &dyn File,
    len: u64,
) -> Result<Result<SnapshotSummary, SnapshotFault>, IoError> {
    let mut batches = Batches::new(file, len);
    loop {
        let checked = match batches.next().await? {
            Ok(Next::Batch(batch)) => check_records(&batch),
            Ok(Next::End(summary)) => return Ok(Ok(summary)),
            Err(fault) => Err(fault),
        };
        if let Err(fault) = checked {
            return Ok(Err(fault));
        }
    }
}

fn check_records(batch: &SnapshotBatch) -> Result<(), SnapshotFault> {
    let position = batch.position;
    let bad = |cause| SnapshotFault::BadBatch { position, cause };
    if batch.is_control() {
        return Ok(());
    }
    for (index, record) in batch.records().map_err(bad)?.enumerate() {
        let value = record.map_err(bad)?.value.unwrap_or_default();
        examine(value).map_err(|cause| SnapshotFault::BadRecord { position, index, cause })?;
    }
    Ok(())
}
