//! Reads the batches of one segment, from an index entry or the first byte to the wanted batch and the ones after it, or
//! finds the last batch before an offset.
//!
//! No CRC covers the base offset and the leader epoch of a batch, and open does not read again what is below the durable
//! end. So a header alone is not trusted: each batch begins where the one before ended; none contains a known boundary in
//! its middle (the index entry where the search began, the next segment, the end of the log); and its epoch is the one in
//! the history of epochs. Only bytes below the length that the segment had before the read are used.
//!
//! The steps work on the buffer alone, and stop where it ends. Only the loop around them reads, from the disk or from the page cache.

use crate::log_state::log::{NewEnd, Placed};
use crate::log_state::segment::Floor;
use crate::log_state::state::LastBatch;
use crate::values::config::ANSWER_BYTES_MAX;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Fetched, Wanted};
use bytes::{Buf, BytesMut};
use kraftlog_codecs::batch::{Batch, BatchHeader, HEADER_BYTES};
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::index::INTERVAL;
use kraftlog_io::File;
use kraftlog_io::buf::for_read;

/// Bytes read at once.
const CHUNK_BYTES: usize = 128 * 1024;
/// The distance between two index entries, and the rest of a small batch that begins in it.
const SEARCH_BYTES: usize = INTERVAL + 1024;

/// A position at the start of a batch.
pub(crate) struct Walk<'a> {
    file: &'a dyn File,
    placed: &'a Placed,
    wanted: Wanted,
    /// The bytes of the file from `buf_at` on.
    buf: BytesMut,
    buf_at: u64,
    /// Start of the current batch in `buf`. The bytes before it are the answer so far.
    at: usize,
    /// Base offset that the current batch must have; `None` at an index entry.
    expected: Option<Offset>,
    /// No batch contains this offset in its middle, and the first batch is below it.
    boundary: Offset,
    /// The bytes of the batches that were not wanted.
    skipped_bytes: usize,
    /// Base offset of the wanted batch, as soon as it is found.
    start: Option<Offset>,
}

/// Why a step cannot pass the current batch.
#[derive(Clone, Copy)]
enum Stop {
    /// The buffer must have so many bytes of it.
    Needs(usize),
    Damaged(DecodeError),
    WrongEpoch {
        offset: Offset,
        found: Epoch,
        expected: Epoch,
    },
}

impl<'a> Walk<'a> {
    /// Starts at the batch that `floor` points at.
    pub(crate) fn new(file: &'a dyn File, placed: &'a Placed, floor: Floor, wanted: Wanted) -> Walk<'a> {
        let expected = (floor.position == placed.front.position).then_some(placed.front.limit);
        let (buf, buf_at, boundary) = (BytesMut::new(), floor.position, floor.limit);
        Walk { file, placed, wanted, buf, buf_at, at: 0, expected, boundary, skipped_bytes: 0, start: None }
    }

    /// The size of the buffer for a read from this position on.
    pub(crate) fn planned_bytes(placed: &Placed, position: u64, bytes_max: usize) -> usize {
        bytes_from(placed, position).min(bytes_max.min(ANSWER_BYTES_MAX) + SEARCH_BYTES)
    }

    /// [Collects](Walk::collect) from the index entry before the wanted offset.
    pub(crate) async fn collect_with_index(
        file: &dyn File,
        placed: &Placed,
        wanted: Wanted,
    ) -> Result<Fetched, LogError> {
        match Walk::new(file, placed, placed.floor, wanted).collect().await {
            // The index is a cache and may be wrong: search again from the front of the segment.
            Err(error) if error.is_damage() && placed.floor.position > placed.front.position => {
                Walk::new(file, placed, placed.front, wanted).collect().await
            }
            read => read,
        }
    }

    /// Finds the batch with the wanted offset and collects complete batches from there. Batches before a damaged one are
    /// returned; the next read, which starts at the damage, returns the error.
    ///
    /// Empty if the first batch ends above the limit.
    pub(crate) async fn collect(mut self) -> Result<Fetched, LogError> {
        match self.run(Walk::collect_in_buffer).await {
            Ok(()) => Ok(self.into_answer()),
            // Also at the end of the segment: the next one has the rest.
            Err(error) if error.is_damage() && self.at > 0 => Ok(self.into_answer()),
            Err(error) => Err(error),
        }
    }

    /// As [`collect`](Walk::collect), without a wait for the disk. `None` if the page cache lacks some bytes, if they are too many for the
    /// thread of a caller, or at damage.
    pub(crate) fn collect_cached(mut self) -> Option<Fetched> {
        let mut bytes_left = Wanted::LARGE_BYTES + SEARCH_BYTES;
        loop {
            let size = match self.collect_in_buffer() {
                Ok(()) => return Some(self.into_answer()),
                Err(Stop::Needs(size)) if size <= Wanted::LARGE_BYTES => size,
                Err(_) => return None,
            };

            let len = self.prepare_read(size)?;
            bytes_left = bytes_left.checked_sub(len)?;
            if self.file.read_cached(self.buf_end(), len, &mut self.buf) < len {
                return None;
            }
        }
    }

    /// The end of the last batch that ends at or below the wanted offset. `None` if the first batch ends above it. The
    /// batches after that end are not trusted, and may be damaged.
    pub(crate) async fn end_before(mut self) -> Result<Option<NewEnd>, LogError> {
        let mut end = None;
        self.run(|walk| walk.find_end_in_buffer(&mut end)).await?;
        Ok(end)
    }

    /// As [`end_before`](Walk::end_before), for batches that are being purged. It reads only their headers, so the
    /// end counts only if the next header or the end of the segment confirms it. Their epochs are not checked.
    pub(crate) async fn purged_end_before(mut self) -> Result<Option<NewEnd>, LogError> {
        let mut end = None;
        self.run(|walk| walk.find_purged_end_in_buffer(&mut end)).await?;
        Ok(end)
    }

    /// Repeats `step`, and reads what it needs, until it is done.
    async fn run(&mut self, mut step: impl FnMut(&mut Self) -> Result<(), Stop>) -> Result<(), LogError> {
        loop {
            match step(self) {
                Ok(()) => return Ok(()),
                Err(Stop::Needs(size)) if self.fill(size).await? => {}
                Err(stop) => return Err(self.error(stop)),
            }
        }
    }

    fn collect_in_buffer(&mut self) -> Result<(), Stop> {
        let Wanted { from, limit, bytes_max, .. } = self.wanted;
        while self.start.is_none() {
            let header = self.header()?;
            if header.next_offset() <= from.0 {
                self.skip(&header);
            } else if header.base_offset <= from.0 {
                self.start = Some(Offset(header.base_offset));
            } else {
                return Err(Stop::Damaged(DecodeError::BadOffset));
            }
        }

        loop {
            let header = self.header()?;
            if self.at > 0 && self.at.saturating_add(header.size()) > bytes_max {
                return Ok(());
            }
            self.check(&header)?;
            let next = Offset(header.next_offset());
            if next > limit {
                return Ok(());
            }

            self.at += header.size();
            self.expected = Some(next);
            if next >= limit.min(self.placed.end) || self.at + HEADER_BYTES > bytes_max {
                return Ok(());
            }
        }
    }

    fn find_end_in_buffer(&mut self, end: &mut Option<NewEnd>) -> Result<(), Stop> {
        let offset = self.wanted.from;
        while self.expected != Some(offset) {
            let header = self.header()?;
            if header.next_offset() > offset.0 {
                break;
            }
            self.check(&header)?;
            *end = Some(self.skip_to_end(&header));
        }
        Ok(())
    }

    fn find_purged_end_in_buffer(&mut self, end: &mut Option<NewEnd>) -> Result<(), Stop> {
        while (self.expected, self.position()) != (Some(self.placed.end), self.placed.bytes) {
            let header = self.header()?;
            if header.next_offset() > self.wanted.from.0 {
                break;
            }
            *end = Some(self.skip_to_end(&header));
        }
        Ok(())
    }

    /// Skips the current batch, and returns where it ends.
    fn skip_to_end(&mut self, header: &BatchHeader) -> NewEnd {
        let last = LastBatch {
            segment: self.placed.base,
            position: self.position(),
            base: Offset(header.base_offset),
            epoch: Epoch(header.leader_epoch),
            crc: header.crc,
        };
        self.skip(header);
        NewEnd { offset: Offset(header.next_offset()), segment_bytes: self.position(), last: Some(last) }
    }

    fn into_answer(mut self) -> Fetched {
        match (self.start, self.expected) {
            (Some(start), Some(next)) if self.at > 0 => {
                self.buf.truncate(self.at);
                Fetched { start, next, bytes: self.buf.freeze() }
            }
            _ => Fetched::nothing(self.wanted.from),
        }
    }

    /// The header of the current batch, which has the expected offset.
    #[inline(always)]
    fn header(&self) -> Result<BatchHeader, Stop> {
        let header = BatchHeader::parse(self.current(HEADER_BYTES)?).map_err(Stop::Damaged)?;
        let (base, next) = (Offset(header.base_offset), Offset(header.next_offset()));
        let is_placed = match self.expected {
            Some(expected) => base == expected && !(base < self.boundary && self.boundary < next),
            None => next <= self.boundary,
        };
        if !is_placed || next > self.placed.end {
            return Err(Stop::Damaged(DecodeError::BadOffset));
        }
        Ok(header)
    }

    /// Continues after a batch that is not wanted.
    fn skip(&mut self, header: &BatchHeader) {
        self.buf_at += header.size() as u64;
        self.buf.advance(header.size().min(self.buf.len()));
        self.skipped_bytes = self.skipped_bytes.saturating_add(header.size());
        self.expected = Some(Offset(header.next_offset()));
    }

    /// The current batch is complete, its CRC is correct, and it has the epoch in which it was written.
    #[inline(always)]
    fn check(&self, header: &BatchHeader) -> Result<(), Stop> {
        Batch::with_header(*header, self.current(header.size())?).check_crc().map_err(Stop::Damaged)?;

        let (offset, found) = (Offset(header.base_offset), Epoch(header.leader_epoch));
        match self.placed.epochs.at(offset) {
            Some(expected) if expected != found => Err(Stop::WrongEpoch { offset, found, expected }),
            _ => Ok(()),
        }
    }

    /// The first `size` bytes of the current batch.
    #[inline(always)]
    fn current(&self, size: usize) -> Result<&[u8], Stop> {
        self.buf[self.at..].get(..size).ok_or(Stop::Needs(size))
    }

    /// Reads more of the current batch, of which `size` bytes are needed. False if the segment does not have them.
    async fn fill(&mut self, size: usize) -> Result<bool, LogError> {
        let Some(len) = self.prepare_read(size) else { return Ok(false) };
        let (position, before) = (self.buf_end(), self.buf.len());

        self.buf = self.file.read_at(position, len, std::mem::take(&mut self.buf)).await?;
        Ok(self.buf.len() > before)
    }

    /// Makes room for the next read, and returns its length. `None` if the segment does not have `size` bytes of the current batch.
    fn prepare_read(&mut self, size: usize) -> Option<usize> {
        let (needed, in_segment) = (self.at.saturating_add(size), bytes_from(self.placed, self.buf_at));
        if needed > in_segment {
            return None;
        }

        // A long search, as without an index, takes larger and larger steps.
        let search =
            if self.start.is_none() { self.skipped_bytes.clamp(SEARCH_BYTES, CHUNK_BYTES) } else { 0 };
        let useful = (self.wanted.bytes_max.min(ANSWER_BYTES_MAX) + search).clamp(needed, in_segment);
        if self.buf.capacity() < useful {
            // One buffer for the complete answer. One that grows would copy each byte again.
            let old = std::mem::replace(&mut self.buf, for_read(BytesMut::new(), useful, self.buf_at));
            self.buf.extend_from_slice(&old);
        }

        let have = self.buf.len();
        Some((useful - have).min(CHUNK_BYTES).max(needed - have))
    }

    fn position(&self) -> u64 {
        self.buf_at + self.at as u64
    }

    fn buf_end(&self) -> u64 {
        self.buf_at + self.buf.len() as u64
    }

    fn error(&self, stop: Stop) -> LogError {
        let (path, position) = (self.file.path().to_path_buf(), self.position());
        let cause = match stop {
            Stop::Needs(_) => DecodeError::Truncated,
            Stop::Damaged(cause) => cause,
            Stop::WrongEpoch { offset, found, expected } => {
                return LogError::WrongEpoch { path, position, offset, found, expected };
            }
        };
        LogError::CorruptBatch { path, position, offset: self.expected.unwrap_or(self.wanted.from), cause }
    }
}

/// The bytes of the segment's batches from `position` on.
fn bytes_from(placed: &Placed, position: u64) -> usize {
    usize::try_from(placed.bytes.saturating_sub(position)).unwrap_or(usize::MAX)
}
