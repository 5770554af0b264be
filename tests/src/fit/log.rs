//! One directory of a partition, with Kafka's rules for epochs and truncation.

use kraftlog_codecs::names::PartitionDirState;
use kraftlog_codecs::uuid::Uuid;
use std::fmt;

/// A partition of one topic. Another topic can have the same name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) name: &'static str,
    pub(super) topic: Uuid,
    pub(super) partition: i32,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Record {
    /// No other record has it. It is also the time and the CRC.
    pub(super) id: u32,
    pub(super) offset: i64,
    pub(super) epoch: i32,
    pub(super) producer: i64,
    /// True if compaction has changed its batch.
    pub(super) is_rewritten: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Entry {
    pub(super) epoch: i32,
    pub(super) offset: i64,
}

#[derive(Debug, Clone)]
pub(super) struct Log {
    pub(super) key: Key,
    pub(super) directory: usize,
    pub(super) state: PartitionDirState,
    /// No other directory has it.
    pub(super) number: u32,
    pub(super) records: Vec<Record>,
    /// `leader-epoch-checkpoint`.
    pub(super) epochs: Vec<Entry>,
    pub(super) start: i64,
    pub(super) end: i64,
    /// The one in memory.
    pub(super) high_watermark: i64,
    /// The recovery point.
    pub(super) synced: i64,
    /// True if invalid bytes follow the end.
    pub(super) is_torn: bool,
    /// Where a power loss has taken the end of a segment that is not the last one.
    pub(super) gap: Option<i64>,
}

impl Log {
    pub(super) fn new(key: Key, directory: usize, state: PartitionDirState, number: u32) -> Log {
        Log {
            key,
            directory,
            state,
            number,
            records: Vec::new(),
            epochs: Vec::new(),
            start: 0,
            end: 0,
            high_watermark: 0,
            synced: 0,
            is_torn: false,
            gap: None,
        }
    }

    pub(super) fn name(&self) -> String {
        let Key { name, partition, .. } = self.key;
        let suffix = match self.state {
            PartitionDirState::Live => return format!("{name}-{partition}"),
            PartitionDirState::Delete => "delete",
            PartitionDirState::Future => "future",
            PartitionDirState::Stray => "stray",
        };
        format!("{name}-{partition}.{:032x}-{suffix}", self.number)
    }

    pub(super) fn is_in_use(&self) -> bool {
        matches!(self.state, PartitionDirState::Live | PartitionDirState::Future)
    }

    pub(super) fn has(&self, id: u32) -> bool {
        self.records.iter().any(|record| record.id == id)
    }

    pub(super) fn at(&self, offset: i64) -> Option<&Record> {
        self.records.iter().find(|record| record.offset == offset)
    }

    /// As `LeaderEpochFileCache.assign`.
    pub(super) fn assign(&mut self, new: Entry) {
        if self.epochs.last().is_none_or(|last| last.epoch != new.epoch || new.offset < last.offset) {
            self.epochs.retain(|old| old.epoch < new.epoch && old.offset < new.offset);
            self.epochs.push(new);
        }
    }

    pub(super) fn append(&mut self, record: Record) {
        self.assign(Entry { epoch: record.epoch, offset: record.offset });
        self.records.push(record);
        self.end = record.offset + 1;
    }

    pub(super) fn truncate(&mut self, offset: i64) {
        let end = self.end.min(offset);
        self.records.retain(|record| record.offset < end);
        self.epochs.retain(|entry| entry.offset < end);
        if end < self.start {
            self.epochs.clear();
            self.start = end;
        }
        (self.end, self.high_watermark, self.synced) =
            (end, self.high_watermark.min(end), self.synced.min(end));
    }

    /// Removes the records before `start`.
    pub(super) fn move_start(&mut self, start: i64) {
        if start <= self.start {
            return;
        }
        self.records.retain(|record| record.offset >= start);
        let before = self.epochs.partition_point(|entry| entry.offset <= start);
        if before > 0 {
            self.epochs.drain(..before - 1);
            self.epochs[0].offset = start;
        }
        (self.start, self.end) = (start, self.end.max(start));
        (self.high_watermark, self.synced) = (self.high_watermark.max(start), self.synced.max(start));
    }

    /// One request of a follower, with an answer of at most `count` records. False if it had to truncate instead.
    pub(super) fn fetch(&mut self, leader: &Log, count: usize) -> bool {
        if self.epochs.is_empty()
            && self.records.last().is_some_and(|last| last.offset >= self.high_watermark)
        {
            self.truncate(self.high_watermark);
            return false;
        }
        let mut is_out_of_range = !(leader.start..=leader.end).contains(&self.end);
        if let Some(last) = self.epochs.last().filter(|_| self.end >= leader.start) {
            match leader.end_of(last.epoch) {
                Some(theirs) if theirs.epoch < last.epoch || theirs.offset < self.end => {
                    let ours = self.end_of(theirs.epoch).unwrap_or(theirs);
                    let is_same = ours.epoch == theirs.epoch;
                    self.truncate(if is_same { ours.offset.min(theirs.offset) } else { ours.offset });
                    return false;
                }
                Some(_) => {}
                None => is_out_of_range = true,
            }
        }
        if is_out_of_range {
            if leader.end < self.end {
                self.truncate(leader.end);
            } else if self.end < leader.start {
                self.epochs.clear();
                self.move_start(leader.start);
            }
            return false;
        }
        let from = leader.records.partition_point(|record| record.offset < self.end);
        leader.records[from..].iter().take(count).for_each(|record| self.append(*record));
        self.high_watermark = leader.high_watermark.clamp(self.start, self.end);
        self.move_start(leader.start);
        true
    }

    /// As `LeaderEpochFileCache.endOffsetFor`: the highest epoch that is not above this one, with its end.
    fn end_of(&self, epoch: i32) -> Option<Entry> {
        if self.epochs.last()?.epoch == epoch {
            return Some(Entry { epoch, offset: self.end });
        }
        let higher = self.epochs.partition_point(|entry| entry.epoch <= epoch);
        let epoch = self.epochs[..higher].last().map_or(epoch, |floor| floor.epoch);
        Some(Entry { epoch, offset: self.epochs.get(higher)?.offset })
    }
}

impl fmt::Display for Log {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Log { key, state, directory, start, end, .. } = self;
        write!(
            f,
            "{}-{} of topic {} {state:?} in {directory}, {start}..{end},",
            key.name,
            key.partition,
            key.topic.lsb()
        )?;
        self.epochs.iter().try_for_each(|entry| write!(f, " e{}@{}", entry.epoch, entry.offset))?;
        write!(f, " |")?;
        self.records.iter().try_for_each(|one| write!(f, " {}:e{}#{}", one.offset, one.epoch, one.id))
    }
}
