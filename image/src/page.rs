//! A page: up to 64 packed partitions with consecutive ids in one allocation, which images share.
//!
//! The bytes are the entries in the order of their slots, then a table with the end of each entry. An empty slot needs no memory.
//! An end has two bytes, or four in a page that is too large for that. What an entry means is in `entry.rs`.

use crate::entry::{EntryPacker, has_replica, unpack, unpack_short};
use crate::error::Conflict;
use crate::partition::Partition;
use crate::prefetch::touch_bytes;
use kraftlog_codecs::metadata::{CodeReader, PartitionChangeRecord, ReplicaTable};
use std::ops::Range;
use std::sync::Arc;

/// The number of slots of a page.
pub(crate) const SLOTS: i32 = u64::BITS as i32;
/// The largest page whose ends have two bytes.
const SMALL_BYTES_MAX: usize = u16::MAX as usize;

#[derive(Clone)]
pub(crate) struct Page {
    /// One bit for each slot that has an entry. There is at least one.
    used: u64,
    bytes: Arc<[u8]>,
    reader: CodeReader,
}

/// The partitions of a page in ascending order.
pub(crate) struct PageIter<'a> {
    page: &'a Page,
    first_id: i32,
    /// The slots that follow, and the index and the start of the next entry.
    used: u64,
    index: usize,
    start: usize,
    ends: Ends<'a>,
}

#[derive(Clone, Copy)]
enum Ends<'a> {
    Small(&'a [[u8; 2]]),
    Large(&'a [[u8; 4]]),
}

/// A page that can be changed, so that consecutive records copy it only once. Its buffers are used again for the next page.
#[derive(Clone)]
pub(crate) struct PageEditor {
    packer: EntryPacker,
    used: u64,
    entries: Vec<u8>,
    ends: Vec<u32>,
    is_edited: bool,
    /// An entry before it gets its place.
    spare: Vec<u8>,
}

impl Page {
    #[inline(always)]
    pub(crate) fn len(&self) -> usize {
        self.used.count_ones() as usize
    }

    /// The partition with this id, which must belong to this page.
    pub(crate) fn get(&self, id: i32) -> Option<Partition<'_>> {
        Some(unpack(id, self.entry(id)?, &self.reader))
    }

    #[inline(always)]
    pub(crate) fn entry(&self, id: i32) -> Option<&[u8]> {
        Some(&self.bytes[self.place(id)?])
    }

    /// The partitions in ascending order. `number` is the number of this page.
    pub(crate) fn iter(&self, number: i32) -> PageIter<'_> {
        PageIter {
            page: self,
            first_id: number * SLOTS,
            used: self.used,
            index: 0,
            start: 0,
            ends: self.ends(),
        }
    }

    /// One bit for each slot whose partition has this broker as a replica.
    pub(crate) fn slots_of(&self, broker: i32) -> u64 {
        let ends = self.ends();
        let (mut slots, mut start) = (0, 0);
        for (index, slot) in each_slot(self.used).enumerate() {
            let end = ends.get(index);
            slots |= u64::from(has_replica(&self.bytes[start..end], &self.reader, broker)) << slot;
            start = end;
        }
        slots
    }

    /// The partitions in these slots, in ascending order. `number` is the number of this page.
    pub(crate) fn partitions_in(&self, number: i32, slots: u64) -> impl Iterator<Item = Partition<'_>> {
        each_slot(slots).filter_map(move |slot| self.get(number * SLOTS + slot))
    }

    /// For [`prefetch`](crate::prefetch): the count of references and the ends.
    #[inline(always)]
    pub(crate) fn touch(&self) -> usize {
        Arc::strong_count(&self.bytes) ^ touch_bytes(&self.bytes)
    }

    /// For [`prefetch`](crate::prefetch): the entry of this partition.
    #[inline(always)]
    pub(crate) fn touch_entry(&self, id: i32) -> usize {
        self.entry(id).map_or(0, touch_bytes)
    }

    /// Where the entry of a partition is.
    #[inline(always)]
    fn place(&self, id: i32) -> Option<Range<usize>> {
        let ((index, is_used), ends) = (find(self.used, id), self.ends());
        is_used.then(|| index.checked_sub(1).map_or(0, |before| ends.get(before))..ends.get(index))
    }

    #[inline(always)]
    fn ends(&self) -> Ends<'_> {
        let last = |end_bytes: usize| &self.bytes[self.bytes.len() - self.len() * end_bytes..];
        if self.bytes.len() <= SMALL_BYTES_MAX {
            Ends::Small(last(2).as_chunks().0)
        } else {
            Ends::Large(last(4).as_chunks().0)
        }
    }
}

impl PartialEq for Page {
    fn eq(&self, other: &Page) -> bool {
        let has_same_codes = Arc::ptr_eq(self.reader.table(), other.reader.table());
        self.used == other.used
            && ((has_same_codes && self.bytes == other.bytes) || self.iter(0).eq(other.iter(0)))
    }
}

impl Eq for Page {}

impl Ends<'_> {
    #[inline(always)]
    fn get(self, index: usize) -> usize {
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
        let (entry, reader) = (&self.page.bytes[self.start..end], &self.page.reader);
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

impl PageEditor {
    /// An editor for the pages that have this table.
    pub(crate) fn new(table: &Arc<ReplicaTable>) -> PageEditor {
        let packer = EntryPacker::new(Arc::clone(table));
        PageEditor {
            packer,
            used: 0,
            entries: Vec::new(),
            ends: Vec::new(),
            is_edited: false,
            spare: Vec::new(),
        }
    }

    pub(crate) fn table(&self) -> &Arc<ReplicaTable> {
        self.packer.codes.table()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.used == 0
    }

    /// Forgets all changes, and begins with this page or an empty one.
    pub(crate) fn begin(&mut self, base: Option<&Page>) {
        self.entries.clear();
        self.ends.clear();
        (self.used, self.is_edited) = (base.map_or(0, |page| page.used), false);
        if let Some(page) = base {
            self.assert_table_of(page);
            let ends = page.ends();
            self.ends.extend((0..page.len()).map(|index| ends.get(index) as u32));
            self.entries.extend_from_slice(&page.bytes[..ends.get(page.len() - 1)]);
        }
    }

    /// Adds or replaces a partition. An error changes nothing.
    pub(crate) fn set(&mut self, partition: &Partition<'_>) -> Result<(), Conflict> {
        partition.check()?;
        if self.used < bit(partition.id) {
            self.packer.pack(partition, &mut self.entries);
            self.end_last(partition.id);
        } else {
            self.spare.clear();
            self.packer.pack(partition, &mut self.spare);
            self.place_spare(partition.id);
        }
        Ok(())
    }

    /// As `set`, for the partitions of a snapshot: each comes after all others of its page, and has the usual form. For any other,
    /// this returns false and changes nothing.
    #[inline(always)]
    pub(crate) fn push_usual(&mut self, partition: &Partition<'_>) -> bool {
        let start = self.entries.len();
        let is_pushed = self.used < bit(partition.id)
            && partition.check().is_ok()
            && self.packer.pack_usual(partition, &mut self.entries).is_some();
        if is_pushed {
            self.end_last(partition.id)
        } else {
            self.entries.truncate(start)
        }
        is_pushed
    }

    /// Changes a partition of this page, in place if no other image has the page and the entry keeps its size. An error changes
    /// nothing. The editor must not have another page open.
    pub(crate) fn change(
        &mut self,
        page: Option<&mut Page>,
        record: &PartitionChangeRecord<'_>,
    ) -> Result<(), Conflict> {
        let PartitionChangeRecord { topic_id, partition_id, .. } = *record;
        let Some((place, page)) = page.and_then(|page| Some((page.place(partition_id)?, page))) else {
            return Err(Conflict::UnknownPartition { topic_id, partition_id });
        };
        self.assert_table_of(page);
        let entry = &page.bytes[place.clone()];
        self.spare.clear();
        if self.packer.pack_changed(entry, &page.reader, record, &mut self.spare).is_none() {
            let partition = unpack(partition_id, entry, &page.reader).changed(record);
            partition.check()?;
            self.spare.clear();
            self.packer.pack(&partition, &mut self.spare);
        }
        if self.spare.len() == place.len() {
            Arc::make_mut(&mut page.bytes)[place].copy_from_slice(&self.spare);
        } else {
            self.rebuild_with_spare(page, partition_id);
        }
        Ok(())
    }

    /// Takes a [`change`](PageEditor::change) back.
    pub(crate) fn restore(&mut self, page: &mut Page, id: i32, entry: &[u8]) {
        entry.clone_into(&mut self.spare);
        self.rebuild_with_spare(page, id);
    }

    fn rebuild_with_spare(&mut self, page: &mut Page, id: i32) {
        self.begin(Some(page));
        self.place_spare(id);
        page.bytes = self.seal();
    }

    /// The page with all changes. `None` if there are none. The next call must be `begin` or `change`.
    pub(crate) fn finish(&mut self) -> Option<Page> {
        self.is_edited.then(|| Page {
            used: self.used,
            bytes: self.seal(),
            reader: CodeReader::new(Arc::clone(self.table())),
        })
    }

    /// Appends the ends to the entries, so `begin` must follow.
    fn seal(&mut self) -> Arc<[u8]> {
        let entries = self.entries.len();
        assert!(u32::try_from(entries).is_ok(), "a page has {entries} bytes");
        if entries + self.ends.len() * 2 <= SMALL_BYTES_MAX {
            self.entries.extend(self.ends.iter().flat_map(|end| (*end as u16).to_ne_bytes()));
        } else {
            self.entries.extend(self.ends.iter().flat_map(|end| end.to_ne_bytes()));
        }
        self.entries[..].into()
    }

    #[inline(always)]
    fn end_last(&mut self, id: i32) {
        self.ends.push(self.entries.len() as u32);
        (self.used, self.is_edited) = (self.used | bit(id), true);
    }

    fn place_spare(&mut self, id: i32) {
        let (index, is_used) = find(self.used, id);
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        if !is_used {
            self.ends.insert(index, start);
        }
        let (old, new) = (start..self.ends[index], self.spare.len() as u32);
        self.ends[index..].iter_mut().for_each(|end| *end = *end - old.end + start + new);
        self.entries.splice(old.start as usize..old.end as usize, self.spare.drain(..));
        (self.used, self.is_edited) = (self.used | bit(id), true);
    }

    fn assert_table_of(&self, page: &Page) {
        assert!(Arc::ptr_eq(page.reader.table(), self.table()), "all pages of an image have one table");
    }
}

/// The bit for the slot of a partition.
#[inline(always)]
fn bit(id: i32) -> u64 {
    1 << id.rem_euclid(SLOTS)
}

/// The slots whose bits are set, in ascending order.
#[inline(always)]
fn each_slot(mut slots: u64) -> impl Iterator<Item = i32> {
    std::iter::from_fn(move || {
        let slot = slots.trailing_zeros().cast_signed();
        slots &= slots.checked_sub(1)?;
        Some(slot)
    })
}

/// The index for the entry of a partition, and whether the entry exists.
#[inline(always)]
fn find(used: u64, id: i32) -> (usize, bool) {
    ((used & (bit(id) - 1)).count_ones() as usize, used & bit(id) != 0)
}
