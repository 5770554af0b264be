//! The topics, pages, and partitions in which two images may differ.
//!
//! Each step leaves out what it can prove equal without unpacking: first shared nodes of the trie, then shared pages, then
//! entries with equal bytes (`page_difference.rs`). So the cost is that of the changes, if one image was replayed from the other.

use crate::boxed_iter::{BoxedIter, boxed};
use crate::map::Change;
use crate::page::{Page, SLOTS, bit, each_slot};
use crate::partition::Partition;
use crate::stored_page::StoredPage;
use crate::topics::Topic;
use crate::tree_difference::differences;

/// The partitions in which two versions of a topic differ. It is small, because one is made and moved for each topic.
pub(crate) struct DifferentPartitions<'a> {
    number: i32,
    pages: Change<Page<'a>>,
    /// The slots of `pages` that may differ, and are not compared yet.
    slots: u64,
    later: Option<LaterPages<'a>>,
}

type LaterPages<'a> = BoxedIter<'a, (i32, Change<Page<'a>>)>;

impl<'a> Change<&'a Topic> {
    /// True if both images have the topic under one name.
    pub(crate) fn keeps_name(self) -> bool {
        self.before.zip(self.after).is_some_and(|(before, after)| before.name_bytes() == after.name_bytes())
    }

    /// The pages that may differ, with their numbers.
    pub(crate) fn pages(self) -> impl Iterator<Item = (i32, Change<Page<'a>>)> {
        std::iter::once((0, self.map(Topic::first_page))).chain(self.later_pages().into_iter().flatten())
    }

    /// The partitions that differ, with their numbers.
    #[inline(always)]
    pub(crate) fn partitions(self) -> DifferentPartitions<'a> {
        let pages = self.map(Topic::first_page);
        DifferentPartitions { number: 0, pages, slots: pages.unequal_slots(), later: self.later_pages() }
    }

    /// `None` for most topics, which have only one page.
    #[inline(always)]
    fn later_pages(self) -> Option<LaterPages<'a>> {
        let trees = self.map(Topic::later_pages);
        trees.iter().any(|tree| tree.0.is_some()).then(|| {
            boxed(
                differences([trees.before, trees.after])
                    .map(|(number, before, after)| (*number, Change { before, after }.map(StoredPage::page))),
            )
        })
    }
}

impl<'a> Iterator for DifferentPartitions<'a> {
    type Item = (i32, Box<Change<Partition<'a>>>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let Some(slot) = each_slot(self.slots).next() else {
                (self.number, self.pages) = self.later.as_mut()?.next()?;
                self.slots = self.pages.unequal_slots();
                continue;
            };
            self.slots &= !bit(slot);

            let id = self.number * SLOTS + slot;
            let change = unpack_both(self.pages, id);
            if change.before != change.after {
                return Some((id, change));
            }
        }
    }
}

/// Copying two `Partition` values costs more than unpacking them. The compiler writes those of the usual form directly into the box.
#[inline(always)]
fn unpack_both(pages: Change<Page<'_>>, id: i32) -> Box<Change<Partition<'_>>> {
    if let (Some(before), Some(after)) = (pages.before, pages.after)
        && let Some(before) = before.get_short(id)
        && let Some(after) = after.get_short(id)
    {
        return Box::new(Change { before: Some(before), after: Some(after) });
    }
    if let (None, Some(after)) = (pages.before, pages.after)
        && let Some(after) = after.get_short(id)
    {
        return Box::new(Change { before: None, after: Some(after) });
    }
    Box::new(pages.and_then(|page| page.get(id)))
}
