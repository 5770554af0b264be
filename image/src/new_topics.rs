//! New topics that are not in the trees yet.
//!
//! A snapshot has its topics in hash order. Inserted one by one, each of them misses the cache at every level of the trie of ids and
//! the tree of names. So they are collected here, and both are built from sorted lists.

use crate::name_order::name_order;
use crate::topics::{Topic, Topics};
use foldhash::HashSet;
use kraftlog_codecs::uuid::Uuid;
use std::hash::BuildHasher;
use std::sync::Arc;

/// A topic with copies of its keys. So its check and the sorts need not read the topic, which no cache has by then.
pub(crate) struct NewTopic {
    pub(crate) id: Uuid,
    pub(crate) name: Arc<str>,
    pub(crate) topic: Topic,
}

#[derive(Clone, Default)]
pub(crate) struct NewTopics {
    topics: Vec<(Uuid, Topic)>,
    /// In the same order. Each one is taken when the tree of names is built.
    names: Vec<Option<Arc<str>>>,
    /// Of all ids and names, also of refused topics.
    hashes: HashSet<u64>,
}

impl NewTopic {
    pub(crate) fn of(topic: Topic) -> NewTopic {
        NewTopic { id: topic.id(), name: Arc::clone(topic.shared_name()), topic }
    }
}

impl NewTopics {
    pub(crate) fn len(&self) -> usize {
        self.topics.len()
    }

    /// Must come before `push`. False if a topic here may have this id or this name.
    pub(crate) fn claim(&mut self, new: &NewTopic) -> bool {
        let hasher = self.hashes.hasher();
        let hashes = [hasher.hash_one(new.id), hasher.hash_one(&new.name)];
        hashes.map(|hash| self.hashes.insert(hash)) == [true; 2]
    }

    pub(crate) fn push(&mut self, new: NewTopic) {
        self.names.push(Some(new.name));
        self.topics.push((new.id, new.topic));
    }

    /// The newest topic, if it has this id. Partitions usually follow their topic.
    pub(crate) fn last(&mut self, id: Uuid) -> Option<&mut Topic> {
        self.topics.last_mut().filter(|(last, _)| *last == id).map(|(_, topic)| topic)
    }

    pub(crate) fn move_to(&mut self, trees: &mut Topics) {
        if self.hashes.is_empty() {
            return;
        }
        let NewTopics { topics, mut names, .. } = std::mem::take(self);
        let count = trees.len() + topics.len();

        let order =
            name_order(names.len(), |index| names[index].as_deref().expect("none is taken yet").as_bytes());
        let entry = |index: usize| (names[index].take().expect("each index comes once"), topics[index].0);
        trees.ids.insert_sorted(order.len(), order.into_iter().map(entry));

        trees.by_id.insert_all(topics);
        assert_eq!((trees.by_id.len(), trees.ids.len()), (count, count), "ids and names are unique");
    }
}
