//! Compares the partitions in the log directories of a node with metadata records.
//!
//! A broker creates a partition only after committed records have made it a replica of that partition. At its start, it sets each
//! partition aside for which the metadata lacks the topic, the partition, or this replica.
//!
//! Any record counts, also if a later one reverses it, because a directory stays while no broker runs. The records of a transaction count
//! only when it has ended, because the next leader aborts an open one.

use super::partitions::partitions_in_use;
use crate::values::ids::NodeId;
use kraftlog_codecs::metadata::{
    EndTransactionRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, TopicRecord,
};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Disk;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// What the records lack of a partition. A greater value means that they have more of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lack {
    /// No record has the id of its topic.
    Topic,
    /// Its topic has no partition with this number.
    Partition,
    /// No record makes this node one of its replicas.
    Replica,
}

/// The id of a topic, and the number of a partition.
type Key = (Uuid, i32);

/// What a record shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fact {
    TopicCreated(Uuid),
    TopicDeleted(Uuid),
    ReplicasElsewhere(Key),
    ReplicaHere(Key),
}

/// The partitions in use that the records so far do not explain.
#[derive(Debug, Clone, Default)]
pub struct UnknownPartitions {
    /// Without it, the replicas are not compared.
    node: Option<NodeId>,
    partitions: BTreeMap<Key, (Lack, PathBuf)>,
    /// The facts of the open transaction that are about these partitions.
    transaction: Option<BTreeSet<Fact>>,
    /// True after the record of a partition in a version that this build cannot read.
    compares_only_topics: bool,
}

impl UnknownPartitions {
    /// All partitions in use in the log directories of this node.
    pub async fn in_dirs(disk: &dyn Disk, log_dirs: &[PathBuf], node: Option<NodeId>) -> UnknownPartitions {
        let mut partitions = BTreeMap::new();
        for (topic, number, path) in partitions_in_use(disk, log_dirs).await {
            partitions.entry((topic, number)).or_insert((Lack::Topic, path));
        }
        UnknownPartitions { node, partitions, ..UnknownPartitions::default() }
    }

    /// True if no further record can change the result.
    #[inline]
    pub fn are_all_explained(&self) -> bool {
        self.partitions.is_empty()
    }

    /// Of the partitions that lack most, the first by its path.
    pub fn first(&self) -> Option<(Lack, &Path)> {
        let (lack, path) = self.partitions.values().min()?;
        (*lack == Lack::Topic || !self.compares_only_topics).then_some((*lack, path))
    }

    /// How many topics, partitions, or replicas the records lack.
    pub fn count(&self, lack: Lack) -> usize {
        let lacking = self.partitions.iter().filter(|(_, (found, _))| *found == lack);
        let mut topics = Vec::from_iter(lacking.map(|((topic, _), _)| *topic));
        if lack == Lack::Topic {
            topics.dedup();
        }
        topics.len()
    }

    /// Takes the next record of a log or a snapshot.
    #[inline]
    pub fn add(&mut self, record: &MetadataRecord<'_>) {
        match record {
            _ if self.are_all_explained() => {}
            MetadataRecord::Topic(topic) => self.add_fact(Fact::TopicCreated(topic.topic_id)),
            MetadataRecord::RemoveTopic(topic) => self.add_fact(Fact::TopicDeleted(topic.topic_id)),
            MetadataRecord::Partition(partition) => self.add_partition(partition),
            MetadataRecord::PartitionChange(change) => {
                if let Some(replicas) = &change.replicas {
                    self.add_replicas((change.topic_id, change.partition_id), replicas.iter());
                }
            }
            MetadataRecord::BeginTransaction(_) => self.transaction = Some(BTreeSet::new()),
            MetadataRecord::EndTransaction(_) => self.end_transaction(),
            MetadataRecord::AbortTransaction(_) => self.abort_transaction(),
            MetadataRecord::Unknown(unknown) => self.add_unreadable(unknown.api_key),
            _ => {}
        }
    }

    /// As [`add`](UnknownPartitions::add), for a caller that has decoded only this type.
    #[inline]
    pub fn add_partition(&mut self, partition: &PartitionRecord<'_>) {
        if !self.are_all_explained() {
            self.add_replicas((partition.topic_id, partition.partition_id), partition.replicas.iter());
        }
    }

    /// Forgets the open transaction. To be called before records that do not follow the last one.
    pub(crate) fn abort_transaction(&mut self) {
        self.transaction = None;
    }

    /// Adds what other records have shown of the same partitions.
    pub fn merge(&mut self, other: &UnknownPartitions) {
        self.compares_only_topics |= other.compares_only_topics;
        self.partitions.retain(|key, (lack, _)| {
            let Some((other_lack, _)) = other.partitions.get(key) else { return false };
            *lack = (*lack).max(*other_lack);
            true
        });
    }

    fn add_replicas(&mut self, key: Key, mut replicas: impl Iterator<Item = i32>) {
        let is_here = self.node.is_none_or(|node| replicas.any(|id| id == node.0));
        self.add_fact(if is_here { Fact::ReplicaHere(key) } else { Fact::ReplicasElsewhere(key) });
    }

    /// Such a record may be about any topic.
    fn add_unreadable(&mut self, api_key: i16) {
        match api_key {
            TopicRecord::API_KEY => self.partitions.clear(),
            PartitionRecord::API_KEY | PartitionChangeRecord::API_KEY => self.compares_only_topics = true,
            EndTransactionRecord::API_KEY => self.end_transaction(),
            _ => {}
        }
    }

    fn end_transaction(&mut self) {
        for fact in self.transaction.take().unwrap_or_default() {
            self.add_fact(fact);
        }
    }

    fn add_fact(&mut self, fact: Fact) {
        let (keys, still_lacking) = match fact {
            Fact::TopicCreated(id) => ((id, 0)..=(id, i32::MAX), Some(Lack::Partition)),
            Fact::TopicDeleted(id) => ((id, 0)..=(id, i32::MAX), None),
            Fact::ReplicasElsewhere(key) => (key..=key, Some(Lack::Replica)),
            Fact::ReplicaHere(key) => (key..=key, None),
        };

        if let Some(facts) = &mut self.transaction {
            facts.extend(self.partitions.range(keys).next().map(|_| fact));
        } else if let Some(still_lacking) = still_lacking {
            for (_, (lack, _)) in self.partitions.range_mut(keys) {
                *lack = still_lacking.max(*lack);
            }
        } else {
            for key in Vec::from_iter(self.partitions.range(keys).map(|(key, _)| *key)) {
                self.partitions.remove(&key);
            }
        }
    }
}
