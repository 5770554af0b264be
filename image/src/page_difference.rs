//! The slots in which two pages differ, by their packed bytes.

use crate::map::Change;
use crate::page::{Page, bit, each_slot};

impl Change<Page<'_>> {
    /// One bit for each slot whose packed form is not the same in both pages. The partitions can still be equal, because one
    /// partition has several forms, and the codes of two tables cannot be compared.
    pub(crate) fn unequal_slots(self) -> u64 {
        let used = self.iter().fold(0, |used, page| used | page.used);
        let (Some(one), Some(other)) = (self.before, self.after) else { return used };
        if !one.has_table_of(other) {
            return used;
        }
        if std::ptr::eq(one.bytes, other.bytes) {
            return 0;
        }

        let ends = one.ends();
        if one.used != other.used || ends != other.ends() {
            let unequal = each_slot(used).filter(|slot| one.entry(*slot) != other.entry(*slot));
            return unequal.fold(0, |slots, slot| slots | bit(slot));
        }

        // Most changes move no entry. One pass over all bytes is then faster than a comparison for each entry.
        let (mut unequal, mut next) = (0, next_difference(one.bytes, other.bytes, 0));
        for (index, slot) in each_slot(used).enumerate() {
            let Some(at) = next else { break };
            if at < ends.get(index) {
                unequal |= bit(slot);
                next = next_difference(one.bytes, other.bytes, ends.get(index));
            }
        }
        unequal
    }
}

impl PartialEq for Page<'_> {
    fn eq(&self, other: &Self) -> bool {
        let pages = Change { before: Some(*self), after: Some(*other) };
        each_slot(pages.unequal_slots()).all(|slot| self.get(slot) == other.get(slot))
    }
}

/// The first place from `start` on at which two slices of one length differ.
#[inline(always)]
fn next_difference(one: &[u8], other: &[u8], start: usize) -> Option<usize> {
    const CHUNK: usize = 16;
    let chunks = one[start..].as_chunks::<CHUNK>().0.iter().zip(other[start..].as_chunks().0);

    let mut at = start;
    for (one, other) in chunks {
        let bits = u128::from_le_bytes(*one) ^ u128::from_le_bytes(*other);
        if bits != 0 {
            return Some(at + (bits.trailing_zeros() / u8::BITS) as usize);
        }
        at += CHUNK;
    }
    (at..one.len()).find(|at| one[*at] != other[*at])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page_editor::PageEditor;
    use crate::partition::Partition;
    use crate::stored_page::StoredPage;

    /// An epoch of 70,000 needs a larger entry.
    fn page(editor: &mut PageEditor, epochs: impl Fn(i32) -> i32) -> StoredPage {
        editor.begin(None);
        for id in 0..50 {
            editor
                .set(&Partition { id, leader: -1, leader_epoch: epochs(id), ..Partition::default() })
                .unwrap();
        }
        StoredPage::new(editor.finish().unwrap(), &[], ())
    }

    #[test]
    fn only_the_changed_slots_need_to_be_unpacked_also_if_the_entries_have_moved() {
        let mut editor = PageEditor::new(&Default::default());
        let before = page(&mut editor, |_| 0);

        for (first, second) in (0..50).flat_map(|first| (first..50).map(move |second| (first, second))) {
            for epoch in [1, 70_000] {
                let after = page(&mut editor, |id| if id == first || id == second { epoch } else { 0 });
                let pages = Change { before: Some(before.page()), after: Some(after.page()) };
                assert_eq!(pages.unequal_slots(), bit(first) | bit(second));
            }
        }
    }
}
