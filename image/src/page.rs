//! A page: up to 64 packed partitions with consecutive ids. `stored_page.rs` owns its bytes, and `page_editor.rs` writes them.
//!
//! The bytes are the entries in the order of their slots, then a table with the end of each entry. An empty slot needs no memory.
//! An end has two bytes, or four in a page that is too large for that. What an entry means is in `entry.rs`.

use crate::entry::{has_replica, unpack, unpack_short};
use crate::partition::Partition;
use kraftlog_codecs::metadata::CodeReader;
use std::ops::Range;
use std::sync::Arc;

/// The number of slots of a page.
pub(crate) const SLOTS: i32 = u64::BITS as i32;
/// The largest page whose ends have two bytes.
pub(crate) const SMALL_BYTES_MAX: usize = u16::MAX as usize;

#[derive(Clone, Copy)]
pub(crate) struct Page<'a> {
    /// One bit for each slot that has an entry. Only the first page of a topic can have none.
    pub(crate) used: u64,
    pub(crate) bytes: &'a [u8],
    pub(crate) reader: &'a CodeReader,
}

/// The partitions of a page in ascending order.
pub(crate) struct PageIter<'a> {
    page: Page<'a>,
    first_id: i32,
    /// The slots that follow, and the index and the start of the next entry.
    used: u64,
    index: usize,
    start: usize,
    ends: Ends<'a>,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Ends<'a> {
    Small(&'a [[u8; 2]]),
    Large(&'a [[u8; 4]]),
}

impl<'a> Page<'a> {
    #[inline(always)]
    pub(crate) fn len(self) -> usize {
        self.used.count_ones() as usize
    }

    /// The partition with this id, which must belong to this page.
    pub(crate) fn get(self, id: i32) -> Option<Partition<'a>> {
        Some(unpack(id, self.entry(id)?, self.reader))
    }

    /// As `get`, but only for the form that most partitions have.
    #[inline(always)]
    pub(crate) fn get_short(self, id: i32) -> Option<Partition<'a>> {
        unpack_short(id, self.entry(id)?, self.reader)
    }

    #[inline(always)]
    pub(crate) fn entry(self, id: i32) -> Option<&'a [u8]> {
        Some(&self.bytes[self.place(id)?])
    }

    /// The partitions in ascending order. `number` is the number of this page.
    pub(crate) fn iter(self, number: i32) -> PageIter<'a> {
        PageIter {
            page: self,
            first_id: number * SLOTS,
            used: self.used,
            index: 0,
            start: 0,
            ends: self.ends(),
        }
    }

    /// The bits of `slots` whose partition has this broker as a replica.
    pub(crate) fn slots_of(self, broker: i32, slots: u64) -> u64 {
        let (ends, mut found) = (self.ends(), 0);
        for (index, slot) in each_slot(self.used).enumerate().filter(|(_, slot)| slots & bit(*slot) != 0) {
            let entry = &self.bytes[ends.range(index)];
            found |= u64::from(has_replica(entry, self.reader, broker)) << slot;
        }
        found
    }

    /// The partitions in these slots, in ascending order. `number` is the number of this page.
    pub(crate) fn partitions_in(self, number: i32, slots: u64) -> impl Iterator<Item = Partition<'a>> {
        each_slot(slots).filter_map(move |slot| self.get(number * SLOTS + slot))
    }

    /// True if the codes of both pages have the same meaning.
    #[inline(always)]
    pub(crate) fn has_table_of(self, other: Page<'_>) -> bool {
        Arc::ptr_eq(self.reader.table(), other.reader.table())
    }

    /// Where the entry of a partition is.
    #[inline(always)]
    pub(crate) fn place(self, id: i32) -> Option<Range<usize>> {
        let ((index, is_used), ends) = (find(self.used, id), self.ends());
        is_used.then(|| ends.range(index))
    }

    #[inline(always)]
    pub(crate) fn ends(self) -> Ends<'a> {
        let last = |end_bytes: usize| &self.bytes[self.bytes.len() - self.len() * end_bytes..];
        if self.bytes.len() <= SMALL_BYTES_MAX {
            Ends::Small(last(2).as_chunks().0)
        } else {
            Ends::Large(last(4).as_chunks().0)
        }
    }
}

impl Ends<'_> {
    #[inline(always)]
    fn range(self, index: usize) -> Range<usize> {
        index.checked_sub(1).map_or(0, |before| self.get(before))..self.get(index)
    }

    #[inline(always)]
    pub(crate) fn get(self, index: usize) -> usize {
        match self {
            Ends::Small(ends) => u16::from_ne_bytes(ends[index]).into(),
            Ends::Large(ends) => u32::from_ne_bytes(ends[index]) as usize,
        }
    }
}

impl<'a> PageIter<'a> {
    /// As `next`. `visit` is compiled twice, so that it does no work for the empty lists of most partitions.
    #[inline(always)]
    pub(crate) fn visit_next<T>(&mut self, visit: impl FnOnce(Partition<'a>) -> T) -> Option<T> {
        let later = self.used & self.used.checked_sub(1)?;
        let (id, end) = (self.first_id + self.used.trailing_zeros().cast_signed(), self.ends.get(self.index));
        let (entry, reader) = (&self.page.bytes[self.start..end], self.page.reader);
        (self.used, self.index, self.start) = (later, self.index + 1, end);
        Some(match unpack_short(id, entry, reader) {
            Some(partition) => visit(partition),
            None => visit(unpack(id, entry, reader)),
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.used == 0
    }
}

impl<'a> Iterator for PageIter<'a> {
    type Item = Partition<'a>;

    #[inline(always)]
    fn next(&mut self) -> Option<Partition<'a>> {
        self.visit_next(|partition| partition)
    }
}

/// The bit for the slot of a partition.
#[inline(always)]
pub(crate) fn bit(id: i32) -> u64 {
    1 << id.rem_euclid(SLOTS)
}

/// The slots whose bits are set, in ascending order.
#[inline(always)]
pub(crate) fn each_slot(mut slots: u64) -> impl Iterator<Item = i32> {
    std::iter::from_fn(move || {
        let slot = slots.trailing_zeros().cast_signed();
        slots &= slots.checked_sub(1)?;
        Some(slot)
    })
}

/// The index for the entry of a partition, and whether the entry exists.
#[inline(always)]
pub(crate) fn find(used: u64, id: i32) -> (usize, bool) {
    ((used & (bit(id) - 1)).count_ones() as usize, used & bit(id) != 0)
}
