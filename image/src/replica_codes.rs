//! Finds the code for a pair of broker and directory, and gives the next free one to a new pair.
//!
//! All images that follow from one snapshot have the same table, and several threads fill it at once. Each of them has its own index
//! of the first codes. So a pair has at most one code, and only a pair that is new to the thread touches what the threads share.
//!
//! A load searches this index for every replica. It is so sparse that nearly every search ends at its first slot. A hash map of
//! std is denser, and its wrong first guesses took a seventh of the time of packing.

use foldhash::fast::RandomState;
use kraftlog_codecs::metadata::{ReplicaCode, ReplicaTable};
use kraftlog_codecs::uuid::Uuid;
use std::hash::BuildHasher;
use std::sync::Arc;

/// In an empty slot. No pair gets this code.
const NO_CODE: u16 = u16::MAX;
const SLOTS_FOR_EACH_PAIR: usize = 16;
/// Four for each pair of a full table.
const SLOTS_MAX: usize = 1 << 18;

/// The encoded id of a broker, and the id of a directory.
type Pair = ([u8; 4], [u8; 16]);

#[derive(Clone)]
pub(crate) struct ReplicaCodes {
    table: Arc<ReplicaTable>,
    /// The first pairs of the table.
    pairs: Vec<Pair>,
    /// Each code is in the first free slot from the hash of its pair on. The length is a power of two.
    slots: Vec<u16>,
    hasher: RandomState,
}

impl ReplicaCodes {
    pub(crate) fn new(table: Arc<ReplicaTable>) -> ReplicaCodes {
        ReplicaCodes { table, pairs: Vec::new(), slots: vec![NO_CODE], hasher: RandomState::default() }
    }

    pub(crate) fn table(&self) -> &Arc<ReplicaTable> {
        &self.table
    }

    pub(crate) fn is_full(&self) -> bool {
        self.pairs.len() == usize::from(NO_CODE)
    }

    /// `None` for a new pair if the table is full.
    #[inline(always)]
    pub(crate) fn of(&mut self, broker: [u8; 4], directory: &[u8; 16]) -> Option<ReplicaCode> {
        let code = self.slots[self.slot(broker, directory)];
        if code == NO_CODE { self.add((broker, *directory)) } else { Some(code.to_be_bytes()) }
    }

    /// The slot with the code of this pair, or else the free one that it would get.
    #[inline(always)]
    fn slot(&self, broker: [u8; 4], directory: &[u8; 16]) -> usize {
        // Integers are hashed faster than bytes.
        let mut slot =
            self.hasher.hash_one((u32::from_ne_bytes(broker), u128::from_ne_bytes(*directory))) as usize;
        loop {
            slot &= self.slots.len() - 1;
            // No pair has the index `NO_CODE`, and there are more slots than pairs.
            match self.pairs.get(usize::from(self.slots[slot])) {
                Some(pair) if pair.0 != broker || pair.1 != *directory => slot += 1,
                _ => return slot,
            }
        }
    }

    #[cold]
    fn add(&mut self, wanted: Pair) -> Option<ReplicaCode> {
        loop {
            let code = u16::try_from(self.pairs.len()).ok().filter(|code| *code != NO_CODE)?;
            let (broker, directory) =
                self.table.get_or_set(code.to_be_bytes(), i32::from_be_bytes(wanted.0), Uuid(wanted.1));
            let pair = (broker.to_be_bytes(), directory.0);
            self.pairs.push(pair);
            let slots = (self.pairs.len() * SLOTS_FOR_EACH_PAIR).next_power_of_two().min(SLOTS_MAX);
            if slots == self.slots.len() {
                self.index(code);
            } else {
                self.slots = vec![NO_CODE; slots];
                (0..=code).for_each(|code| self.index(code));
            }
            if pair == wanted {
                return Some(code.to_be_bytes());
            }
        }
    }

    fn index(&mut self, code: u16) {
        let (broker, directory) = &self.pairs[usize::from(code)];
        let slot = self.slot(*broker, directory);
        assert_eq!(std::mem::replace(&mut self.slots[slot], code), NO_CODE, "a pair has one code");
    }
}
