//! A page: up to 64 packed partitions with consecutive ids in one allocation, which images share.
//!
//! The bytes are the entries in the order of their slots, then a table with the end of each entry. An empty slot needs no memory.
//! Equal pages have equal bytes. What an entry means is in `partition.rs`.

use std::sync::Arc;

/// The number of slots of a page.
pub(crate) const SLOTS: i32 = u64::BITS as i32;
const END_BYTES: usize = size_of::<u32>();

#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Page {
    /// One bit for each slot that has an entry.
    used: u64,
    bytes: Arc<[u8]>,
}

/// Collects changes of one page, so that consecutive records copy it only once. Its buffers are used again for the next page.
#[derive(Clone)]
pub(crate) struct PageEditor {
    base: Page,
    /// One bit for each slot whose entry is in `entries`.
    edited: u64,
    entries: Box<[Vec<u8>]>,
    spare: Vec<u8>,
    joined: Vec<u8>,
}

impl Page {
    pub(crate) fn len(&self) -> usize {
        self.used.count_ones() as usize
    }

    #[inline(always)]
    pub(crate) fn get(&self, slot: i32) -> Option<&[u8]> {
        (self.used & bit(slot) != 0).then(|| {
            let (ends, index) = (self.ends(), (self.used & (bit(slot) - 1)).count_ones() as usize);
            &self.bytes[start(ends, index)..start(ends, index + 1)]
        })
    }

    /// Slots and entries in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i32, &[u8])> {
        let ends = self.ends();
        slots(self.used)
            .enumerate()
            .map(|(index, slot)| (slot, &self.bytes[start(ends, index)..start(ends, index + 1)]))
    }

    fn ends(&self) -> &[[u8; END_BYTES]] {
        self.bytes[self.bytes.len() - self.len() * END_BYTES..].as_chunks().0
    }
}

impl PageEditor {
    /// Forgets all changes, and begins with this page.
    pub(crate) fn begin(&mut self, base: Page) {
        (self.base, self.edited) = (base, 0);
    }

    /// Replaces the entry of a slot with what `write` appends. It gets the present entry. An error changes nothing.
    #[inline(always)]
    pub(crate) fn set<E>(
        &mut self,
        slot: i32,
        write: impl FnOnce(Option<&[u8]>, &mut Vec<u8>) -> Result<(), E>,
    ) -> Result<(), E> {
        let entry = &mut self.entries[slot as usize];
        let is_edited = self.edited & bit(slot) != 0;
        let (present, out) =
            if is_edited { (Some(&entry[..]), &mut self.spare) } else { (self.base.get(slot), &mut *entry) };
        out.clear();
        write(present, out)?;
        if is_edited {
            std::mem::swap(entry, &mut self.spare);
        }
        self.edited |= bit(slot);
        Ok(())
    }

    /// The page with all changes. `None` if there are none.
    pub(crate) fn finish(&mut self) -> Option<Page> {
        let (base, edited) = (std::mem::take(&mut self.base), std::mem::take(&mut self.edited));
        if edited == 0 {
            return None;
        }
        let (used, old_ends, joined) = (base.used | edited, base.ends(), &mut self.joined);
        let mut ends = [[0; END_BYTES]; SLOTS as usize];
        // Unchanged neighbours are copied together: `kept` are the old bytes that wait for their copy.
        let (mut kept, mut old_entries) = (0..0, 0);
        joined.clear();
        for (slot, end) in slots(used).zip(&mut ends) {
            old_entries += usize::from(base.used & bit(slot) != 0);
            let old_end = start(old_ends, old_entries);
            if edited & bit(slot) != 0 {
                if !kept.is_empty() {
                    joined.extend_from_slice(&base.bytes[kept.clone()]);
                }
                joined.extend_from_slice(&self.entries[slot as usize]);
                kept.start = old_end;
            }
            kept.end = old_end;
            *end = u32::try_from(joined.len() + kept.len()).expect("partitions are small").to_ne_bytes();
        }
        joined.extend_from_slice(&base.bytes[kept]);
        joined.extend_from_slice(ends[..used.count_ones() as usize].as_flattened());
        Some(Page { used, bytes: joined.as_slice().into() })
    }
}

impl Default for PageEditor {
    fn default() -> PageEditor {
        let entries = vec![Vec::new(); SLOTS as usize].into();
        PageEditor { base: Page::default(), edited: 0, entries, spare: Vec::new(), joined: Vec::new() }
    }
}

fn bit(slot: i32) -> u64 {
    1 << slot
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
