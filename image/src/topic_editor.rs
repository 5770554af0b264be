//! Applies records to topics and partitions.
//!
//! The page of the last PartitionRecord and new topics stay in the editor. `flush` must come before any other use of the topics.

use crate::error::Conflict;
use crate::hash_index::{Entry, hash_of};
use crate::new_topics::{NewTopic, NewTopics};
use crate::page::{Page, SLOTS};
use crate::page_editor::PageEditor;
use crate::partition::Partition;
use crate::topics::{Topic, Topics};
use kraftlog_codecs::metadata::{Array, PartitionChangeRecord, PartitionRecord, ReplicaTable};
use kraftlog_codecs::uuid::Uuid;
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct TopicEditor {
    /// The id of the topic and the number of the page.
    open: Option<(Uuid, i32)>,
    page: Option<PageEditor>,
    pub(crate) new: NewTopics,
}

/// A topic, if it exists.
pub(crate) struct TopicChanges<'a>(Option<(&'a mut Topic, &'a mut PageEditor)>);

impl TopicChanges<'_> {
    /// The record must be about this topic.
    pub(crate) fn change(&mut self, record: &PartitionChangeRecord<'_>) -> Result<(), Conflict> {
        let (topic, editor) = self.0.as_mut().ok_or(Conflict::UnknownTopic(record.topic_id))?;
        topic.change(editor, record)
    }

    /// The packed form of a partition.
    pub(crate) fn entry(&self, id: i32) -> Option<&[u8]> {
        self.0.as_ref()?.0.entry(id)
    }

    /// Restores an earlier [`entry`](Self::entry) of a partition.
    pub(crate) fn restore(&mut self, id: i32, entry: &[u8]) {
        let (topic, editor) = self.0.as_mut().expect("a change removes no topic");
        topic.restore(editor, id, entry);
    }
}

impl TopicEditor {
    pub(crate) fn create(&mut self, topics: &mut Topics, id: Uuid, name: &str) -> Result<(), Conflict> {
        let table = topics.table.get_or_insert_default();
        let topic = NewTopic::of(Topic::new(id, name, editor_for(&mut self.page, Some(table)).empty_page()));
        self.check_new(topics, &topic).map(|()| self.new.push(topic))
    }

    /// Must come before a topic is added to `new`, unless `unchecked_topics.rs` checks all of them.
    pub(crate) fn check_new(&mut self, topics: &mut Topics, topic: &NewTopic) -> Result<(), Conflict> {
        self.close_page(topics);
        if !self.new.claim(topic) {
            self.new.move_to(topics);
            self.new.claim(topic);
        }
        if let Some(topic) =
            topics.by_id(topic.id).or_else(|| topics.by_hash(topic.name_hash, || topic.topic.name_bytes()))
        {
            return Err(Conflict::TopicExists { name: topic.name().into(), id: topic.id() });
        }
        Ok(())
    }

    pub(crate) fn remove(&mut self, topics: &mut Topics, id: Uuid) -> Result<Topic, Conflict> {
        self.flush(topics);
        let topic = topics.by_id.remove(id).ok_or(Conflict::UnknownTopic(id))?;
        let was_indexed = topics.ids.remove(Entry::new(hash_of(topic.name_bytes()), id));
        assert!(was_indexed, "the index of names lacks the topic {id}");
        topics.partition_count -= topic.partition_count();
        Ok(topic)
    }

    pub(crate) fn set(&mut self, topics: &mut Topics, record: &PartitionRecord<'_>) -> Result<(), Conflict> {
        self.seek(topics, record.topic_id, record.partition_id)?.set(&Partition::of(record))
    }

    /// Adds or replaces all partitions that `part` has of its topic.
    pub(crate) fn add_pages(&mut self, topics: &mut Topics, part: &Topic) -> Result<(), Conflict> {
        let id = part.id();
        for (number, page) in part.pages() {
            let editor = self.seek(topics, id, number * SLOTS)?;
            if editor.is_empty() {
                self.open = None;
                put(&mut self.new, topics, id, number, page);
            } else {
                page.iter(number).try_for_each(|partition| editor.set(&partition))?;
            }
        }
        Ok(())
    }

    /// Finds a topic once for many changes.
    pub(crate) fn changes_of<'a>(&'a mut self, topics: &'a mut Topics, id: Uuid) -> TopicChanges<'a> {
        self.flush(topics);
        let topic = topics.by_id.get_mut(id);
        TopicChanges(topic.map(|topic| (topic, editor_for(&mut self.page, topics.table.as_ref()))))
    }

    /// Removes the eligible leader replicas of one topic, or of all if the name is empty. For a partition that has any, this
    /// counts as a change.
    pub(crate) fn clear_elr(&mut self, topics: &mut Topics, name: &str) -> Result<(), Conflict> {
        self.flush(topics);
        let before = topics.clone();
        let mut clear = |topic: &Topic| {
            topic.partitions().filter(Partition::has_elr).try_for_each(|partition| {
                let record = PartitionChangeRecord {
                    topic_id: topic.id(),
                    partition_id: partition.id,
                    eligible_leader_replicas: Some(Array::empty()),
                    last_known_elr: Some(Array::empty()),
                    ..Default::default()
                };
                self.changes_of(topics, topic.id()).change(&record)
            })
        };
        if name.is_empty() {
            before.iter().try_for_each(clear)
        } else {
            clear(before.by_name(name).ok_or_else(|| Conflict::UnknownTopicName(name.into()))?)
        }
    }

    /// Puts all changes into the topics.
    pub(crate) fn flush(&mut self, topics: &mut Topics) {
        self.close_page(topics);
        self.new.move_to(topics);
    }

    /// Forgets the changes that are not in the topics yet.
    pub(crate) fn discard(&mut self) {
        (self.open, self.new) = (None, NewTopics::default());
    }

    /// Opens the page of a partition.
    #[inline(always)]
    fn seek(
        &mut self,
        topics: &mut Topics,
        topic_id: Uuid,
        partition_id: i32,
    ) -> Result<&mut PageEditor, Conflict> {
        let number = partition_id.div_euclid(SLOTS);
        if self.open != Some((topic_id, number)) {
            self.open_page(topics, topic_id, number)?;
        }
        Ok(self.page.as_mut().expect("a page is open"))
    }

    fn open_page(&mut self, topics: &mut Topics, topic_id: Uuid, number: i32) -> Result<(), Conflict> {
        self.close_page(topics);
        let topic = match self.new.last(topic_id) {
            Some(topic) => &*topic,
            None => {
                self.new.move_to(topics);
                topics.by_id(topic_id).ok_or(Conflict::UnknownTopic(topic_id))?
            }
        };
        editor_for(&mut self.page, topics.table.as_ref()).begin(topic.page(number));
        self.open = Some((topic_id, number));
        Ok(())
    }

    pub(crate) fn close_page(&mut self, topics: &mut Topics) {
        let Some((id, number)) = self.open.take() else { return };
        if let Some(page) = self.page.as_mut().and_then(PageEditor::finish) {
            put(&mut self.new, topics, id, number, page);
        }
    }
}

/// The topic must be in the trees, or the newest.
fn put(new: &mut NewTopics, topics: &mut Topics, id: Uuid, number: i32, page: Page<'_>) {
    let topic = new.last(id).or_else(|| topics.by_id.get_mut(id));
    topics.partition_count += topic.expect("the topic of an open page exists").set_page(number, page);
}

fn editor_for<'a>(
    editor: &'a mut Option<PageEditor>,
    table: Option<&Arc<ReplicaTable>>,
) -> &'a mut PageEditor {
    let table = table.expect("the first topic has created the table");
    // An aborted transaction can return to a state without a table.
    editor.take_if(|editor| !Arc::ptr_eq(editor.table(), table));
    editor.get_or_insert_with(|| PageEditor::new(table))
}
