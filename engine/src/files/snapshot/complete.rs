//! The rules for a complete snapshot file, without I/O.
//!
//! [`FileCheck`] has the rules: the header batch first, the footer batch last, nothing after it, every CRC
//! right, and a kraft.version that this build supports. `in_order` uses it directly. [`BatchScan`] splits a file into checked
//! batches, for readers that keep each batch in memory. [`Verifier`] accepts pieces of any size and keeps only the header
//! batch. Because all of them use `FileCheck`, all readers and the writer give the same answer for a file.
//!
//! Not checked: the offsets and epochs of the batches, which Kafka ignores too, and the records of data
//! batches, which the reader of a batch checks.

use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::{Quorums, SnapshotHead};
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batch, BatchHeader, CRC_FROM, HEADER_BYTES};
use kraftlog_codecs::crc;
use kraftlog_codecs::cursor::Reader;
use kraftlog_codecs::error::DecodeError;

/// Bytes at the start of a batch that always contain the type of its first control record: the batch header, three varints of
/// at most 5 bytes (length, offset delta, key length), one of at most 10 (timestamp delta), the attributes, and the key.
pub(crate) const FRONT_BYTES: usize = HEADER_BYTES + 3 * 5 + 10 + 1 + 4;

const _: () = assert!(CRC_FROM < HEADER_BYTES);

const SNAPSHOT_HEADER: i16 = 3;
const SNAPSHOT_FOOTER: i16 = 4;

/// The contents of a complete snapshot file, in numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct SnapshotSummary {
    /// Length of the file.
    pub bytes: u64,
    /// Batches, including header and footer.
    pub batches: u64,
    /// Records according to the batch headers, including control records.
    pub records: u64,
}

/// Follows the batches of one snapshot file of known length.
#[derive(Debug, Clone)]
pub(crate) struct FileCheck {
    len: u64,
    position: u64,
    /// Set after the header batch.
    head: Option<SnapshotHead>,
    /// The last batch was the footer.
    has_footer: bool,
    summary: SnapshotSummary,
    quorums: Quorums,
}

impl FileCheck {
    pub(crate) fn new(len: u64) -> FileCheck {
        FileCheck {
            len,
            position: 0,
            head: None,
            has_footer: false,
            summary: SnapshotSummary::default(),
            quorums: Quorums::Known,
        }
    }

    /// Where the next batch starts.
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    /// Bytes of the file from the next batch on.
    pub(crate) fn left(&self) -> u64 {
        self.len - self.position
    }

    /// For the end of the file: fewer bytes than a batch header are left. `Ok` only if the file is complete.
    pub(crate) fn end(&self) -> Result<SnapshotSummary, SnapshotFault> {
        let (position, left) = (self.position, self.left());
        if self.head.is_none() {
            return Err(SnapshotFault::NoHeader { len: self.len });
        }
        match (self.has_footer, left) {
            (true, 0) => Ok(SnapshotSummary { bytes: self.len, ..self.summary }),
            (true, bytes) => Err(SnapshotFault::BytesAfterFooter { position, bytes }),
            (false, 0) => Err(SnapshotFault::NoFooter { len: self.len }),
            (false, _) => Err(SnapshotFault::Truncated { position, size: HEADER_BYTES as u64, left }),
        }
    }

    /// Reads the header of the batch at [`position`](Self::position). `front` has at least [`HEADER_BYTES`],
    /// and [`FRONT_BYTES`] if the file contains them.
    pub(crate) fn header(&self, front: &[u8]) -> Result<BatchHeader, SnapshotFault> {
        if self.has_footer {
            let (position, bytes) = (self.position, self.left());
            return Err(SnapshotFault::BytesAfterFooter { position, bytes });
        }
        let is_first = self.head.is_none();
        let header = match BatchHeader::parse(front) {
            Ok(header) => header,
            Err(_) if is_first => return Err(SnapshotFault::NoHeader { len: self.len }),
            Err(cause) => return Err(SnapshotFault::BadBatch { position: self.position, cause }),
        };
        if is_first && first_control_type(&header, front) != Some(SNAPSHOT_HEADER) {
            return Err(SnapshotFault::NoHeader { len: self.len });
        }
        let size = header.size() as u64;
        if size > self.left() {
            return Err(SnapshotFault::Truncated { position: self.position, size, left: self.left() });
        }
        // Each reader keeps the header batch in memory before it knows its CRC.
        if is_first && size > BATCH_BYTES_MAX as u64 {
            return Err(SnapshotFault::BatchTooLarge { position: self.position, size });
        }
        Ok(header)
    }

    /// Accepts a batch that is complete and has the CRC `found`. `bytes` starts with the complete batch if it
    /// is the first one; otherwise [`FRONT_BYTES`] are enough.
    pub(crate) fn batch(
        &mut self,
        header: &BatchHeader,
        bytes: &[u8],
        found: u32,
    ) -> Result<(), SnapshotFault> {
        let position = self.position;
        check_crc(header, position, found)?;
        if self.head.is_none() {
            let batch = bytes.get(..header.size()).unwrap_or(bytes);
            let batch = Batch::parse(batch).map_err(|cause| SnapshotFault::BadBatch { position, cause })?;
            self.head = Some(SnapshotHead::read(&batch, self.len, self.quorums)?);
        }
        self.pass(header, bytes);
        Ok(())
    }

    /// The contents of the header batch, if that was accepted.
    pub(crate) fn into_head(self) -> Option<SnapshotHead> {
        self.head
    }

    /// True before the first batch, which has to be read completely.
    pub(crate) fn is_at_start(&self) -> bool {
        self.head.is_none()
    }

    /// Moves to the next batch. The caller checks the CRC of this one, before or after.
    pub(crate) fn pass(&mut self, header: &BatchHeader, front: &[u8]) {
        self.has_footer =
            header.records_count == 1 && first_control_type(header, front) == Some(SNAPSHOT_FOOTER);
        self.position += header.size() as u64;
        self.summary.batches += 1;
        self.summary.records += u64::try_from(header.records_count).unwrap_or(0);
    }
}

/// Compares the CRC of the batch at `position` with the one in its header.
pub(crate) fn check_crc(header: &BatchHeader, position: u64, found: u32) -> Result<(), SnapshotFault> {
    if found != header.crc {
        return Err(SnapshotFault::BadCrc { position, expected: header.crc, found });
    }
    Ok(())
}

/// Type of the first record of a control batch; `None` for data batches and invalid records.
fn first_control_type(header: &BatchHeader, front: &[u8]) -> Option<i16> {
    fn read(record: &[u8]) -> Result<i16, DecodeError> {
        let mut reader = Reader::new(record);
        reader.varint()?;
        reader.i8()?;
        reader.varlong()?;
        reader.varint()?;
        if reader.varint()? < 4 {
            return Err(DecodeError::BadKey);
        }
        reader.i16()?;
        reader.i16()
    }
    if !header.is_control() {
        return None;
    }
    let end = front.len().min(header.size());
    read(front.get(HEADER_BYTES..end)?).ok()
}

/// The result of [`BatchScan::step`].
#[derive(Debug)]
pub(crate) enum Step {
    /// The batch needs more bytes, and the file has them.
    More,
    /// The bytes start with this checked batch.
    Batch(BatchHeader),
    /// The file has ended and is complete.
    End(SnapshotSummary),
}

/// Splits a snapshot file into batches. It computes the CRC of each piece soon after the piece was read,
/// while the CPU cache still has it.
#[derive(Debug, Clone)]
pub(crate) struct BatchScan {
    check: FileCheck,
    open: Option<Open>,
}

/// A batch that is not complete yet.
#[derive(Debug, Clone)]
struct Open {
    header: BatchHeader,
    crc: u32,
    /// Bytes that `crc` covers, and those before them.
    summed: usize,
}

impl BatchScan {
    pub(crate) fn new(len: u64) -> BatchScan {
        BatchScan { check: FileCheck::new(len), open: None }
    }

    /// For a reader that does not continue the quorum of the snapshot.
    pub(crate) fn of_any_quorum(len: u64) -> BatchScan {
        BatchScan { check: FileCheck { quorums: Quorums::Any, ..FileCheck::new(len) }, open: None }
    }

    /// Checks `bytes`, which are all bytes read from the next batch on. After `Batch`, the caller takes
    /// `header.size()` of them away and calls again with the rest.
    ///
    /// # Errors
    /// [`SnapshotFault`]; do not call again after it.
    pub(crate) fn step(&mut self, bytes: &[u8]) -> Result<Step, SnapshotFault> {
        let left = self.check.left();
        if left < HEADER_BYTES as u64 {
            return self.check.end().map(Step::End);
        }
        let mut open = match self.open.take() {
            Some(open) => open,
            None => {
                if bytes.len() < FRONT_BYTES && (bytes.len() as u64) < left {
                    return Ok(Step::More);
                }
                Open { header: self.check.header(bytes)?, crc: 0, summed: CRC_FROM }
            }
        };
        let have = bytes.len().min(open.header.size());
        if have > open.summed {
            open.crc = crc::extend(open.crc, &bytes[open.summed..have]);
            open.summed = have;
        }
        if open.summed < open.header.size() {
            self.open = Some(open);
            return Ok(Step::More);
        }
        self.check.batch(&open.header, bytes, open.crc)?;
        Ok(Step::Batch(open.header))
    }

    /// Where the next batch starts in the file.
    pub(crate) fn position(&self) -> u64 {
        self.check.position()
    }

    /// The contents of the header batch, after the first `Batch`.
    pub(crate) fn head(&self) -> Option<&SnapshotHead> {
        self.check.head.as_ref()
    }

    /// The header of the batch that is not complete yet.
    pub(crate) fn unfinished_header(&self) -> Option<BatchHeader> {
        self.open.as_ref().map(|open| open.header)
    }

    /// Bytes that the current batch needs in addition to `have`, at least 1.
    pub(crate) fn missing(&self, have: usize) -> usize {
        let want = self.open.as_ref().map_or(FRONT_BYTES, |open| open.header.size());
        want.saturating_sub(have).max(1)
    }
}

/// Checks a snapshot file from pieces of any size.
#[derive(Debug, Clone)]
pub(crate) struct Verifier {
    check: FileCheck,
    /// The start of the current batch; the complete batch if it is the first one.
    front: Vec<u8>,
    body: Option<Body>,
}

/// A batch whose start was checked.
#[derive(Debug, Clone)]
struct Body {
    header: BatchHeader,
    crc: u32,
    left: usize,
}

impl Verifier {
    pub(crate) fn new(len: u64) -> Verifier {
        Verifier { check: FileCheck::new(len), front: Vec::with_capacity(FRONT_BYTES), body: None }
    }

    /// Checks the next bytes of the file.
    ///
    /// # Errors
    /// [`SnapshotFault`]; do not call again after it.
    pub(crate) fn feed(&mut self, mut bytes: &[u8]) -> Result<(), SnapshotFault> {
        while !bytes.is_empty() {
            let Some(body) = &mut self.body else {
                bytes = self.feed_front(bytes)?;
                continue;
            };
            let (now, rest) = bytes.split_at(body.left.min(bytes.len()));
            body.crc = crc::extend(body.crc, now);
            body.left -= now.len();
            if self.check.head.is_none() {
                self.front.extend_from_slice(now);
            }
            bytes = rest;
            self.finish_batch()?;
        }
        Ok(())
    }

    /// The result, after all bytes of the file.
    ///
    /// # Errors
    /// [`SnapshotFault`].
    pub(crate) fn finish(&self) -> Result<SnapshotSummary, SnapshotFault> {
        self.check.end()
    }

    fn feed_front<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], SnapshotFault> {
        let left = usize::try_from(self.check.left()).unwrap_or(usize::MAX);
        let bytes = self.gather(bytes, HEADER_BYTES.min(left));
        if self.front.len() < HEADER_BYTES {
            // Either more bytes follow, or the file ends here, and `end` returns the error.
            return if self.front.len() < left { Ok(bytes) } else { self.check.end().map(|_| bytes) };
        }
        let size = BatchHeader::parse(&self.front).map_or(0, |header| header.size());
        let want = FRONT_BYTES.min(size).min(left);
        let bytes = self.gather(bytes, want);
        if self.front.len() < want {
            return Ok(bytes);
        }
        let header = self.check.header(&self.front)?;
        let crc = crc::crc32c(&self.front[CRC_FROM..]);
        let left = header.size() - self.front.len();
        self.body = Some(Body { header, crc, left });
        self.finish_batch()?;
        Ok(bytes)
    }

    /// Moves bytes to `front` until it has `want` of them. Returns the others.
    fn gather<'a>(&mut self, bytes: &'a [u8], want: usize) -> &'a [u8] {
        let (now, rest) = bytes.split_at(want.saturating_sub(self.front.len()).min(bytes.len()));
        self.front.extend_from_slice(now);
        rest
    }

    fn finish_batch(&mut self) -> Result<(), SnapshotFault> {
        if let Some(Body { header, crc, left: 0 }) = &self.body {
            self.check.batch(header, &self.front, *crc)?;
            self.body = None;
            self.front.clear();
        }
        Ok(())
    }
}
