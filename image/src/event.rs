//! What has happened to a cluster, in the units in which people think of it: a new topic is one event with its partitions and configs.

use crate::difference::Difference;
use crate::image::{Image, State};
use crate::map::Change;
use crate::settings::{ConfigResource, ConfigValue, Settings, TOPIC};
use crate::topics::{Topic, Topics};
use kraftlog_codecs::metadata::PartitionChangeRecord;
use kraftlog_codecs::uuid::Uuid;

/// One change of a cluster.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Event<'a> {
    /// A topic was created.
    #[non_exhaustive]
    TopicCreated {
        /// With its first partitions.
        topic: &'a Topic,
        /// Its first configs.
        configs: Option<&'a Settings<ConfigValue>>,
    },
    /// A topic was deleted.
    #[non_exhaustive]
    TopicDeleted {
        /// With its last partitions.
        topic: &'a Topic,
        /// Its last configs.
        configs: Option<&'a Settings<ConfigValue>>,
    },
    /// A topic has grown.
    #[non_exhaustive]
    PartitionsAdded {
        /// With its new partitions.
        topic: &'a Topic,
        /// The number that it had before.
        before: usize,
    },
    /// The leader or the in-sync replicas of a partition have changed. It takes the place of a [`Difference::Partition`] unless the journal
    /// [compares partitions](crate::Journal::compare_partitions).
    Leadership(Leadership<'a>),
    /// A controller leads the quorum from now on.
    #[non_exhaustive]
    Election {
        /// Its node id.
        leader_id: i32,
        /// Its epoch.
        epoch: i32,
    },
    /// The ids of the voters from now on.
    Voters(&'a [i32]),
    /// A record with this api key, whose type or version this build does not know.
    UnknownRecord(i16),
    /// Any other change. It is never about a topic as a whole.
    Difference(Difference<'a>),
}

/// What the record of a partition says about its leader and its in-sync replicas.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Leadership<'a> {
    /// The id of the topic.
    pub topic_id: Uuid,
    /// The number of the partition.
    pub partition_id: i32,
    /// The new leader, if it has changed. -1 means none.
    pub leader: Option<i32>,
    /// True if the in-sync replicas have changed.
    pub changes_isr: bool,
    topics: &'a Topics,
}

impl<'a> Leadership<'a> {
    pub(crate) fn of(record: &PartitionChangeRecord<'_>, topics: &'a Topics) -> Leadership<'a> {
        let leader = Some(record.leader).filter(|leader| *leader >= -1);
        Leadership {
            topic_id: record.topic_id,
            partition_id: record.partition_id,
            leader,
            changes_isr: record.isr.is_some(),
            topics,
        }
    }

    /// Looks up the name of the topic.
    pub fn topic_name(&self) -> Option<&'a str> {
        self.topics.by_id(self.topic_id).map(Topic::name)
    }
}

impl std::fmt::Debug for Leadership<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Leadership { topic_id, partition_id, leader, changes_isr, .. } = self;
        f.debug_tuple("Leadership")
            .field(topic_id)
            .field(partition_id)
            .field(leader)
            .field(changes_isr)
            .finish()
    }
}

impl Image {
    /// Visits the [differences](Image::differences) to `after` as events. All deleted topics come first, then the other events of
    /// topics, and then the rest.
    pub fn events(&self, after: &Image, mut visit: impl FnMut(Event<'_>)) {
        let both = Change { before: Some(self.topics()), after: Some(after.topics()) };
        let topics = || self.topics().unshared(after.topics());
        for topic in topics().filter(|topic| !topic.keeps_name()).filter_map(|topic| topic.before) {
            visit(Event::TopicDeleted { topic, configs: self.state.configs_of(topic) });
        }
        for topic in topics() {
            topic.after.inspect(|now| {
                of_topic(topic.before.filter(|_| topic.keeps_name()), now, &after.state, &mut visit)
            });
        }
        for difference in self.differences(after) {
            match difference {
                Difference::Topic(..) | Difference::Partition(..) => {}
                // It is a part of the event of its topic.
                Difference::Config(resource, ..)
                    if resource.resource_type == TOPIC
                        && both
                            .and_then(|topics| topics.by_name(&resource.name))
                            .map(Topic::id)
                            .if_different()
                            .is_some() => {}
                other => visit(Event::Difference(other)),
            }
        }
    }
}

/// The events of a topic that exists in `state`, without changes of its configs.
pub(crate) fn of_topic(
    before: Option<&Topic>,
    now: &Topic,
    state: &State,
    visit: &mut impl FnMut(Event<'_>),
) {
    let Some(before) = before else {
        return visit(Event::TopicCreated { topic: now, configs: state.configs_of(now) });
    };
    let has_grown = now.partition_count() > before.partition_count();
    if has_grown {
        visit(Event::PartitionsAdded { topic: now, before: before.partition_count() });
    }
    for (id, change) in (Change { before: Some(before), after: Some(now) }).partitions() {
        if change.before.is_some() || !has_grown {
            visit(Event::Difference(Difference::Partition(now, id, change)));
        }
    }
}

impl State {
    pub(crate) fn configs_of(&self, topic: &Topic) -> Option<&Settings<ConfigValue>> {
        self.configs.get(&ConfigResource::topic(topic.name()))
    }
}
