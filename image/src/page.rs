//! A page: up to 64 packed partitions with consecutive ids in one allocation, which images share.
//!
//! The bytes are the entries in the order of their slots, then a table with the end of each entry. An empty slot needs no memory.
//! What an entry means is in `partition.rs`.

use crate::error::Conflict;
use crate::partition::Partition;
use crate::placements::Placements;
use kraftlog_codecs::metadata::PartitionChangeRecord;
use std::sync::Arc;

/// The number of slots of a page.
pub(crate) const SLOTS: i32 = u64::BITS as i32;
const END_BYTES: usize = size_of::<u32>();

#[derive(Clone)]
pub(crate) struct Page {
    /// One bit for each slot that has an entry.
    used: u64,
    bytes: Arc<[u8]>,
    /// The table that the entries refer to.
    placements: Arc<Placements>,
}

/// A page that can be changed, so that consecutive records copy it only once. Its buffers are used again for the next page.
#[derive(Clone, Default)]
pub(crate) struct PageEditor {
    used: u64,
    entries: Vec<u8>,
    ends: Vec<[u8; END_BYTES]>,
    is_edited: bool,
    /// An entry before it gets its place.
    spare: Vec<u8>,
}

impl Page {
    pub(crate) fn len(&self) -> usize {
        self.used.count_ones() as usize
    }

    /// The partition with this id, which must belong to this page.
    pub(crate) fn get(&self, id: i32) -> Option<Partition<'_>> {
        let (index, is_used) = find(self.used, id);
        is_used.then(|| self.unpack(id, index))
    }

    /// The partitions in ascending order, if the page has this number.
    pub(crate) fn iter(&self, number: i32) -> impl Iterator<Item = Partition<'_>> {
        slots(self.used).enumerate().map(move |(index, slot)| self.unpack(number * SLOTS + slot, index))
    }

    fn unpack(&self, id: i32, index: usize) -> Partition<'_> {
        let (entries, ends) = self.parts();
        Partition::unpack(id, &entries[start(ends, index)..start(ends, index + 1)], &self.placements)
    }

    fn parts(&self) -> (&[u8], &[[u8; END_BYTES]]) {
        let (entries, ends) = self.bytes.split_at(self.bytes.len() - self.len() * END_BYTES);
        (entries, ends.as_chunks().0)
    }
}

impl PartialEq for Page {
    fn eq(&self, other: &Page) -> bool {
        if Arc::ptr_eq(&self.placements, &other.placements) {
            self.used == other.used && self.bytes == other.bytes
        } else {
            self.iter(0).eq(other.iter(0))
        }
    }
}

impl Eq for Page {}

impl PageEditor {
    /// Forgets all changes, and begins with this page or an empty one. The other calls must get its table of placements.
    pub(crate) fn begin(&mut self, base: Option<&Page>) {
        let (entries, ends) = base.map(Page::parts).unwrap_or_default();
        entries.clone_into(&mut self.entries);
        ends.clone_into(&mut self.ends);
        (self.used, self.is_edited) = (base.map_or(0, |page| page.used), false);
    }

    /// Adds or replaces a partition. An error changes nothing.
    #[inline(always)]
    pub(crate) fn set(&mut self, partition: &Partition<'_>, placements: &Placements) -> Result<(), Conflict> {
        // In a snapshot, each partition comes after all others of its page.
        let is_last = self.used < bit(partition.id);
        partition.pack(placements, if is_last { &mut self.entries } else { &mut self.spare })?;
        if is_last {
            self.ends.push(end(self.entries.len()));
            (self.used, self.is_edited) = (self.used | bit(partition.id), true);
        } else {
            self.place_spare(partition.id);
        }
        Ok(())
    }

    /// Changes a partition. An error changes nothing.
    pub(crate) fn change(
        &mut self,
        record: &PartitionChangeRecord<'_>,
        placements: &Placements,
    ) -> Result<(), Conflict> {
        let PartitionChangeRecord { topic_id, partition_id, .. } = *record;
        let (index, true) = find(self.used, partition_id) else {
            return Err(Conflict::UnknownPartition { topic_id, partition_id });
        };
        let packed = &self.entries[start(&self.ends, index)..start(&self.ends, index + 1)];
        Partition::unpack(partition_id, packed, placements)
            .changed(record)
            .pack(placements, &mut self.spare)?;
        self.place_spare(partition_id);
        Ok(())
    }

    /// The page with all changes. `None` if there are none. The next call must be `begin`.
    pub(crate) fn finish(&mut self, placements: &Arc<Placements>) -> Option<Page> {
        self.is_edited.then(|| {
            self.entries.extend_from_slice(self.ends.as_flattened());
            Page { used: self.used, bytes: self.entries[..].into(), placements: Arc::clone(placements) }
        })
    }

    fn place_spare(&mut self, id: i32) {
        let (index, is_used) = find(self.used, id);
        if !is_used {
            self.ends.insert(index, end(start(&self.ends, index)));
        }
        let old = start(&self.ends, index)..start(&self.ends, index + 1);
        if old.len() != self.spare.len() {
            for later in &mut self.ends[index..] {
                *later = end(u32::from_ne_bytes(*later) as usize + self.spare.len() - old.len());
            }
        }
        self.entries.splice(old, self.spare.drain(..));
        (self.used, self.is_edited) = (self.used | bit(id), true);
    }
}

/// The bit for the slot of a partition.
fn bit(id: i32) -> u64 {
    1 << id.rem_euclid(SLOTS)
}

/// The index for the entry of a partition, and whether the entry exists.
fn find(used: u64, id: i32) -> (usize, bool) {
    ((used & (bit(id) - 1)).count_ones() as usize, used & bit(id) != 0)
}

#[inline]
fn end(position: usize) -> [u8; END_BYTES] {
    u32::try_from(position).expect("partitions are small").to_ne_bytes()
}

/// The slots of these bits in ascending order.
fn slots(mut bits: u64) -> impl Iterator<Item = i32> {
    std::iter::from_fn(move || {
        let slot = bits.trailing_zeros().cast_signed();
        bits &= bits.checked_sub(1)?;
        Some(slot)
    })
}

/// Where the entry with this index starts, which is the end of the one before it.
fn start(ends: &[[u8; END_BYTES]], index: usize) -> usize {
    index.checked_sub(1).map_or(0, |before| u32::from_ne_bytes(ends[before]) as usize)
}
