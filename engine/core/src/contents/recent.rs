//! The newest batches of the log in memory, so that readers near its end need no disk.
//!
//! Invariants: batches follow each other without a gap; `bytes` is the size of all buffers that the cache keeps
//! alive, not only of the batches in it. Complete buffers are dropped, the oldest first, when the limit is reached.
//! A small append has its buffer in a shared block (`lane/shared/small_batches.rs`), whose unused end does not count.

use crate::values::ids::Offset;
use bytes::Bytes;
use kraftlog_codecs::batch::BatchHeader;
use std::collections::VecDeque;

/// One checked batch of the log.
#[derive(Debug, Clone)]
pub(crate) struct RecentBatch {
    pub(crate) base: Offset,
    pub(crate) next: Offset,
    pub(crate) bytes: Bytes,
    /// Size of the buffer that the batch shares with others, if it is the last one in it; otherwise 0.
    buffer_bytes: usize,
}

/// The newest batches, in buffers of at most `bytes_max` bytes together.
#[derive(Debug, Clone)]
pub(crate) struct RecentBatches {
    batches: VecDeque<RecentBatch>,
    bytes: usize,
    bytes_max: usize,
}

impl RecentBatches {
    pub(crate) fn new(bytes_max: usize) -> RecentBatches {
        RecentBatches { batches: VecDeque::new(), bytes: 0, bytes_max }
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
        self.batches.clear();
        self.bytes = 0;
    }

    /// First and next offset of the cached batches.
    pub(crate) fn range(&self) -> Option<(Offset, Offset)> {
        Some((self.batches.front()?.base, self.batches.back()?.next))
    }

    /// Complete batches from the one that contains `from`, at most `bytes_max` bytes but at least one batch, none
    /// that ends above `limit`. `None` if the cache does not reach back to `from`.
    pub(crate) fn read(&self, from: Offset, limit: Offset, bytes_max: usize) -> Option<Vec<RecentBatch>> {
        if self.batches.front()?.base > from {
            return None;
        }
        let first = self.batches.partition_point(|batch| batch.next <= from);
        let mut found = Vec::new();
        let mut bytes = 0usize;
        for batch in self.batches.range(first..) {
            bytes += batch.bytes.len();
            if batch.next > limit || (bytes > bytes_max && !found.is_empty()) {
                break;
            }
            found.push(batch.clone());
        }
        (!found.is_empty() || first < self.batches.len()).then_some(found)
    }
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

    #[test]
    fn the_oldest_batches_are_dropped_at_the_limit() {
        let mut cache = RecentBatches::new(200);
        for at in 0..5 {
            append(&mut cache, at * 2, 1);
        }
        assert!(cache.read(Offset(5), Offset(10), 1000).is_none());
        let found = cache.read(Offset(7), Offset(10), 1000).expect("cached");
        assert_eq!(found.iter().map(|batch| batch.base.0).collect::<Vec<_>>(), [6, 8]);
        assert_eq!(cache.read(Offset(6), Offset(10), 1).expect("cached").len(), 1);
        assert_eq!(cache.read(Offset(6), Offset(9), 1000).expect("cached").len(), 1);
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
