//! The newest batches of the log in memory, so that readers near its end need no disk.
//!
//! Invariants: batches follow each other without a gap; `bytes` is the size of all buffers that the cache keeps
//! alive, not only of the batches in it. Complete buffers are dropped, the oldest first, when the limit is reached.
//! A small append has its buffer in a shared block (`lane/shared/small_batches.rs`), whose unused end does not count.
//! Nor does the last answer, which has at most 32 KiB.

use crate::values::ids::Offset;
use crate::values::outcome::read::Fetched;
use bytes::{Bytes, BytesMut};
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::secrets::Length;
use std::collections::VecDeque;
use std::fmt;
use std::ops::Range;

/// A larger answer is not copied under the lock of the log, and not kept.
const KEPT_ANSWER_BYTES_MAX: usize = 32 << 10;

/// One checked batch of the log.
#[derive(Clone)]
struct RecentBatch {
    base: Offset,
    next: Offset,
    bytes: Bytes,
    /// Size of the buffer that the batch shares with others, if it is the last one in it; otherwise 0.
    buffer_bytes: usize,
}

impl fmt::Debug for RecentBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RecentBatch")
            .field("base", &self.base)
            .field("next", &self.next)
            .field("bytes", &Length::of(&self.bytes))
            .field("buffer_bytes", &self.buffer_bytes)
            .finish()
    }
}

/// The newest batches, in buffers of at most `bytes_max` bytes together.
#[derive(Debug, Clone)]
pub(crate) struct RecentBatches {
    batches: VecDeque<RecentBatch>,
    bytes: usize,
    bytes_max: usize,
    /// The last answer that joined several batches. A truncation must clear it with them.
    last_answer: Fetched,
}

impl RecentBatches {
    pub(crate) fn new(bytes_max: usize) -> RecentBatches {
        RecentBatches {
            batches: VecDeque::new(),
            bytes: 0,
            bytes_max,
            last_answer: Fetched::nothing(Offset::ZERO),
        }
    }

    /// Adds the batches of one append, which fill `buffer` completely and were written at the log end.
    pub(crate) fn push<'a>(&mut self, mut buffer: Bytes, headers: impl Iterator<Item = &'a BatchHeader>) {
        let buffer_bytes = buffer.len();
        for header in headers {
            let bytes = buffer.split_to(header.size());
            self.batches.push_back(RecentBatch {
                base: Offset(header.base_offset),
                next: Offset(header.next_offset()),
                bytes,
                buffer_bytes: if buffer.is_empty() { buffer_bytes } else { 0 },
            });
        }
        assert!(buffer.is_empty(), "{} of {buffer_bytes} bytes are not in a batch", buffer.len());
        self.bytes += buffer_bytes;
        // This ends only after the last batch of a buffer: until then `bytes` stays the same.
        while self.bytes > self.bytes_max {
            let Some(oldest) = self.batches.pop_front() else { break };
            self.bytes -= oldest.buffer_bytes;
        }
    }

    /// Forgets everything.
    pub(crate) fn clear(&mut self) {
        *self = RecentBatches::new(self.bytes_max);
    }

    /// First and next offset of the cached batches.
    pub(crate) fn range(&self) -> Option<(Offset, Offset)> {
        Some((self.batches.front()?.base, self.batches.back()?.next))
    }

    /// True if the batches of these offsets are cached, and have at most so many bytes.
    #[cfg(feature = "loader")]
    pub(crate) fn has_within(&self, offsets: Range<Offset>, bytes_max: usize) -> bool {
        let first = self.batches.partition_point(|batch| batch.next <= offsets.start);
        let mut batches = self.batches.range(first..).take_while(|batch| batch.base < offsets.end);

        let is_cached = self.range().is_some_and(|(base, _)| base <= offsets.start);
        is_cached && batches.try_fold(bytes_max, |left, batch| left.checked_sub(batch.bytes.len())).is_some()
    }

    /// Complete batches from the one that contains `from`, at most `bytes_max` bytes but at least one batch, none
    /// that ends above `limit`. `None` if the cache does not reach back to `from`.
    ///
    /// Small batches come as one piece, which is kept for the next reader. The caller calls [`concat()`] for the
    /// others, outside of its lock.
    pub(crate) fn read(&mut self, from: Offset, limit: Offset, bytes_max: usize) -> Option<Vec<Fetched>> {
        if self.batches.front()?.base > from || self.batches.back()?.next <= from {
            return None;
        }

        let first = self.batches.partition_point(|batch| batch.next <= from);
        let (mut end, mut bytes) = (first, 0);
        for batch in self.batches.range(first..) {
            if batch.next > limit || (bytes + batch.bytes.len() > bytes_max && end > first) {
                break;
            }
            (end, bytes) = (end + 1, bytes + batch.bytes.len());
        }

        if end - first > 1 && bytes <= KEPT_ANSWER_BYTES_MAX {
            return Some(vec![self.one_piece(first..end, bytes)]);
        }
        Some(self.pieces(first..end))
    }

    /// Followers at the log end ask for the same batches, or for the last ones of them. So they get one buffer.
    fn one_piece(&mut self, indexes: Range<usize>, bytes: usize) -> Fetched {
        let (start, next) = (self.batches[indexes.start].base, self.batches[indexes.end - 1].next);
        if self.last_answer.next != next || self.last_answer.start > start {
            self.last_answer = concat(start, self.pieces(indexes));
        }
        Fetched { start, next, bytes: self.last_answer.bytes.slice(self.last_answer.bytes.len() - bytes..) }
    }

    fn pieces(&self, indexes: Range<usize>) -> Vec<Fetched> {
        let piece =
            |batch: &RecentBatch| Fetched { start: batch.base, next: batch.next, bytes: batch.bytes.clone() };
        self.batches.range(indexes).map(piece).collect()
    }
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
    fn readers_of_the_same_end_share_a_buffer_until_the_cache_is_cleared() {
        let mut cache = RecentBatches::new(1000);
        let batch = append(&mut cache, 0, 4) / 4;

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
        assert!(large > 700 && cache.bytes == large);
        let small = append(&mut cache, 20, 4);
        // One byte of the first buffer would keep all of it in memory.
        assert_eq!((cache.bytes, cache.range()), (small, Some((Offset(20), Offset(28)))));
        append(&mut cache, 28, 100);
        assert_eq!((cache.bytes, cache.range()), (0, None));
    }
}
