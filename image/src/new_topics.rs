//! New topics that are not in the trees yet.
//!
//! A snapshot has its topics in hash order. Inserted one by one, each of them misses the cache at every level of the trie of ids and
//! the index of names. So they are collected here, and both are built from sorted lists.

use crate::hash_index::{Entry, hash_of};
use crate::topics::{Topic, Topics};
use foldhash::HashSet;
use kraftlog_codecs::uuid::Uuid;
use std::hash::BuildHasher;

/// A topic with its keys. So its check and the sorts need not read the topic, which no cache has by then.
pub(crate) struct NewTopic {
    pub(crate) id: Uuid,
    pub(crate) name_hash: u64,
    pub(crate) topic: Topic,
}

#[derive(Clone, Default)]
pub(crate) struct NewTopics {
    topics: Vec<(Uuid, Topic)>,
    names: Vec<Entry>,
    /// Of all ids and names that were claimed, also of refused topics.
    hashes: HashSet<u64>,
}

impl NewTopic {
    pub(crate) fn of(topic: Topic) -> NewTopic {
        NewTopic { id: topic.id(), name_hash: hash_of(topic.name_bytes()), topic }
    }
}

impl NewTopics {
    pub(crate) fn len(&self) -> usize {
        self.topics.len()
    }

    /// In the order of their records.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Topic> {
        self.topics.iter().map(|(_, topic)| topic)
    }

    /// False if a topic here may have this id or this name.
    pub(crate) fn claim(&mut self, new: &NewTopic) -> bool {
        let hashes = [self.hashes.hasher().hash_one(new.id), new.name_hash];
        hashes.map(|hash| self.hashes.insert(hash)) == [true; 2]
    }

    pub(crate) fn push(&mut self, new: NewTopic) {
        self.names.push(Entry::new(new.name_hash, new.id));
        self.topics.push((new.id, new.topic));
    }

    /// The newest topic, if it has this id. Partitions usually follow their topic.
    pub(crate) fn last(&mut self, id: Uuid) -> Option<&mut Topic> {
        self.topics.last_mut().filter(|(last, _)| *last == id).map(|(_, topic)| topic)
    }

    #[inline]
    pub(crate) fn move_to(&mut self, trees: &mut Topics) {
        if !self.topics.is_empty() || !self.hashes.is_empty() {
            let (move_topics, move_names) = std::mem::take(self).moves_to(trees);
            move_topics();
            move_names();
        }
    }

    /// The two halves of `move_to`, which do not depend on each other.
    pub(crate) fn moves_to(self, trees: &mut Topics) -> (impl FnOnce() + Send, impl FnOnce() + Send) {
        let (NewTopics { topics, names, hashes }, Topics { by_id, ids, .. }) = (self, trees);
        let move_names = || {
            drop(hashes);
            ids.insert_all(names);
        };
        (|| by_id.insert_all(topics), move_names)
    }
}
