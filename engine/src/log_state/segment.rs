//! One segment of the log in memory: identity, length, and offset index. And the rule that creates index entries.
//!
//! Index files are caches: written after the data, never synced, rebuilt by open. In memory an offset index costs
//! 8 bytes for each 4 KiB of log.
//!
//! Invariants: entries of an index ascend strictly in offset and position, and each points at the first byte of a
//! batch below the segment's length.

use crate::values::ids::Offset;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::index::{
    INDEX_BYTES_MAX, INTERVAL, OFFSET_ENTRY_BYTES, OffsetEntry, TIME_ENTRY_BYTES, TIME_INDEX_BYTES_MAX,
    TimeEntry,
};

/// Most entries of an offset index: `segment.index.bytes` of 10 MiB.
pub(crate) const INDEX_ENTRIES_MAX: usize = INDEX_BYTES_MAX / OFFSET_ENTRY_BYTES;
/// Most entries of a time index. Kafka reserves one for the roll.
pub(crate) const TIME_ENTRIES_MAX: usize = TIME_INDEX_BYTES_MAX / TIME_ENTRY_BYTES - 1;

/// One segment.
#[derive(Debug, Clone)]
pub(crate) struct Segment {
    pub(crate) base: Offset,
    /// Length of the data.
    pub(crate) bytes: u64,
    /// Timestamp of the first batch, from which `segment_ms` counts.
    pub(crate) first_timestamp: Option<i64>,
    pub(crate) indexer: Indexer,
    index: Vec<OffsetEntry>,
}

/// A position in a segment where a batch begins.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Floor {
    pub(crate) position: u64,
    /// The batch ends at or below this offset, and no later batch contains it in its middle. An entry has the last
    /// offset of its batch; old versions of Kafka write that of a later batch of the same append.
    pub(crate) limit: Offset,
}

impl Segment {
    /// An empty segment.
    pub(crate) fn new(base: Offset) -> Segment {
        Segment::found(base, 0, Vec::new(), Indexer::new(base), None)
    }

    /// A segment that recovery found.
    pub(crate) fn found(
        base: Offset,
        bytes: u64,
        index: Vec<OffsetEntry>,
        indexer: Indexer,
        first_timestamp: Option<i64>,
    ) -> Segment {
        Segment { base, bytes, first_timestamp, indexer, index }
    }

    /// Adds a batch that was written at the end.
    pub(crate) fn append(&mut self, header: &BatchHeader) {
        if let Some(entry) = self.indexer.add(header, self.bytes) {
            self.index.push(entry);
        }
        self.first_timestamp.get_or_insert(header.max_timestamp);
        self.bytes += header.size() as u64;
    }

    /// The segment ends with its byte `bytes` from now on. The time index has to be built again from the batches.
    pub(crate) fn truncate(&mut self, bytes: u64) {
        assert!(bytes <= self.bytes, "truncation of a segment of {} bytes to {bytes}", self.bytes);
        self.bytes = bytes;
        self.index
            .truncate(self.index.partition_point(|entry| i64::from(entry.position).cast_unsigned() < bytes));
        self.indexer = Indexer::new(self.base);
        self.indexer.continue_after(&self.index, bytes);
        if bytes == 0 {
            self.first_timestamp = None;
        }
    }

    /// Where to start the search for the batch that contains `offset`: at the largest entry at or below it, or at
    /// the first byte.
    pub(crate) fn floor(&self, offset: Offset) -> Floor {
        let relative = offset - self.base;
        let above = self.index.partition_point(|entry| i64::from(entry.relative_offset) <= relative);
        let Some(entry) = above.checked_sub(1).map(|at| self.index[at]) else {
            return Floor { position: 0, limit: self.base };
        };
        // Negative positions do not pass the check of an index.
        let position = u64::try_from(entry.position).unwrap_or(0);
        Floor { position, limit: Offset(self.base.0.saturating_add(i64::from(entry.relative_offset) + 1)) }
    }

    pub(crate) fn index_len(&self) -> usize {
        self.index.len()
    }

    /// The bytes of the index file from entry `from` on.
    pub(crate) fn index_bytes(&self, from: usize) -> Vec<u8> {
        self.index[from..].iter().flat_map(|entry| entry.encode()).collect()
    }

    pub(crate) fn check(&self) {
        let last = self.index.last().map_or(-1, |entry| i64::from(entry.position));
        assert!(
            last < self.bytes.cast_signed(),
            "segment {} has {} bytes and an index entry at {last}",
            self.base,
            self.bytes
        );
        for pair in self.index.windows(2) {
            assert!(
                pair[0].relative_offset < pair[1].relative_offset && pair[0].position < pair[1].position,
                "index of segment {}: {:?} is followed by {:?}",
                self.base,
                pair[0],
                pair[1]
            );
        }
    }
}

/// The bytes of a time index.
pub(crate) fn encode_time_index(entries: &[TimeEntry]) -> Vec<u8> {
    entries.iter().flat_map(|entry| entry.encode()).collect()
}

/// Creates index entries by Kafka's rule (`LogSegment.append`), for appends and for rebuilding: before a batch, if
/// more than 4096 bytes were written since the last entry.
#[derive(Debug, Clone)]
pub(crate) struct Indexer {
    base: Offset,
    bytes_since_entry: u64,
    /// Largest timestamp so far, and the last offset of its batch.
    max: Option<(i64, Offset)>,
    last_time: i64,
    /// Time entries that are not in the file yet.
    pub(crate) time: Vec<TimeEntry>,
    time_entries: usize,
}

impl Indexer {
    pub(crate) fn new(base: Offset) -> Indexer {
        Indexer { base, bytes_since_entry: 0, max: None, last_time: -1, time: Vec::new(), time_entries: 0 }
    }

    /// Continues after a time index of `entries` entries, the last of which is `last`.
    pub(crate) fn resume(base: Offset, entries: usize, last: Option<TimeEntry>) -> Indexer {
        let mut indexer = Indexer::new(base);
        indexer.time_entries = entries;
        if let Some(last) = last {
            indexer.last_time = last.timestamp;
            indexer.max =
                Some((last.timestamp, Offset(base.0.saturating_add(i64::from(last.relative_offset)))));
        }
        indexer
    }

    /// The next batch is at `position`, after these entries. Kafka counts from 0 after a truncation or a restart, so
    /// a segment that grows little between them would never get an entry.
    pub(crate) fn continue_after(&mut self, index: &[OffsetEntry], position: u64) {
        let last_entry = index.last().map_or(0, |entry| i64::from(entry.position).cast_unsigned());
        self.bytes_since_entry = position.saturating_sub(last_entry);
    }

    /// Adds entries as if they were created here and not written yet.
    pub(crate) fn take_over(&mut self, entries: &[TimeEntry]) {
        self.time.extend_from_slice(entries);
        self.time_entries += entries.len();
        if let Some(last) = entries.last() {
            self.last_time = last.timestamp;
            self.max =
                Some((last.timestamp, Offset(self.base.0.saturating_add(i64::from(last.relative_offset)))));
        }
    }

    /// A batch is at `position`. Returns its entry in the offset index, if it gets one.
    pub(crate) fn add(&mut self, header: &BatchHeader, position: u64) -> Option<OffsetEntry> {
        let last_offset = Offset(header.last_offset());
        if self.max.is_none_or(|(max, _)| header.max_timestamp > max) {
            self.max = Some((header.max_timestamp, last_offset));
        }
        let mut entry = None;
        if self.bytes_since_entry > INTERVAL as u64
            && let (Some(relative_offset), Ok(position)) =
                (self.relative(last_offset), i32::try_from(position))
        {
            entry = Some(OffsetEntry { relative_offset, position });
            self.add_time();
            self.bytes_since_entry = 0;
        }
        self.bytes_since_entry += header.size() as u64;
        entry
    }

    /// Adds one more time entry, as at a roll and at the end of recovery.
    pub(crate) fn add_time(&mut self) {
        let Some((timestamp, offset)) = self.max else { return };
        if timestamp <= self.last_time || self.time_entries > TIME_ENTRIES_MAX {
            return;
        }
        if let Some(relative_offset) = self.relative(offset) {
            self.time.push(TimeEntry { timestamp, relative_offset });
            self.last_time = timestamp;
            self.time_entries += 1;
        }
    }

    /// Number of time entries created so far, including those in the file.
    pub(crate) fn time_entries(&self) -> usize {
        self.time_entries
    }

    fn relative(&self, offset: Offset) -> Option<i32> {
        i32::try_from(offset - self.base).ok()
    }
}
