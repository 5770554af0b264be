//! Finds a repeated id or name among the topics of a snapshot.
//!
//! A hash set of a million topics misses the cache for each of them, and only one thread could fill it. So the hashes are only
//! collected, and sorted before the topics are used. If two are equal, the topics are checked one by one.

use crate::error::ReplayError;
use crate::jobs::Jobs;
use crate::new_topics::{NewTopic, NewTopics};
use crate::topic_editor::TopicEditor;
use crate::topics::Topics;
use foldhash::fast::RandomState;
use std::hash::BuildHasher;
use std::num::NonZeroUsize;

#[derive(Default)]
pub(crate) struct UncheckedTopics {
    /// The offset of the record of each topic.
    offsets: Vec<i64>,
    id_hashes: Vec<u64>,
    name_hashes: Vec<u64>,
    hasher: RandomState,
}

impl UncheckedTopics {
    pub(crate) fn len(&self) -> usize {
        self.offsets.len()
    }

    pub(crate) fn push(&mut self, offset: i64, new: &NewTopic) {
        self.offsets.push(offset);
        self.id_hashes.push(self.hasher.hash_one(new.id));
        self.name_hashes.push(new.name_hash);
    }

    /// Returns the first conflict. `topics` are those that were pushed here, and the image has no others.
    pub(crate) fn check(self, topics: &NewTopics, threads: NonZeroUsize) -> Result<(), ReplayError> {
        let (mut repeats, mut jobs) = ([false; 2], Jobs::default());
        for (mut hashes, has_repeat) in [self.id_hashes, self.name_hashes].into_iter().zip(&mut repeats) {
            jobs.add(hashes.len(), move || {
                hashes.sort_unstable();
                *has_repeat = !hashes.is_sorted_by(|one, next| one < next);
            });
        }
        jobs.run(threads);
        if repeats == [false; 2] {
            return Ok(());
        }

        let (mut editor, mut checked) = (TopicEditor::default(), Topics::default());
        for (offset, topic) in self.offsets.into_iter().zip(topics.iter()) {
            let new = NewTopic::of(topic.clone());
            editor.check_new(&mut checked, &new).map_err(|conflict| ReplayError::new(offset, conflict))?;
            editor.new.push(new);
        }
        Ok(())
    }
}
