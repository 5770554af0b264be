//! Topics, their pages of partitions, and how records change them.
//!
//! Invariant: `by_id` and `ids` contain the same topics.

use crate::error::Conflict;
use crate::map::{Change, Map};
use crate::page::{Page, PageEditor, SLOTS};
use crate::partition::Partition;
use imbl::OrdMap;
use kraftlog_codecs::metadata::{Array, PartitionChangeRecord, PartitionRecord};
use kraftlog_codecs::uuid::Uuid;
use std::fmt;
use std::sync::Arc;

/// The topics of an image.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Topics {
    pub(crate) by_id: Map<Uuid, Topic>,
    ids: OrdMap<Arc<str>, Uuid>,
    partition_count: usize,
}

/// A topic and its partitions.
#[derive(Clone, PartialEq, Eq)]
pub struct Topic {
    id: Uuid,
    name: Arc<str>,
    /// Page 0. Most topics have no other, and so need no tree.
    first: Page,
    later: Map<i32, Page>,
}

/// Applies records to partitions. It keeps the page of the last record open: `close` must come before any other use of the topics.
#[derive(Clone, Default)]
pub(crate) struct PartitionEditor {
    /// The id of the topic and the number of the page.
    open: Option<(Uuid, i32)>,
    page: PageEditor,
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
        self.ids.values().map(|id| self.by_id(*id).expect("both maps have the same topics"))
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

    pub(crate) fn create(&mut self, id: Uuid, name: &str) -> Result<(), Conflict> {
        if let Some(topic) = self.by_id(id) {
            return Err(Conflict::TopicExists { name: topic.name().into(), id });
        }
        // A search by name is slow, so the insertion is also the check.
        let name = Arc::<str>::from(name);
        if let Some(id) = self.ids.insert(Arc::clone(&name), id) {
            self.ids.insert(Arc::clone(&name), id);
            return Err(Conflict::TopicExists { name: name.to_string(), id });
        }
        self.by_id.insert(id, Topic { id, name, first: Page::default(), later: Map::default() });
        assert_eq!(self.ids.len(), self.by_id.len());
        Ok(())
    }

    pub(crate) fn remove(&mut self, id: Uuid) -> Result<Arc<Topic>, Conflict> {
        let topic = self.by_id.remove(&id).ok_or(Conflict::UnknownTopic(id))?;
        let id_of_name = self.ids.remove(topic.name());
        assert_eq!(id_of_name, Some(id));
        self.partition_count -= topic.partition_count();
        Ok(topic)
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
        let packed = self.page(id.div_euclid(SLOTS))?.get(id.rem_euclid(SLOTS))?;
        Some(Partition::unpack(id, packed))
    }

    /// The partitions in the order of their numbers.
    pub fn partitions(&self) -> impl Iterator<Item = Partition<'_>> {
        self.pages().flat_map(|(number, page)| {
            page.iter().map(move |(slot, packed)| Partition::unpack(number * SLOTS + slot, packed))
        })
    }

    /// The number of partitions.
    pub fn partition_count(&self) -> usize {
        self.pages().map(|(_, page)| page.len()).sum()
    }

    fn page(&self, number: i32) -> Option<&Page> {
        if number == 0 { Some(&self.first) } else { self.later.get(&number) }
    }

    fn pages(&self) -> impl Iterator<Item = (&i32, &Page)> {
        std::iter::once((&0, &self.first)).chain(self.later.iter())
    }
}

impl<'a> Change<&'a Topic> {
    /// The partitions that differ, with their numbers.
    pub(crate) fn partitions(self) -> impl Iterator<Item = (i32, Change<Partition<'a>>)> {
        let first = std::iter::once((&0, self.map(|topic| &topic.first)));
        first.chain(self.map(|topic| &topic.later).entries()).flat_map(|(number, pages)| {
            (0..SLOTS).filter_map(move |slot| {
                let (id, packed) = (number * SLOTS + slot, pages.and_then(|page| page.get(slot)));
                Some((id, packed.if_different()?.map(|packed| Partition::unpack(id, packed))))
            })
        })
    }
}

impl PartitionEditor {
    #[inline]
    pub(crate) fn set(&mut self, topics: &mut Topics, record: &PartitionRecord<'_>) -> Result<(), Conflict> {
        let slot = self.seek(topics, record.topic_id, record.partition_id)?;
        self.page.set(slot, |_, out| Partition::of(record).pack(out))
    }

    pub(crate) fn change(
        &mut self,
        topics: &mut Topics,
        record: &PartitionChangeRecord<'_>,
    ) -> Result<(), Conflict> {
        let PartitionChangeRecord { topic_id, partition_id, .. } = *record;
        let slot = self.seek(topics, topic_id, partition_id)?;
        self.page.set(slot, |packed, out| {
            let packed = packed.ok_or(Conflict::UnknownPartition { topic_id, partition_id })?;
            Partition::unpack(partition_id, packed).changed(record).pack(out)
        })
    }

    /// Removes the eligible leader replicas of one topic, or of all if the name is empty. For a partition that has any, this
    /// counts as a change.
    pub(crate) fn clear_elr(&mut self, topics: &mut Topics, name: &str) -> Result<(), Conflict> {
        self.close(topics);
        let before = topics.clone();
        let mut clear = |topic: &Topic| {
            topic.partitions().filter(Partition::has_elr).try_for_each(|partition| {
                let record = PartitionChangeRecord {
                    topic_id: topic.id,
                    partition_id: partition.id,
                    eligible_leader_replicas: Some(Array::empty()),
                    last_known_elr: Some(Array::empty()),
                    ..Default::default()
                };
                self.change(topics, &record)
            })
        };
        if name.is_empty() {
            before.iter().try_for_each(clear)
        } else {
            clear(before.by_name(name).ok_or_else(|| Conflict::UnknownTopicName(name.into()))?)
        }
    }

    /// Puts the open page into its topic.
    pub(crate) fn close(&mut self, topics: &mut Topics) {
        let Some((id, number)) = self.open.take() else { return };
        let Some(page) = self.page.finish() else { return };
        let topic = topics.by_id.get_mut(&id).expect("the topic of an open page exists");
        topics.partition_count += page.len() - topic.page(number).map_or(0, Page::len);
        if number == 0 {
            topic.first = page;
        } else {
            topic.later.insert(number, page);
        }
    }

    /// Forgets the changes of the open page.
    pub(crate) fn discard(&mut self) {
        self.open = None;
    }

    /// Opens the page of a partition, and returns its slot.
    #[inline]
    fn seek(&mut self, topics: &mut Topics, topic_id: Uuid, partition_id: i32) -> Result<i32, Conflict> {
        let number = partition_id.div_euclid(SLOTS);
        if self.open != Some((topic_id, number)) {
            self.open_page(topics, topic_id, number)?;
        }
        Ok(partition_id.rem_euclid(SLOTS))
    }

    fn open_page(&mut self, topics: &mut Topics, topic_id: Uuid, number: i32) -> Result<(), Conflict> {
        self.close(topics);
        let topic = topics.by_id(topic_id).ok_or(Conflict::UnknownTopic(topic_id))?;
        self.page.begin(topic.page(number).cloned().unwrap_or_default());
        self.open = Some((topic_id, number));
        Ok(())
    }
}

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
