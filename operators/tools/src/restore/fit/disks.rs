//! The replicas of all surveys, by topic and partition.

use super::replica_log::ReplicaLog;
use super::tasks::{BrokerTask, ReplicaAction};
use crate::offline::Survey;
use kraftlog_codecs::names::PartitionDirState;
use kraftlog_codecs::uuid::Uuid;
use std::collections::BTreeMap;

/// A replica, and where it is. A cluster can have millions, so this is small.
#[derive(Clone, Copy)]
pub(super) struct Found<'a> {
    pub(super) log: ReplicaLog<'a>,
    pub(super) broker: i32,
    /// The place of its log directory in the survey.
    pub(super) directory: u32,
    pub(super) partition: i32,
    pub(super) state: PartitionDirState,
}

impl Found<'_> {
    /// True if its broker does not use it.
    pub(super) fn is_set_aside(&self) -> bool {
        self.state.is_set_aside()
    }

    pub(super) fn is(&self, other: &Found<'_>) -> bool {
        self.log.is(other.log)
    }

    pub(super) fn task(&self, action: ReplicaAction) -> BrokerTask {
        let (directory, name) = (self.directory as usize, self.log.name().to_owned());
        BrokerTask { directory, name, action, markers: Vec::new(), is_copied: false }
    }
}

/// All directories with one topic id.
#[derive(Default)]
pub(super) struct OnDisks<'a> {
    /// Kafka shortens a long name when it sets a directory aside, so this is the longest one.
    pub(super) name: &'a str,
    /// In the order of their partitions.
    pub(super) replicas: Vec<Found<'a>>,
}

impl<'a> OnDisks<'a> {
    pub(super) fn partitions(&self) -> impl Iterator<Item = &[Found<'a>]> {
        self.replicas.chunk_by(|a, b| a.partition == b.partition)
    }

    /// The sum of the longest replica of each partition.
    pub(super) fn records(&self) -> i64 {
        let longest = self.partitions().filter_map(|all| all.iter().map(|one| one.log.records()).max());
        longest.fold(0, i64::saturating_add)
    }

    pub(super) fn is_in_use(&self) -> bool {
        self.replicas.iter().any(|one| !one.is_set_aside())
    }
}

/// All replicas of all surveys.
pub(super) fn all_logs(surveys: &[Survey]) -> impl Iterator<Item = ReplicaLog<'_>> {
    surveys.iter().flat_map(Survey::replicas).map(ReplicaLog::new)
}

/// Directories without a topic id are under [`Uuid::ZERO`].
pub(super) fn by_topic(surveys: &[Survey]) -> BTreeMap<Uuid, OnDisks<'_>> {
    let mut topics: BTreeMap<Uuid, OnDisks<'_>> = BTreeMap::new();
    for survey in surveys {
        for (dir, directory) in survey.directories.iter().zip(0..) {
            for replica in &dir.replicas {
                let name = replica.partition();
                let topic = topics.entry(replica.topic_id).or_default();
                if name.topic.len() > topic.name.len() {
                    topic.name = name.topic;
                }

                topic.replicas.push(Found {
                    log: ReplicaLog::new(replica),
                    broker: survey.node_id,
                    directory,
                    partition: name.partition,
                    state: name.state,
                });
            }
        }
    }

    for topic in topics.values_mut() {
        topic.replicas.sort_by_key(|one| (one.partition, one.broker));
        topic.replicas.shrink_to_fit();
    }
    topics
}
