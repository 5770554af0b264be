//! New topics that are not in the trees yet.
//!
//! A snapshot has its topics in hash order. Inserted one by one, each of them misses the cache at every level of two trees, and
//! ten times as many topics take twenty times as long. So they are collected here, and the trees are built from sorted lists.

use crate::name_order::name_order;
use crate::prefetch::{prefetched, touch_bytes};
use crate::topics::{Topic, Topics};
use foldhash::HashSet;
use kraftlog_codecs::uuid::Uuid;
use std::hash::BuildHasher;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct NewTopics {
    topics: Vec<Topic>,
    /// Of all ids and names, also of refused topics.
    hashes: HashSet<u64>,
}

impl NewTopics {
    pub(crate) fn len(&self) -> usize {
        self.topics.len()
    }

    /// Must come before `push`. False if a topic here may have this id or this name.
    pub(crate) fn claim(&mut self, topic: &Topic) -> bool {
        let hasher = self.hashes.hasher();
        let hashes = [hasher.hash_one(topic.id()), hasher.hash_one(topic.name())];
        hashes.map(|hash| self.hashes.insert(hash)) == [true; 2]
    }

    pub(crate) fn push(&mut self, topic: Topic) {
        self.topics.push(topic);
    }

    /// The newest topic, if it has this id. Partitions usually follow their topic.
    pub(crate) fn last(&mut self, id: Uuid) -> Option<&mut Topic> {
        self.topics.last_mut().filter(|last| last.id() == id)
    }

    pub(crate) fn move_to(&mut self, trees: &mut Topics) {
        if self.hashes.is_empty() {
            return;
        }
        let topics = std::mem::take(self).topics;
        let count = trees.len() + topics.len();
        let by_name = name_order(topics.len(), |index| topics[index].name().as_bytes())
            .into_iter()
            .map(|index| &topics[index]);
        let by_name = prefetched(by_name, |topic| touch_bytes(topic.name()));
        trees
            .ids
            .insert_sorted(topics.len(), by_name.map(|topic| (Arc::clone(topic.shared_name()), topic.id())));
        trees.by_id.insert_all(topics);
        assert_eq!((trees.by_id.len(), trees.ids.len()), (count, count), "ids and names are unique");
    }
}
