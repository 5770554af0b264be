//! Reads the batches of one file in order, with constant memory.
//!
//! Invariants: the buffer holds at most one search window or one batch, whichever is larger, and memory
//! for a batch is allocated only if the file has that many bytes. Every step moves forward or ends.
//!
//! Reading continues after damage. A batch with a wrong checksum is returned as `Corrupt`, and the next
//! step starts after its length; if a valid batch begins inside it, the length is wrong and the next step
//! starts there. Bytes that are not a batch are skipped until the next batch with a correct checksum. If
//! there is none, they are the invalid bytes at the end of the file.

use kraftlog_codecs::batch::{Batch, BatchHeader, Found, HEADER_BYTES, find_valid_batch};
use kraftlog_codecs::error::DecodeError;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

/// Number of bytes in one read.
const READ_BYTES: usize = 256 << 10;
/// Size of the search window after damage. It can contain two batches of Kafka's largest size.
const WINDOW_BYTES: usize = 20 << 20;
/// Number of bytes that two consecutive windows share.
const OVERLAP_BYTES: usize = 10 << 20;

/// The result of one step.
pub(crate) enum Step<'s> {
    /// A batch with a correct checksum, and its position.
    Batch(u64, Batch<'s>),
    /// A batch with a wrong checksum: its position, its header, and the computed checksum.
    Corrupt(u64, BatchHeader, u32),
    /// Bytes that are not a batch, followed by a valid batch.
    Damage {
        /// Position of the first byte.
        position: u64,
        /// Number of bytes.
        bytes: u64,
        /// Why they are not a batch.
        error: DecodeError,
    },
    /// The end of the file.
    End {
        /// End of the last valid batch.
        valid_bytes: u64,
        /// Number of bytes after it.
        trailing_bytes: u64,
        /// True if all of them are zero, as in preallocated space.
        zero: bool,
    },
}

/// Reads the batches of a file.
pub(crate) struct Source {
    file: io::Take<File>,
    size: u64,
    buf: Vec<u8>,
    /// First byte of `buf` that is not processed yet.
    start: usize,
    /// Position in the file of `buf[start]`.
    position: u64,
    /// End of the last batch.
    valid_bytes: u64,
    last_offset: i64,
}

impl Source {
    /// Starts to read. Bytes that a running node appends later are not read.
    pub(crate) fn open(file: File) -> io::Result<Source> {
        let size = file.metadata()?.len();
        Ok(Source {
            file: file.take(size),
            size,
            buf: Vec::new(),
            start: 0,
            position: 0,
            valid_bytes: 0,
            last_offset: -1,
        })
    }

    /// Size of the file when it was opened.
    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    /// Before the first step: ignores the bytes from this position. Returns true if there are any.
    pub(crate) fn end_at(&mut self, position: u64) -> bool {
        let is_cut = position < self.size;
        self.size = self.size.min(position);
        self.file.set_limit(self.size);
        is_cut
    }

    /// Returns to the position of the last step, which found damage, and reads the file again from there.
    pub(crate) fn read_again(&mut self, position: u64) -> io::Result<()> {
        self.file.get_mut().seek(SeekFrom::Start(position))?;
        self.file.set_limit(self.size - position);
        self.buf.clear();
        self.start = 0;
        self.position = position;
        Ok(())
    }

    /// Position of the next step.
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    /// Returns the next batch, or the damage at its place.
    pub(crate) fn step(&mut self) -> io::Result<Step<'_>> {
        let position = self.position;
        self.fill(HEADER_BYTES)?;
        if self.available().is_empty() {
            return Ok(Step::End { valid_bytes: self.valid_bytes, trailing_bytes: 0, zero: false });
        }

        let header = match BatchHeader::parse(self.available()) {
            Ok(header) if header.size() as u64 <= self.size - position => header,
            Ok(_) => return self.skip(DecodeError::Truncated),
            Err(error) => return self.skip(error),
        };

        let size = header.size();
        self.fill(size)?;
        let Ok(batch) = Batch::parse(self.available()) else {
            // The file has become shorter since it was opened.
            return self.skip(DecodeError::Truncated);
        };

        let computed = batch.computed_crc();
        if computed != header.crc {
            let by = self.bytes_to_skip(size)?;
            self.advance(by);
            return Ok(Step::Corrupt(position, header, computed));
        }

        self.last_offset = header.last_offset();
        let from = self.start;
        self.advance(size);
        self.valid_bytes = self.position;

        let bytes = self.buf.get(from..from + size).unwrap_or_default();
        match Batch::parse(bytes) {
            Ok(batch) => Ok(Step::Batch(position, batch)),
            Err(error) => unreachable!("the second parse of a batch failed: {error}"),
        }
    }

    /// Number of bytes to skip for a batch of `size` bytes with a wrong checksum: its size, or the distance
    /// to a valid batch inside it, because the length itself may be damaged.
    fn bytes_to_skip(&mut self, size: usize) -> io::Result<usize> {
        self.fill(size + HEADER_BYTES)?;
        let next = self.available().get(size..).unwrap_or_default();
        let mut reach = size;
        if !next.is_empty() && BatchHeader::parse(next).is_err() {
            // No batch follows, so the length is wrong. The next batch may end after this one.
            self.fill(size + OVERLAP_BYTES)?;
            reach = self.available().len().min(size + OVERLAP_BYTES);
        }
        let bytes = self.available().get(..reach).unwrap_or_default();
        Ok(next_valid(bytes, 1, self.last_offset + 1).map_or(size, |inner| inner.min(size)))
    }

    /// Skips bytes that are not a batch, up to the next batch with a correct checksum or to the end.
    fn skip(&mut self, error: DecodeError) -> io::Result<Step<'_>> {
        let position = self.position;
        let mut zero = true;
        let mut from = 1;

        loop {
            self.fill(WINDOW_BYTES)?;
            let window = self.available();
            zero &= window.iter().all(|&byte| byte == 0);
            if !zero && let Some(at) = next_valid(window, from, self.last_offset + 1) {
                self.advance(at);
                let bytes = self.position - position;
                return Ok(Step::Damage { position, bytes, error });
            }

            let len = window.len();
            if len < WINDOW_BYTES {
                self.advance(len);
                let valid_bytes = self.valid_bytes.min(position);
                let trailing_bytes = self.size - valid_bytes;
                return Ok(Step::End { valid_bytes, trailing_bytes, zero });
            }

            self.advance(len - OVERLAP_BYTES);
            from = 0;
        }
    }

    fn available(&self) -> &[u8] {
        self.buf.get(self.start..).unwrap_or_default()
    }

    fn advance(&mut self, bytes: usize) {
        self.start += bytes;
        self.position += bytes as u64;
    }

    /// Reads until `bytes` are available or the file ends. The buffer grows with the bytes that were read,
    /// not with the length in a header.
    fn fill(&mut self, bytes: usize) -> io::Result<()> {
        if self.buf.len() - self.start >= bytes {
            return Ok(());
        }

        self.buf.drain(..self.start);
        self.start = 0;

        while self.buf.len() < bytes {
            let before = self.buf.len();
            self.buf.resize(before + READ_BYTES, 0);
            let space = self.buf.get_mut(before..).unwrap_or_default();
            let read = match self.file.read(space) {
                Ok(read) => read,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => 0,
                Err(error) => return Err(error),
            };

            self.buf.truncate(before + read);
            if read == 0 && self.file.limit() == 0 {
                break;
            }
            if read == 0 && self.is_at_end()? {
                break;
            }
        }
        Ok(())
    }

    /// True if the file was truncated after it was opened.
    fn is_at_end(&self) -> io::Result<bool> {
        Ok(self.file.get_ref().metadata()?.len() <= self.position + self.buf.len() as u64)
    }
}

/// Position of the first batch with a correct checksum at or after `from`. The search computes checksums
/// over at most twice the bytes, as recovery does.
fn next_valid(bytes: &[u8], from: usize, min_base_offset: i64) -> Option<usize> {
    match find_valid_batch(bytes, from, min_base_offset, 0, 2 * bytes.len() as u64) {
        Found::At(position) => Some(position),
        Found::None | Found::GaveUp => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
    use std::io::Write;

    fn batch(base_offset: i64, record: &[u8], records: usize) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base_offset, 1, 0));
        for _ in 0..records {
            builder.append(None, record).unwrap();
        }
        builder.finish();
        bytes
    }

    #[test]
    fn a_batch_after_damage_is_found_among_bytes_that_look_like_headers() {
        // These records contain many byte sequences that look like a batch header.
        let decoy = [0, 0, 0, 0, 0x7f, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0].repeat(40);
        let first = batch(0, &decoy, 1000);
        let second = batch(1000, &decoy, 1000);
        let mut bytes = [first.clone(), second.clone(), batch(2000, &decoy, 1000)].concat();
        bytes[8..12].copy_from_slice(&i32::MAX.to_be_bytes());

        let mut file = tempfile::tempfile().unwrap();
        file.write_all(&bytes).unwrap();
        std::io::Seek::rewind(&mut file).unwrap();
        let mut source = Source::open(file).unwrap();

        match source.step().unwrap() {
            Step::Damage { position: 0, bytes, .. } => assert_eq!(bytes, first.len() as u64),
            _ => panic!("the broken length must be damage"),
        }
        for expected in [1000, 2000] {
            match source.step().unwrap() {
                Step::Batch(_, batch) => assert_eq!(batch.header().base_offset, expected),
                _ => panic!("a valid batch at offset {expected}"),
            }
        }
        assert!(matches!(source.step().unwrap(), Step::End { trailing_bytes: 0, .. }));
    }
}
