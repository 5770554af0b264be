//! New topics that are not in the trees yet.
//!
//! A snapshot has its topics in hash order. Inserted one by one, each of them misses the cache at every level of two trees, and
//! ten times as many topics take twenty times as long. So they are collected here, and inserted in sorted order.

use crate::topics::{Pages, Topic, Topics};
use kraftlog_codecs::uuid::Uuid;
use std::collections::HashSet;
use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct NewTopics {
    /// Each with the place of its name in `names`.
    topics: Vec<(Uuid, Range<usize>, Pages)>,
    names: String,
    /// Of all ids and names, also of refused topics.
    hashes: HashSet<u64>,
}

impl NewTopics {
    /// Must come before `push`. False if a topic here may have this id or this name.
    pub(crate) fn claim(&mut self, id: Uuid, name: &str) -> bool {
        self.hashes_of(id, name).map(|hash| self.hashes.insert(hash)) == [true; 2]
    }

    pub(crate) fn push(&mut self, id: Uuid, name: &str) {
        let start = self.names.len();
        self.names.push_str(name);
        self.topics.push((id, start..self.names.len(), Pages::default()));
    }

    /// The pages of the newest topic, if it has this id. Partitions usually follow their topic.
    pub(crate) fn last(&mut self, id: Uuid) -> Option<&mut Pages> {
        self.topics.last_mut().filter(|(last, ..)| *last == id).map(|(.., pages)| pages)
    }

    pub(crate) fn move_to(&mut self, trees: &mut Topics) {
        if self.hashes.is_empty() {
            return;
        }
        let NewTopics { mut topics, names, .. } = std::mem::take(self);
        let count = trees.len() + topics.len();
        topics.sort_unstable_by_key(|(id, ..)| u128::from_be_bytes(id.0));
        let mut by_name = Vec::with_capacity(topics.len());
        for (id, place, pages) in topics {
            let text = &names[place];
            let name = Arc::<str>::from(text);
            by_name.push((text, Arc::clone(&name), id));
            trees.by_id.insert(id, Topic { id, name, pages });
        }
        by_name.sort_unstable_by_key(|(text, ..)| *text);
        trees.ids.extend(by_name.into_iter().map(|(_, name, id)| (name, id)));
        assert_eq!((trees.by_id.len(), trees.ids.len()), (count, count), "ids and names are unique");
    }

    fn hashes_of(&self, id: Uuid, name: &str) -> [u64; 2] {
        [self.hashes.hasher().hash_one(id), self.hashes.hasher().hash_one(name)]
    }
}
