//! The newest batches of the log in memory, so that readers near its end need no disk.
//!
//! Invariants: batches follow each other without a gap, and so do their buffers. Complete buffers are dropped, the oldest first,
//! when their lengths exceed the limit. The last answer does not count; it has at most 32 KiB.

use crate::values::ids::Offset;
use crate::values::outcome::read::Fetched;
use bytes::{Bytes, BytesMut};
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::secrets::Length;
use std::cmp::{max_by_key, min_by_key};
use std::collections::VecDeque;
use std::fmt;

/// A larger answer is not copied under the lock of the log, and not kept.
const KEPT_ANSWER_BYTES_MAX: usize = 32 << 10;

/// Where a batch begins or ends.
#[derive(Debug, Clone, Copy)]
struct Border {
    offset: Offset,
    /// Counts all bytes that the cache ever had.
    position: u64,
}

/// Complete, checked batches.
#[derive(Clone)]
struct Buffer {
    start: Border,
    end: Border,
    bytes: Bytes,
}

impl fmt::Debug for Buffer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Buffer").field("start", &self.start).field("bytes", &Length::of(&self.bytes)).finish()
    }
}

/// The newest batches, in buffers of at most `bytes_max` bytes together.
#[derive(Debug, Clone)]
pub(crate) struct RecentBatches {
    buffers: VecDeque<Buffer>,
    /// The end of each batch in them.
    ends: VecDeque<Border>,
    bytes_max: usize,
    /// The last answer that joined several buffers. A truncation must clear it with them.
    last_answer: Fetched,
}

impl RecentBatches {
    pub(crate) fn new(bytes_max: usize) -> RecentBatches {
        RecentBatches {
            buffers: VecDeque::new(),
            ends: VecDeque::new(),
            bytes_max,
            last_answer: Fetched::nothing(Offset::ZERO),
        }
    }

    /// Adds batches that fill `bytes` completely, and were written at the log end.
    pub(crate) fn push<'a>(&mut self, bytes: Bytes, headers: impl Iterator<Item = &'a BatchHeader>) {
        let mut headers = headers.peekable();
        let Some(first) = headers.peek() else { unreachable!("an append has a batch") };
        let position = self.buffers.back().map_or(0, |last| last.end.position);
        let start = Border { offset: Offset(first.base_offset), position };

        let mut end = start;
        self.ends.extend(headers.map(|header| {
            end = Border {
                offset: Offset(header.next_offset()),
                position: end.position + header.size() as u64,
            };
            end
        }));
        assert_eq!(bytes_between(start, end), bytes.len(), "the batches fill their buffer");
        self.buffers.push_back(Buffer { start, end, bytes });

        while let Some(oldest) = self.buffers.front()
            && bytes_between(oldest.start, end) > self.bytes_max
        {
            self.ends.drain(..self.count_up_to(oldest.end.offset));
            self.buffers.pop_front();
        }
    }

    /// Forgets everything.
    pub(crate) fn clear(&mut self) {
        *self = RecentBatches::new(self.bytes_max);
    }

    /// First and next offset of the cached batches.
    pub(crate) fn range(&self) -> Option<(Offset, Offset)> {
        Some((self.buffers.front()?.start.offset, self.buffers.back()?.end.offset))
    }

    /// True if the batches of these offsets are cached, and have at most so many bytes.
    pub(crate) fn has_within(&self, offsets: std::ops::Range<Offset>, bytes_max: usize) -> bool {
        let last = self.ends.get(self.count_up_to(offsets.end - 1));
        self.start_of_batch(offsets.start)
            .zip(last)
            .is_some_and(|((_, start), end)| bytes_between(start, *end) <= bytes_max)
    }

    /// Complete batches from the one that contains `from`, at most `bytes_max` bytes but at least one batch, none
    /// that ends above `limit`. `None` if the cache does not reach back to `from`.
    ///
    /// A few bytes come as one piece, which is kept for the next reader. The caller calls [`concat()`] for the
    /// others, outside of its lock.
    pub(crate) fn read(&mut self, from: Offset, limit: Offset, bytes_max: usize) -> Option<Vec<Fetched>> {
        let (first, start) = self.start_of_batch(from)?;
        let position_max = start.position.saturating_add(bytes_max as u64);
        let fitting = self.ends.partition_point(|end| end.position <= position_max).max(first + 1);
        let count = fitting.min(self.count_up_to(limit));
        if count <= first {
            return Some(Vec::new());
        }

        let end = self.ends[count - 1];
        let (pieces, bytes) = (self.pieces(start, end), bytes_between(start, end));
        if pieces.len() == 1 || bytes > KEPT_ANSWER_BYTES_MAX {
            return Some(pieces.collect());
        }

        // Followers at the log end ask for the same batches, or for the last ones of them. So they get one buffer.
        if self.last_answer.next != end.offset || self.last_answer.start > start.offset {
            self.last_answer = concat(from, pieces.collect());
        }
        let bytes = self.last_answer.bytes.slice(self.last_answer.bytes.len() - bytes..);
        Some(vec![Fetched { start: start.offset, next: end.offset, bytes }])
    }

    /// The number of batches that end at or below `offset`.
    fn count_up_to(&self, offset: Offset) -> usize {
        self.ends.partition_point(|end| end.offset <= offset)
    }

    /// The index and the start of the batch that contains `offset`.
    fn start_of_batch(&self, offset: Offset) -> Option<(usize, Border)> {
        let (base, next) = self.range()?;
        if !(base..next).contains(&offset) {
            return None;
        }

        let index = self.count_up_to(offset);
        Some((index, index.checked_sub(1).map_or(self.buffers[0].start, |before| self.ends[before])))
    }

    /// What each buffer has of these batches.
    fn pieces(&self, start: Border, end: Border) -> impl ExactSizeIterator<Item = Fetched> + use<'_> {
        let first = self.buffers.partition_point(|buffer| buffer.end.offset <= start.offset);
        let after_last = self.buffers.partition_point(|buffer| buffer.start.offset < end.offset);

        self.buffers.range(first..after_last).map(move |buffer| {
            let start = max_by_key(start, buffer.start, |border| border.position);
            let end = min_by_key(end, buffer.end, |border| border.position);
            let bytes =
                buffer.bytes.slice(bytes_between(buffer.start, start)..bytes_between(buffer.start, end));
            Fetched { start: start.offset, next: end.offset, bytes }
        })
    }
}

fn bytes_between(start: Border, end: Border) -> usize {
    (end.position - start.position) as usize
}

/// One piece is returned as it is; several are copied into one buffer.
pub(crate) fn concat(from: Offset, mut pieces: Vec<Fetched>) -> Fetched {
    let [first, .., last] = &pieces[..] else { return pieces.pop().unwrap_or(Fetched::nothing(from)) };

    let mut bytes = BytesMut::with_capacity(pieces.iter().map(|piece| piece.bytes.len()).sum());
    for piece in &pieces {
        bytes.extend_from_slice(&piece.bytes);
    }
    Fetched { start: first.start, next: last.next, bytes: bytes.freeze() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
    use std::ops::Range;

    /// `count` batches of two records in one buffer.
    fn append(cache: &mut RecentBatches, base: i64, count: i64) -> usize {
        let mut buffer = Vec::new();
        let mut headers = Vec::new();
        for at in 0..count {
            let mut builder = BatchBuilder::new(&mut buffer, BatchOptions::data(base + 2 * at, 1, 0));
            for _ in 0..2 {
                builder.append(None, &[1, 20, 0, 0]).expect("room for a record");
            }
            headers.push(builder.finish());
        }
        let bytes = buffer.len();
        cache.push(Bytes::from(buffer), headers.iter());
        bytes
    }

    fn read(cache: &mut RecentBatches, offsets: Range<i64>, bytes_max: usize) -> Fetched {
        let from = Offset(offsets.start);
        concat(from, cache.read(from, Offset(offsets.end), bytes_max).expect("cached"))
    }

    #[test]
    fn the_oldest_batches_are_dropped_at_the_limit() {
        let mut cache = RecentBatches::new(200);
        for at in 0..5 {
            append(&mut cache, at * 2, 1);
        }
        assert!(cache.read(Offset(5), Offset(10), 1000).is_none());
        for (from, limit, bytes_max, next) in [(7, 10, 1000, 10), (6, 10, 1, 8), (6, 9, 1000, 8)] {
            let found = read(&mut cache, from..limit, bytes_max);
            assert_eq!((found.start, found.next), (Offset(6), Offset(next)));
        }
    }

    #[test]
    fn each_read_has_its_batches_whichever_buffers_they_are_in() {
        let mut cache = RecentBatches::new(10_000);
        let [batch, ..] =
            [(0, 1), (2, 3), (8, 1), (10, 2)].map(|(base, count)| append(&mut cache, base, count));
        let all = read(&mut cache, 0..14, usize::MAX).bytes;

        for (from, limit) in (0..14).flat_map(|from| (from + 1..=14).map(move |limit| (from, limit))) {
            for batches_max in 0..=7 {
                let first = from / 2;
                let end = (limit / 2).min(first + batches_max.max(1));

                let found = read(&mut cache, from as i64..limit as i64, batches_max * batch);
                assert_eq!(
                    found.bytes,
                    all[first * batch..end * batch],
                    "{from}..{limit}, {batches_max} batches"
                );
                assert!(end == first || (found.start.0, found.next.0) == (2 * first as i64, 2 * end as i64));
            }
        }
    }

    #[test]
    fn readers_of_the_same_end_share_a_buffer_until_the_cache_is_cleared() {
        let mut cache = RecentBatches::new(1000);
        let [batch, ..] = [0, 2, 4, 6].map(|base| append(&mut cache, base, 1));

        let [short, long, later, earlier] =
            [4..8, 0..8, 4..8, 0..6].map(|range| read(&mut cache, range, 1000).bytes);
        assert_eq!((&short[..], &earlier[..]), (&long[2 * batch..], &long[..3 * batch]));
        assert_eq!(later.as_ptr_range(), long[2 * batch..].as_ptr_range());

        cache.clear();
        append(&mut cache, 0, 3);
        assert_ne!(read(&mut cache, 0..6, 1000).bytes.as_ptr(), earlier.as_ptr());
    }

    #[test]
    fn a_buffer_counts_with_all_its_bytes_until_it_is_dropped() {
        let mut cache = RecentBatches::new(1000);
        let large = append(&mut cache, 0, 10);
        assert!(large > 700 && cache.range() == Some((Offset(0), Offset(20))));
        append(&mut cache, 20, 4);
        // One byte of the first buffer would keep all of it in memory.
        assert_eq!((cache.ends.len(), cache.range()), (4, Some((Offset(20), Offset(28)))));
        append(&mut cache, 28, 100);
        assert_eq!((cache.ends.len(), cache.range()), (0, None));
    }
}
