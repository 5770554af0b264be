//! Reads the batches of one segment, from an index entry or the first byte to the wanted batch and the ones after it, or
//! finds the last batch before an offset.
//!
//! No CRC covers the base offset and the leader epoch of a batch, and open does not read again what is below the durable
//! end. So a header alone is not trusted: each batch begins where the one before ended; none contains a known boundary in
//! its middle (the index entry where the search began, the next segment, the end of the log); and its epoch is the one in
//! the history of epochs. Only bytes below the length that the segment had before the read are used.

use crate::contents::epochs::epoch_at;
use crate::contents::log::{NewEnd, Placed};
use crate::contents::segment::Floor;
use crate::contents::state::LastBatch;
use crate::values::config::ANSWER_BYTES_MAX;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::read::{Fetched, ReadError, Wanted};
use bytes::BytesMut;
use kraftlog_codecs::batch::{Batch, BatchHeader, HEADER_BYTES};
use kraftlog_codecs::error::DecodeError;
use kraftlog_io::File;
use kraftlog_io::buf::for_read;

/// Bytes read at once.
const CHUNK_BYTES: u64 = 128 * 1024;
/// More than the usual distance from an index entry to the wanted batch.
const SEARCH_BYTES: u64 = 16 * 1024;

/// A position at the start of a batch.
pub(crate) struct Walk<'a> {
    file: &'a dyn File,
    placed: &'a Placed,
    wanted: Wanted,
    /// The bytes of the file from `buf_at` on.
    buf: BytesMut,
    buf_at: u64,
    /// Start of the current batch in `buf`.
    at: usize,
    /// Base offset that the current batch must have; `None` at an index entry.
    expected: Option<Offset>,
    /// No batch contains this offset in its middle, and the first batch is below it.
    boundary: Offset,
}

impl<'a> Walk<'a> {
    /// Starts at the batch that `floor` points at.
    pub(crate) fn new(file: &'a dyn File, placed: &'a Placed, floor: Floor, wanted: Wanted) -> Walk<'a> {
        let expected = (floor.position == 0).then_some(placed.base);
        let (buf, buf_at, boundary) = (BytesMut::new(), floor.position, floor.limit);
        Walk { file, placed, wanted, buf, buf_at, at: 0, expected, boundary }
    }

    /// The size of the buffer for a read from this position on.
    pub(crate) fn planned_bytes(placed: &Placed, position: u64, bytes_max: usize) -> usize {
        let wanted = bytes_max.min(ANSWER_BYTES_MAX) as u64 + SEARCH_BYTES;
        wanted.min(placed.bytes.saturating_sub(position)) as usize
    }

    /// Finds the batch with the wanted offset and collects complete batches from there. Batches before a damaged one are
    /// returned; the next read, which starts at the damage, returns the error.
    ///
    /// Empty if the first batch ends above the limit.
    pub(crate) async fn collect(mut self) -> Result<Fetched, ReadError> {
        let Wanted { from, limit, bytes_max, .. } = self.wanted;
        // One buffer for the complete answer. One that grows would copy each byte again.
        self.buf =
            for_read(BytesMut::new(), Walk::planned_bytes(self.placed, self.buf_at, bytes_max), self.buf_at);
        let mut header = self.header().await?;
        while header.next_offset() <= from.0 {
            self.skip(&header);
            header = self.header().await?;
        }
        let start = Offset(header.base_offset);
        if start > from {
            return Err(self.damaged(DecodeError::BadOffset));
        }
        let mut next = from;
        loop {
            match self.check(&header).await {
                Ok(()) => {}
                Err(error) if error.is_damage() && self.at > 0 => break,
                Err(error) => return Err(error),
            }
            if header.next_offset() > limit.0 {
                break;
            }
            self.at += header.size();
            next = Offset(header.next_offset());
            self.expected = Some(next);
            if next >= limit {
                break;
            }
            header = match self.header().await {
                Ok(header) => header,
                // Also at the end of the segment: the next one has the rest.
                Err(error) if error.is_damage() => break,
                Err(error) => return Err(error),
            };
            if self.at.saturating_add(header.size()) > bytes_max {
                break;
            }
        }
        let start = if self.at == 0 { from } else { start };
        Ok(Fetched { start, next, bytes: self.buf.freeze().slice(..self.at) })
    }

    /// The end of the last batch that ends at or below the wanted offset. `None` if the first batch ends above it. The
    /// batches after that end are not trusted, and may be damaged.
    pub(crate) async fn end_before(mut self) -> Result<Option<NewEnd>, ReadError> {
        let offset = self.wanted.from;
        let mut end = None;
        while self.expected != Some(offset) {
            let header = self.header().await?;
            let next = Offset(header.next_offset());
            if next > offset {
                break;
            }
            self.check(&header).await?;
            let last = LastBatch {
                segment: self.placed.base,
                position: self.position(),
                base: Offset(header.base_offset),
                epoch: Epoch(header.leader_epoch),
                crc: header.crc,
            };
            self.skip(&header);
            end = Some(NewEnd { offset: next, segment_bytes: self.position(), last: Some(last) });
        }
        Ok(end)
    }

    /// The header of the current batch, which has the expected offset.
    async fn header(&mut self) -> Result<BatchHeader, ReadError> {
        if !self.fill(HEADER_BYTES).await? {
            return Err(self.damaged(DecodeError::Truncated));
        }
        let header = BatchHeader::parse(&self.buf[self.at..]).map_err(|cause| self.damaged(cause))?;
        let (base, next) = (Offset(header.base_offset), Offset(header.next_offset()));
        let is_placed = match self.expected {
            Some(expected) => base == expected && !(base < self.boundary && self.boundary < next),
            None => next <= self.boundary,
        };
        if !is_placed || next > self.placed.end {
            return Err(self.damaged(DecodeError::BadOffset));
        }
        Ok(header)
    }

    /// Continues after a batch that is not wanted.
    fn skip(&mut self, header: &BatchHeader) {
        self.buf_at += header.size() as u64;
        if header.size() <= self.buf.len() {
            let _ = self.buf.split_to(header.size());
        } else {
            self.buf.clear();
        }
        self.expected = Some(Offset(header.next_offset()));
    }

    /// The current batch is complete, its CRC is correct, and it has the epoch in which it was written.
    async fn check(&mut self, header: &BatchHeader) -> Result<(), ReadError> {
        if !self.fill(header.size()).await? {
            return Err(self.damaged(DecodeError::Truncated));
        }
        Batch::check(&self.buf[self.at..self.at + header.size()]).map_err(|cause| self.damaged(cause))?;
        let (offset, found) = (Offset(header.base_offset), Epoch(header.leader_epoch));
        match epoch_at(&self.placed.epochs, offset) {
            Some(expected) if expected != found => Err(ReadError::WrongEpoch {
                path: self.file.path().to_path_buf(),
                position: self.position(),
                offset,
                found,
                expected,
            }),
            _ => Ok(()),
        }
    }

    /// Reads until `size` bytes of the current batch are in the buffer. False if the segment does not have them.
    async fn fill(&mut self, size: usize) -> Result<bool, ReadError> {
        while self.buf.len() - self.at < size {
            let missing = (self.at + size - self.buf.len()) as u64;
            let have = self.buf_at + self.buf.len() as u64;
            let left = self.placed.bytes.saturating_sub(have);
            if missing > left {
                return Ok(false);
            }
            let room = (self.buf.capacity() - self.buf.len()) as u64;
            let chunk = if missing <= room { CHUNK_BYTES.min(room) } else { CHUNK_BYTES };
            let want = missing.max(chunk).min(left);
            let before = self.buf.len();
            let buf = std::mem::take(&mut self.buf);
            self.buf = self.file.read_at(have, usize::try_from(want).unwrap_or(usize::MAX), buf).await?;
            if self.buf.len() == before {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn position(&self) -> u64 {
        self.buf_at + self.at as u64
    }

    fn damaged(&self, cause: DecodeError) -> ReadError {
        ReadError::CorruptBatch {
            path: self.file.path().to_path_buf(),
            position: self.position(),
            offset: self.expected.unwrap_or(self.wanted.from),
            cause,
        }
    }
}
