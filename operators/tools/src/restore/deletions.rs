//! The last configs and partitions of the topics that the copies have deleted.

use super::copy::LogCopy;
use super::fit::{DeletedTopic, TopicConfigs, configs_in, copy_of};
use crate::offline::{ChangeOptions, ChangeReader, LastRestore, Passage, StateError};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::{Epoch, Offset};
use kraftlog_image::{Change, ConfigResource, Difference, Event};
use kraftlog_io::{Disk, IoError};
use std::collections::BTreeMap;
use std::ops::ControlFlow;

/// The last state of each topic whose deletion one of the copies has. The newest copy comes first.
pub(super) async fn deleted_topics(
    disk: &dyn Disk,
    copies: &[&LogCopy],
) -> Result<BTreeMap<Uuid, DeletedTopic>, IoError> {
    let mut topics = BTreeMap::new();

    for copy in copies.iter().rev() {
        let restores = copy.report.history.restores().into_iter().chain(copy.last_restore()).collect();
        let mut deletions = Deletions { topics: &mut topics, copy, restores, cleared: None };
        let visit = |passage: Passage<'_>| {
            deletions.add(passage);
            ControlFlow::Continue(())
        };

        let mut reader = ChangeReader::new(ChangeOptions::default());
        if let Err(StateError::Io(error)) = reader.read(disk, &copy.path, None, &|_| {}, visit).await {
            return Err(error);
        }
    }
    Ok(topics.into_iter().map(|(id, (_, topic))| (id, topic)).collect())
}

/// How long a copy knows the configs of a deleted topic. The greater value has the later configs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum KnownUntil {
    /// A gap follows this end, or a fit that has removed the topic because no disk had it.
    End(Epoch, Offset),
    /// The copy has the record with which the cluster has deleted it.
    Deletion,
}

/// Adds the deletions of one copy to `topics`.
struct Deletions<'a> {
    topics: &'a mut BTreeMap<Uuid, (KnownUntil, DeletedTopic)>,
    copy: &'a LogCopy,
    restores: Vec<LastRestore>,
    /// The configs that the last records have removed from one topic. A fit does that before it removes the topic.
    cleared: Option<(ConfigResource, TopicConfigs)>,
}

impl Deletions<'_> {
    /// For a topic that the record at this offset removes.
    fn known_until(&self, offset: Offset) -> KnownUntil {
        let start = self.copy.report.history.starts.iter().rfind(|start| start.offset <= offset);
        let epoch = start.map(|start| start.epoch);

        match self.restores.iter().find(|restore| Some(restore.epoch) == epoch) {
            Some(restore) => KnownUntil::End(restore.copy_epoch, restore.copy_end),
            None => KnownUntil::Deletion,
        }
    }

    fn keep_latest(&mut self, id: Uuid, until: KnownUntil, topic: DeletedTopic) {
        if self.topics.get(&id).is_none_or(|(kept, _)| *kept <= until) {
            self.topics.insert(id, (until, topic));
        }
    }

    fn add(&mut self, passage: Passage<'_>) {
        let cleared = self.cleared.take();
        let cleared_of = |resource: &ConfigResource| {
            cleared.filter(|(owner, _)| owner == resource).map(|(_, configs)| configs).unwrap_or_default()
        };

        match passage {
            Passage::Change {
                event:
                    Event::Difference(Difference::Config(
                        resource,
                        key,
                        Change { before: Some(value), after: None },
                    )),
                ..
            } => {
                let mut configs = cleared_of(resource);
                configs.insert(key.into(), value.clone());
                self.cleared = Some((resource.clone(), configs));
            }
            Passage::Change { offset, event: Event::TopicDeleted { topic, configs, .. }, .. } => {
                let mut configs = copy_of(configs);
                if configs.is_empty() {
                    configs = cleared_of(&ConfigResource::topic(topic.name()));
                }
                let until = self.known_until(offset);
                self.keep_latest(topic.id(), until, DeletedTopic::at_deletion(topic, configs));
            }
            Passage::Gap { from, before: Some(before), after, .. } => {
                let gone = before.topics().iter().filter(|topic| after.topics().by_id(topic.id()).is_none());
                let until = KnownUntil::End(Epoch(from.epoch), Offset(from.end_offset));

                for topic in gone {
                    let configs = configs_in(before, topic.name());
                    self.keep_latest(topic.id(), until, DeletedTopic::before_deletion(topic, configs));
                }
            }
            _ => {}
        }
    }
}
