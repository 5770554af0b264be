//! What the fit gets: a state, the surveys, and what the operator has decided.

use super::configs::EarlierSettings;
use super::guard_ids::GuardRequest;
use super::report::FittedTopic;
use crate::offline::{Authorization, Survey, TransactionOutcome};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::{ConfigValue, Image, Partition, Topic};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Everything that [`fit`](super::fit) needs.
#[derive(Debug, Clone)]
pub struct FitInput<'a> {
    /// The state of the copy.
    pub image: &'a Image,
    /// One for each broker.
    pub surveys: &'a [Survey],
    /// The answers to earlier refusals.
    pub choices: FitChoices,
    /// The topics whose removal is in the log.
    pub deleted_topics: BTreeSet<Uuid>,
    /// Brokers that exist, although the image may not have them.
    pub other_brokers: BTreeSet<i32>,
    /// True if the operator goes back to this image on purpose. Then its topics return, also if they were deleted later.
    pub is_earlier_state: bool,
    /// By topic: the settings that an earlier fit of this image has suspended.
    pub earlier_settings: BTreeMap<String, EarlierSettings>,
    /// A random number, so that two fits of one copy use other epochs and producer ids.
    pub random: u64,
    /// A later state of the same cluster. No topic gets settings that keep less than they do there, and newer topics get their configs.
    pub later: Option<&'a Image>,
    /// The deleted topics whose last state is in a log, by their ids.
    pub before_deletion: BTreeMap<Uuid, DeletedTopic>,
    /// The brokers whose metadata log has nothing after the image. They have deleted none of its topics.
    pub brokers_without_later_log: BTreeSet<i32>,
    /// That of the controller. The surveys have those of the brokers.
    pub authorization: Option<Authorization>,
    /// The last states of the logs that `later` does not continue, and the result of an unused fit. Where only one state can decide,
    /// `later` has priority.
    pub(crate) branches: Vec<&'a Image>,
    /// `None` if the caller does the tasks, and cannot change the id of a directory.
    pub(crate) guard: Option<GuardRequest>,
    pub(crate) last_fit: LastFit,
}

/// What the last restore of this controller has found. The operator may not have finished its steps.
#[derive(Debug, Clone, Default)]
pub(crate) struct LastFit {
    pub(crate) epoch: i32,
    /// True if no controller has led its log.
    pub(crate) is_unused: bool,
    pub(crate) topics: BTreeMap<Uuid, FittedTopic>,
    pub(crate) open_topics: BTreeSet<String>,
}

/// A topic just before its deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeletedTopic {
    /// Its name.
    pub name: String,
    /// Its configs.
    pub configs: BTreeMap<Arc<str>, ConfigValue>,
    /// The number of its partitions.
    pub partitions: usize,
    /// By partition: its replicas. Empty if they are not known.
    pub replicas: BTreeMap<i32, Vec<i32>>,
    /// By partition: the brokers that were in sync at the moment of the deletion. Empty if the log lacks that moment.
    pub in_sync: BTreeMap<i32, Vec<i32>>,
}

/// What only the operator can decide. Each [`Doubt`](super::Doubt) says which of these it needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FitChoices {
    /// Brokers whose disks are gone.
    pub lost_brokers: BTreeSet<i32>,
    /// Log directories that are gone, by their ids.
    pub lost_directories: BTreeSet<Uuid>,
    /// The names of deleted topics that return.
    pub undelete: BTreeSet<String>,
    /// Of several topics with one name, the one with one of these ids gets it.
    pub topics: BTreeSet<Uuid>,
    /// Where the replicas of a partition contradict each other, the first of these that is one of them leads.
    pub replicas: Vec<ReplicaChoice>,
    /// True if the ends of the replicas decide, although producers have written after an earlier restore. It has no effect if a survey
    /// has sums.
    pub accepts_uncompared: bool,
    /// True if a follower's records before the log start of its leader are not copied. That saves time and space on a broker that is behind.
    pub drops_expired: bool,
    /// Decides for each name that several topics have, and for which `topics` has no id.
    pub preferred_topics: Option<TopicPreference>,
    /// The names of topics that only the disks have, and that do not return. Their files are kept.
    pub left_out: BTreeSet<String>,
    /// Each must end a transaction, and none may contradict an outcome that is proven.
    pub transactions: Vec<TransactionChoice>,
    /// True if no join copies the replicas of [`FitReport::unguarded_partitions`](super::FitReport::unguarded_partitions).
    pub skips_copies: bool,
}

/// Which of several topics gets their name. A name stays in doubt unless exactly one of them is of this kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TopicPreference {
    /// The one that all its brokers have set aside.
    SetAside,
    /// The one that a broker uses.
    InUse,
}

/// How the open transactions of a producer end.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct TransactionChoice {
    /// The producer.
    pub producer_id: i64,
    /// Such as `orders-3`. `None` for all partitions.
    pub partition: Option<String>,
    /// Commit or abort.
    pub outcome: TransactionOutcome,
}

impl LastFit {
    /// The topic as this fit has left it, if `state` is its result. After a controller has led that log, the configs may be the operator's.
    pub(super) fn topic_in(&self, state: &Image, id: Uuid) -> Option<&FittedTopic> {
        self.topics.get(&id).filter(|_| self.epoch == state.provenance().epoch)
    }

    /// True if `state` is the result of this fit or a later one, and the fit did not know the configs of this topic.
    pub(super) fn has_adopted_without_configs(&self, state: &Image, id: Uuid) -> bool {
        self.epoch <= state.provenance().epoch
            && self.topics.get(&id).is_some_and(|topic| !topic.has_known_configs())
    }
}

impl FitChoices {
    pub(super) fn has_lost_disks(&self) -> bool {
        !self.lost_brokers.is_empty() || !self.lost_directories.is_empty()
    }
}

impl TransactionChoice {
    /// A choice with these fields.
    pub fn new(
        producer_id: i64,
        partition: Option<String>,
        outcome: TransactionOutcome,
    ) -> TransactionChoice {
        TransactionChoice { producer_id, partition, outcome }
    }
}

impl DeletedTopic {
    /// A topic with these fields, whose replicas are not known.
    pub fn new(
        name: impl Into<String>,
        configs: BTreeMap<Arc<str>, ConfigValue>,
        partitions: usize,
    ) -> DeletedTopic {
        DeletedTopic {
            name: name.into(),
            configs,
            partitions,
            replicas: BTreeMap::new(),
            in_sync: BTreeMap::new(),
        }
    }

    /// From a state some time before the deletion.
    pub(crate) fn before_deletion(topic: &Topic, configs: BTreeMap<Arc<str>, ConfigValue>) -> DeletedTopic {
        let replicas = topic.partitions().map(|one| (one.id, old_replicas(&one))).collect();
        DeletedTopic { replicas, ..DeletedTopic::new(topic.name(), configs, topic.partition_count()) }
    }

    /// True for the result of [`before_deletion`](DeletedTopic::before_deletion).
    pub(super) fn is_from_earlier_state(&self) -> bool {
        self.in_sync.is_empty() && !self.replicas.is_empty()
    }

    /// From the state that the deletion has ended.
    pub(crate) fn at_deletion(topic: &Topic, configs: BTreeMap<Arc<str>, ConfigValue>) -> DeletedTopic {
        let in_sync = topic.partitions().map(|one| (one.id, one.isr.iter().collect())).collect();
        DeletedTopic { in_sync, ..DeletedTopic::before_deletion(topic, configs) }
    }
}

/// One replica, or all of a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaChoice {
    /// The broker.
    pub broker: i32,
    /// The [name](super::ReplicaSide::name) of the directory.
    pub name: Option<String>,
}

impl ReplicaChoice {
    /// Without a name, it is the best replica that the broker has of each partition, unless that is known to be damaged.
    pub fn new(broker: i32, name: Option<String>) -> ReplicaChoice {
        ReplicaChoice { broker, name }
    }
}

impl<'a> FitInput<'a> {
    /// The newest one comes first.
    pub(super) fn later_states(&self) -> impl Iterator<Item = &'a Image> {
        self.later.into_iter().chain(self.branches.iter().copied())
    }

    /// Without choices, and without anything else that is known.
    pub fn new(image: &'a Image, surveys: &'a [Survey]) -> FitInput<'a> {
        FitInput {
            image,
            surveys,
            choices: FitChoices::default(),
            deleted_topics: BTreeSet::new(),
            other_brokers: BTreeSet::new(),
            is_earlier_state: false,
            earlier_settings: BTreeMap::new(),
            random: 0,
            later: None,
            branches: Vec::new(),
            before_deletion: BTreeMap::new(),
            brokers_without_later_log: BTreeSet::new(),
            authorization: None,
            guard: None,
            last_fit: LastFit::default(),
        }
    }
}

/// Its replicas, without those that a reassignment was removing.
pub(super) fn old_replicas(partition: &Partition<'_>) -> Vec<i32> {
    let is_removed = |broker: i32| partition.removing_replicas.iter().any(|other| other == broker);
    partition.replicas.iter().filter(|broker| !is_removed(*broker)).collect()
}
