//! Topics and their pages of partitions. `topic_editor.rs` changes them.
//!
//! Invariant: `by_id` and `ids` contain the same topics.

use crate::error::Conflict;
use crate::hash_index::{HashIndex, hash_of};
use crate::map::Change;
use crate::name_order::name_order;
use crate::page::{Page, PageIter, SLOTS};
use crate::page_editor::PageEditor;
use crate::partition::Partition;
use crate::prefetch::{WINDOW, touch_all, touch_bytes};
use crate::stored_page::StoredPage;
use crate::tree::{Iter, Tree};
use crate::trie::{Trie, Value};
use kraftlog_codecs::metadata::{PartitionChangeRecord, ReplicaTable};
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::sync::Arc;

/// The topics of an image.
#[derive(Clone, Default)]
pub struct Topics {
    pub(crate) by_id: Trie<Topic>,
    /// By the hashes of the names.
    pub(crate) ids: HashIndex,
    pub(crate) partition_count: usize,
    /// The table of all pages. An image that never had a topic needs none.
    pub(crate) table: Option<Arc<ReplicaTable>>,
}

/// A topic and its partitions.
#[derive(Clone, PartialEq, Eq)]
pub struct Topic {
    /// Page 0, which may be empty. Most topics have no other, and so need no tree.
    first: StoredPage<TopicHeader>,
}

/// All of a topic except its name and its first page.
#[derive(Clone, PartialEq, Eq)]
struct TopicHeader {
    id: Uuid,
    /// By their numbers.
    later: Tree<i32, StoredPage>,
}

/// The partitions of a topic in the order of their numbers.
pub(crate) struct Partitions<'a> {
    page: Option<PageIter<'a>>,
    later: Iter<'a, i32, StoredPage>,
}

impl Topics {
    /// The topic with this id.
    pub fn by_id(&self, id: Uuid) -> Option<&Topic> {
        self.by_id.get(id)
    }

    /// The topic with this name.
    pub fn by_name(&self, name: &str) -> Option<&Topic> {
        self.by_name_bytes(name.as_bytes())
    }

    /// The topics in the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Topic> {
        self.by_id.iter()
    }

    /// The topics in the order of their names. Each call sorts them, so prefer [`iter`](Topics::iter) if any order will do.
    pub fn iter_by_name(&self) -> impl Iterator<Item = &Topic> {
        let topics = Vec::from_iter(self.iter());
        let order = name_order(topics.len(), |index| topics[index].name_bytes());
        order.into_iter().map(move |index| topics[index])
    }

    #[inline]
    pub(crate) fn by_name_bytes(&self, name: &[u8]) -> Option<&Topic> {
        if self.is_empty() { None } else { self.by_hash(hash_of(name), || name) }
    }

    /// The topic with a name whose hash is known. The name is read only if a topic may have it.
    #[inline]
    pub(crate) fn by_hash<'a>(&self, hash: u64, name: impl Fn() -> &'a [u8]) -> Option<&Topic> {
        self.ids.find(hash, |id| self.by_id(id).filter(|topic| topic.name_bytes() == name()))
    }

    /// Reads what changes in place of one window of partitions will need, as [`prefetch`](crate::prefetch) does.
    pub(crate) fn touch(&self, partitions: impl Iterator<Item = (Uuid, i32)>) {
        let mut ids = [0; WINDOW];
        let topics = self.by_id.search_window(partitions.zip(&mut ids).map(|((topic_id, id), place)| {
            *place = id;
            topic_id
        }));
        touch_all(topics.into_iter().flatten(), Topic::touch);

        let entries: [_; WINDOW] = std::array::from_fn(|at| topics[at]?.entry(ids[at]));
        touch_all(entries.into_iter().flatten(), touch_bytes);
    }

    /// Reads what copies of one window of topics will need.
    pub(crate) fn touch_for_copies(&self, ids: impl Iterator<Item = Uuid>) {
        let topics = self.by_id.search_window(ids);
        touch_all(topics.into_iter().flatten(), Topic::touch_whole);
    }

    /// The topics that `after` does not share with these, in the order of their ids. Some may be equal in both.
    pub(crate) fn unshared<'a>(&'a self, after: &'a Topics) -> impl Iterator<Item = Change<&'a Topic>> {
        self.by_id.unshared(&after.by_id)
    }

    /// The number of topics.
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// True if there are no topics.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number of partitions of all topics.
    pub fn partition_count(&self) -> usize {
        self.partition_count
    }
}

impl Topic {
    /// The id.
    #[inline]
    pub fn id(&self) -> Uuid {
        self.first.extra().id
    }

    /// The name.
    pub fn name(&self) -> &str {
        str::from_utf8(self.name_bytes()).expect("`new` got a text")
    }

    /// The partition with this number.
    pub fn partition(&self, id: i32) -> Option<Partition<'_>> {
        self.page(id.div_euclid(SLOTS))?.get(id)
    }

    /// The partitions in the order of their numbers.
    pub fn partitions(&self) -> impl Iterator<Item = Partition<'_>> {
        self.partition_iter()
    }

    /// The number of partitions.
    pub fn partition_count(&self) -> usize {
        self.pages().map(|(_, page)| page.len()).sum()
    }

    /// The number of [settled replicas](Partition::settled_replicas) of its first partition.
    pub fn replication_factor(&self) -> usize {
        self.partitions().next().map_or(0, |first| first.settled_replicas().count())
    }
}

impl Topic {
    pub(crate) fn new(id: Uuid, name: &str, first: Page<'_>) -> Topic {
        Topic { first: StoredPage::new(first, name.as_bytes(), TopicHeader { id, later: Tree::default() }) }
    }

    #[inline(always)]
    pub(crate) fn name_bytes(&self) -> &[u8] {
        self.first.name()
    }

    #[inline(always)]
    pub(crate) fn first_page(&self) -> Page<'_> {
        self.first.page()
    }

    #[inline(always)]
    pub(crate) fn later_pages(&self) -> &Tree<i32, StoredPage> {
        &self.first.extra().later
    }

    #[inline(always)]
    pub(crate) fn page(&self, number: i32) -> Option<Page<'_>> {
        if number == 0 {
            Some(self.first_page())
        } else {
            self.later_pages().get(&number).map(StoredPage::page)
        }
    }

    /// The pages that have partitions, with their numbers.
    pub(crate) fn pages(&self) -> impl Iterator<Item = (i32, Page<'_>)> {
        let first = Some((0, self.first_page())).filter(|(_, page)| page.used != 0);
        first.into_iter().chain(self.later_pages().iter().map(|(number, page)| (*number, page.page())))
    }

    pub(crate) fn partition_iter(&self) -> Partitions<'_> {
        Partitions { page: Some(self.first_page().iter(0)), later: self.later_pages().iter() }
    }

    /// The packed form of a partition.
    #[inline(always)]
    pub(crate) fn entry(&self, id: i32) -> Option<&[u8]> {
        self.page(id.div_euclid(SLOTS))?.entry(id)
    }

    /// Returns the number of added partitions.
    pub(crate) fn set_page(&mut self, number: i32, page: Page<'_>) -> usize {
        let old = self.page(number).map_or(0, |old| old.used);
        assert!(page.used != 0 && old & !page.used == 0, "a page has partitions, and loses none");
        assert!(page.has_table_of(self.first_page()), "all pages of an image have one table");

        let added = (page.used & !old).count_ones() as usize;
        if number == 0 {
            self.first.replace(page);
        } else {
            self.first.extra_mut().later.insert(number, StoredPage::new(page, &[], ()));
        }
        added
    }

    /// As [`PageEditor::change`].
    pub(crate) fn change(
        &mut self,
        editor: &mut PageEditor,
        record: &PartitionChangeRecord<'_>,
    ) -> Result<(), Conflict> {
        let PartitionChangeRecord { topic_id, partition_id, .. } = *record;
        match partition_id.div_euclid(SLOTS) {
            0 => editor.change(&mut self.first, record),
            number => {
                let page = self.first.extra_mut().later.get_mut(&number);
                editor.change(page.ok_or(Conflict::UnknownPartition { topic_id, partition_id })?, record)
            }
        }
    }

    /// Restores an earlier [`entry`](Self::entry) of a partition.
    pub(crate) fn restore(&mut self, editor: &mut PageEditor, id: i32, entry: &[u8]) {
        match id.div_euclid(SLOTS) {
            0 => editor.restore(&mut self.first, id, entry),
            number => {
                let page = self.first.extra_mut().later.get_mut(&number);
                editor.restore(page.expect("a change removes no page"), id, entry);
            }
        }
    }

    /// For [`prefetch`](crate::prefetch): all but the entries of the first page.
    #[inline(always)]
    pub(crate) fn touch(&self) -> usize {
        self.first.touch() ^ touch_bytes(self.id().0)
    }
}

impl Value for Topic {
    #[inline(always)]
    fn id(&self) -> Uuid {
        self.id()
    }

    #[inline(always)]
    fn is_same(&self, other: &Topic) -> bool {
        self.first.is_same(&other.first)
    }

    #[inline(always)]
    fn touch_count(&self) -> usize {
        self.first.touch_count()
    }

    #[inline(always)]
    fn touch_whole(&self) -> usize {
        self.first.touch_whole() ^ touch_bytes(self.id().0)
    }
}

impl<'a> Partitions<'a> {
    /// The page with the next partition.
    #[inline(always)]
    pub(crate) fn page(&mut self) -> Option<&mut PageIter<'a>> {
        if self.page.as_ref().is_none_or(PageIter::is_empty) {
            self.page = self.later.next().map(|(number, page)| page.page().iter(*number));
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

impl PartialEq for Topics {
    fn eq(&self, other: &Topics) -> bool {
        self.partition_count == other.partition_count && self.by_id == other.by_id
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
        f.debug_struct("Topic").field("name", &self.name()).field("id", &self.id()).finish_non_exhaustive()
    }
}
