//! The records that were acknowledged: all that were below the high watermark of a leader.

use super::log::{Key, Log};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// The cluster owes it to its users.
    Owed,
    /// Retention, compaction, or the deletion of its topic has removed it from some replica.
    Removed,
    /// A leader without it has acknowledged newer records: after a power loss of the last member of the ISR, or after a plain restore.
    Replaced,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Ledger(BTreeMap<Key, BTreeMap<u32, Fate>>);

impl Ledger {
    pub(super) fn acknowledge(&mut self, leader: &Log) {
        let fates = self.0.entry(leader.key).or_default();
        let before = fates.len();
        for record in leader.records.iter().filter(|record| record.offset < leader.high_watermark) {
            fates.entry(record.id).or_insert(Fate::Owed);
        }
        if fates.len() > before {
            for (id, fate) in fates.iter_mut().filter(|(_, fate)| **fate != Fate::Removed) {
                *fate = if leader.has(*id) { Fate::Owed } else { Fate::Replaced };
            }
        }
    }

    pub(super) fn remove(&mut self, key: Key, id: u32) {
        self.0.entry(key).or_default().insert(id, Fate::Removed);
    }

    pub(super) fn remove_all(&mut self, key: Key) {
        self.0.entry(key).or_default().values_mut().for_each(|fate| *fate = Fate::Removed);
    }

    /// `None` if it was not acknowledged.
    pub(super) fn fate(&self, key: Key, id: u32) -> Option<Fate> {
        self.0.get(&key)?.get(&id).copied()
    }

    /// The number of records in this directory that are owed.
    pub(super) fn owed(&self, log: &Log) -> usize {
        log.records.iter().filter(|record| self.fate(log.key, record.id) == Some(Fate::Owed)).count()
    }
}
