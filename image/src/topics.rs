//! Topics and their pages of partitions. `topic_editor.rs` changes them.
//!
//! Invariant: `by_id` and `ids` contain the same topics.

use crate::map::{Change, Map};
use crate::page::{Page, PageIter, SLOTS};
use crate::partition::Partition;
use crate::prefetch::{WINDOW, touch_all};
use crate::tree::{Iter, Tree};
use kraftlog_codecs::metadata::ReplicaTable;
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::sync::Arc;

/// The topics of an image.
#[derive(Clone, Default)]
pub struct Topics {
    pub(crate) by_id: Map<Uuid, Topic>,
    pub(crate) ids: Tree<Arc<str>, Uuid>,
    pub(crate) partition_count: usize,
    /// The table of all pages. An image that never had a topic needs none.
    pub(crate) table: Option<Arc<ReplicaTable>>,
}

/// A topic and its partitions.
#[derive(Clone, PartialEq, Eq)]
pub struct Topic {
    pub(crate) id: Uuid,
    pub(crate) name: Arc<str>,
    pub(crate) pages: Pages,
}

/// The pages of a topic by their numbers.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Pages {
    /// Page 0. Most topics have no other, and so need no tree.
    first: Option<Page>,
    later: Map<i32, Page>,
}

/// The partitions of a topic in the order of their numbers.
pub(crate) struct Partitions<'a> {
    page: Option<PageIter<'a>>,
    later: Iter<'a, i32, Arc<Page>>,
}

impl Topics {
    /// The topic with this id.
    pub fn by_id(&self, id: Uuid) -> Option<&Topic> {
        self.by_id.get(&id)
    }

    /// The topic with this name.
    pub fn by_name(&self, name: &str) -> Option<&Topic> {
        self.by_id(*self.ids.get(name)?)
    }

    /// The topics in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Topic> {
        self.by_id.values()
    }

    /// The topics in the order of their names.
    pub fn iter_by_name(&self) -> impl Iterator<Item = &Topic> {
        self.ids.iter().map(|(_, id)| self.by_id(*id).expect("both maps have the same topics"))
    }

    /// Reads what changes of one window of partitions will need, as [`prefetch`](crate::prefetch) does.
    /// Returns their topics.
    pub(crate) fn touch(
        &self,
        partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> [Option<&Arc<Topic>>; WINDOW] {
        let (mut topic_ids, mut ids, mut count) = ([Uuid::ZERO; WINDOW], [0; WINDOW], 0);
        for partition in partitions.take(WINDOW) {
            (topic_ids[count], ids[count]) = partition;
            count += 1;
        }

        let topics = self.by_id.0.get_window(&topic_ids[..count]);
        touch_all(topics.into_iter().flatten(), |topic| Arc::strong_count(topic) ^ topic.pages.later.len());

        let pages: [_; WINDOW] =
            std::array::from_fn(|at| Some((topics[at]?.pages.get(ids[at].div_euclid(SLOTS))?, ids[at])));
        touch_all(pages.iter().flatten(), |(page, _)| page.touch());
        touch_all(pages.iter().flatten(), |(page, id)| page.touch_entry(*id));
        topics
    }

    /// The number of topics.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// True if there are no topics.
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// The number of partitions of all topics.
    pub fn partition_count(&self) -> usize {
        self.partition_count
    }
}

impl Topic {
    /// The id.
    pub fn id(&self) -> Uuid {
        self.id
    }

    /// The name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The partition with this number.
    pub fn partition(&self, id: i32) -> Option<Partition<'_>> {
        self.pages.get(id.div_euclid(SLOTS))?.get(id)
    }

    /// The partitions in the order of their numbers.
    pub fn partitions(&self) -> impl Iterator<Item = Partition<'_>> {
        self.pages.partitions()
    }

    /// The number of partitions.
    pub fn partition_count(&self) -> usize {
        self.pages.iter().map(|(_, page)| page.len()).sum()
    }

    /// The number of [settled replicas](Partition::settled_replicas) of its first partition.
    pub fn replication_factor(&self) -> usize {
        self.partitions().next().map_or(0, |first| first.settled_replicas().count())
    }
}

impl Pages {
    pub(crate) fn get(&self, number: i32) -> Option<&Page> {
        if number == 0 { self.first.as_ref() } else { self.later.get(&number) }
    }

    pub(crate) fn get_mut(&mut self, number: i32) -> Option<&mut Page> {
        if number == 0 { self.first.as_mut() } else { self.later.get_mut(&number) }
    }

    /// Returns how many partitions the page has in addition to the one that it replaces.
    pub(crate) fn set(&mut self, number: i32, page: Page) -> usize {
        let added = page.len() - self.get(number).map_or(0, Page::len);
        if number == 0 {
            self.first = Some(page)
        } else {
            self.later.insert(number, page)
        }
        added
    }

    /// For [`prefetch`](crate::prefetch): what a topic needs to list its pages.
    pub(crate) fn touch(&self) -> usize {
        self.first.as_ref().map_or(0, Page::len) ^ self.later.len()
    }

    pub(crate) fn partitions(&self) -> Partitions<'_> {
        Partitions { page: self.first.as_ref().map(|page| page.iter(0)), later: self.later.0.iter() }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&i32, &Page)> {
        self.first.iter().map(|page| (&0, page)).chain(self.later.iter())
    }
}

impl<'a> Partitions<'a> {
    /// The page with the next partition.
    #[inline(always)]
    pub(crate) fn page(&mut self) -> Option<&mut PageIter<'a>> {
        if self.page.as_ref().is_none_or(PageIter::is_empty) {
            self.page = self.later.next().map(|(number, page)| page.iter(*number));
        }
        self.page.as_mut()
    }
}

impl<'a> Iterator for Partitions<'a> {
    type Item = Partition<'a>;

    #[inline]
    fn next(&mut self) -> Option<Partition<'a>> {
        self.page()?.next()
    }
}

impl<'a> Change<&'a Topic> {
    /// The pages that differ, with their numbers.
    pub(crate) fn pages(self) -> impl Iterator<Item = (&'a i32, Change<&'a Page>)> {
        let first = self.and_then(|topic| topic.pages.first.as_ref()).if_different().map(|pages| (&0, pages));
        first.into_iter().chain(self.map(|topic| &topic.pages.later).entries())
    }

    /// The partitions that differ, with their numbers.
    pub(crate) fn partitions(self) -> impl Iterator<Item = (i32, Change<Partition<'a>>)> {
        self.pages().flat_map(|(number, pages)| {
            (0..SLOTS).filter_map(move |slot| {
                let id = number * SLOTS + slot;
                Some((id, pages.and_then(|page| page.get(id)).if_different()?))
            })
        })
    }
}

impl PartialEq for Topics {
    fn eq(&self, other: &Topics) -> bool {
        self.partition_count == other.partition_count && self.by_id == other.by_id && self.ids == other.ids
    }
}

impl Eq for Topics {}

impl fmt::Debug for Topics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter_by_name()).finish()
    }
}

impl fmt::Debug for Topic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Topic").field("name", &self.name).field("id", &self.id).finish_non_exhaustive()
    }
}
