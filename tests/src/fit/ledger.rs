//! The records that were acknowledged: those that were below the high watermark of a leader.

use super::log::{Key, Log, Record};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// The cluster owes it to its users.
    Owed,
    /// Retention, compaction, or the deletion of its topic has removed it from some replica.
    Removed,
    /// A leader without it has acknowledged newer records: after a power loss of the last member of the ISR, or after a plain restore.
    Replaced,
    /// A later leader has committed it, so no producer got an answer. Another record had been acknowledged at its offset.
    Unanswered,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Ledger {
    fates: BTreeMap<Key, BTreeMap<u32, Fate>>,
    /// The offsets of acknowledged records.
    offsets: BTreeSet<(Key, i64)>,
    /// Those at which compaction has removed one.
    compacted: BTreeSet<(Key, i64)>,
    /// The records that a follower did not copy, because retention had already moved its log start above them.
    pub(super) skipped: BTreeSet<u32>,
}

impl Ledger {
    /// The producers of the records from `epoch_start` on get an answer. Older records are committed without one. They are owed,
    /// too, unless another record was acknowledged at their offset.
    pub(super) fn acknowledge(&mut self, leader: &Log, epoch_start: i64) {
        let fates = self.fates.entry(leader.key).or_default();
        let before = fates.len();
        for record in leader.records.iter().filter(|record| record.offset < leader.high_watermark) {
            let is_owed = self.offsets.insert((leader.key, record.offset)) || record.offset >= epoch_start;
            fates.entry(record.id).or_insert(if is_owed { Fate::Owed } else { Fate::Unanswered });
        }
        if fates.len() > before {
            for (id, fate) in fates.iter_mut().filter(|(_, fate)| matches!(fate, Fate::Owed | Fate::Replaced))
            {
                *fate = if leader.has(*id) { Fate::Owed } else { Fate::Replaced };
            }
        }
    }

    pub(super) fn remove(&mut self, key: Key, record: &Record) {
        self.fates.entry(key).or_default().insert(record.id, Fate::Removed);
    }

    pub(super) fn compact(&mut self, key: Key, record: &Record) {
        self.remove(key, record);
        self.compacted.insert((key, record.offset));
    }

    pub(super) fn remove_all(&mut self, key: Key) {
        self.fates.entry(key).or_default().values_mut().for_each(|fate| *fate = Fate::Removed);
    }

    /// `None` if it was not acknowledged.
    pub(super) fn fate(&self, key: Key, id: u32) -> Option<Fate> {
        self.fates.get(&key)?.get(&id).copied()
    }

    /// True if compaction has removed a record at this offset from some replica.
    #[cfg(test)]
    pub(super) fn is_compacted(&self, key: Key, offset: i64) -> bool {
        self.compacted.contains(&(key, offset))
    }

    /// The number of records in this directory that are owed.
    pub(super) fn owed(&self, log: &Log) -> usize {
        log.records.iter().filter(|record| self.fate(log.key, record.id) == Some(Fate::Owed)).count()
    }
}
