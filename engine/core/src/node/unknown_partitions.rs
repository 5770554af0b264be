//! Compares the partitions in the log directories of a node with metadata records.
//!
//! A broker creates a partition only after committed records have made it a replica of that partition. At its start, it sets each
//! partition aside for which the metadata lacks the topic, the partition, or this replica.
//!
//! The directory of a deleted topic stays while no broker runs, so the deletion explains it. A move to other brokers does not: the log may
//! have lost a later move back. The records of a transaction count only when it has ended, because the next leader aborts an open one.

use super::partitions::partitions_in_use;
use crate::values::ids::NodeId;
use kraftlog_codecs::metadata::{
    EndTransactionRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, TopicRecord,
};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Disk;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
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
    /// This node was one of its replicas, but the last assignment has only other brokers.
    MoveBack,
}

/// The id of a topic, and the number of a partition.
type Key = (Uuid, i32);

/// What a series of records lacks of one partition. `None` if it explains the directory.
type Outcome = Option<Lack>;

/// The outcome of two series, one after the other.
fn in_sequence(earlier: Outcome, later: Outcome) -> Outcome {
    match (earlier, later) {
        (None | Some(Lack::MoveBack), Some(Lack::Replica)) => Some(Lack::MoveBack),
        (_, Some(lack @ (Lack::Topic | Lack::Partition))) => earlier.map(|earlier| earlier.max(lack)),
        _ => later,
    }
}

/// Finds the partitions in use that records do not explain.
#[derive(Debug, Clone, Default)]
pub struct UnknownPartitions {
    /// Without it, the replicas are not compared.
    node: Option<NodeId>,
    /// A partition has two directories while it moves to another log directory.
    partitions: BTreeMap<Key, (Outcome, Vec<PathBuf>)>,
    /// The outcomes of the open transaction alone.
    transaction: Option<BTreeMap<Key, Outcome>>,
    /// True after the record of a partition in a version that this build cannot read.
    compares_only_topics: bool,
}

impl UnknownPartitions {
    /// All partitions in use in the log directories of this node.
    pub async fn in_dirs(disk: &dyn Disk, log_dirs: &[PathBuf], node: Option<NodeId>) -> UnknownPartitions {
        let mut partitions = BTreeMap::new();
        for (topic, number, path) in partitions_in_use(disk, log_dirs).await {
            let (_, paths) = partitions.entry((topic, number)).or_insert((Some(Lack::Topic), Vec::new()));
            paths.push(path);
        }
        UnknownPartitions { node, partitions, ..UnknownPartitions::default() }
    }

    /// Each of their directories, with the id of its topic. They are sorted by that id.
    fn iter(&self) -> impl Iterator<Item = (Uuid, Lack, &Path)> {
        self.partitions
            .iter()
            .filter_map(|((topic, _), (outcome, paths))| Some((*topic, (*outcome)?, paths)))
            .filter(|(_, lack, _)| *lack == Lack::Topic || !self.compares_only_topics)
            .flat_map(|(topic, lack, paths)| paths.iter().map(move |path| (topic, lack, path.as_path())))
    }

    /// What the records lack of each directory.
    pub fn lacks(&self) -> impl Iterator<Item = Lack> {
        self.iter().map(|(_, lack, _)| lack)
    }

    /// Sorted by what the records lack, and then by path.
    pub fn sorted(&self) -> Vec<(Lack, &Path)> {
        let mut all = Vec::from_iter(self.iter().map(|(_, lack, path)| (lack, path)));
        all.sort_unstable();
        all
    }

    /// The number of their topics that no record names.
    pub fn missing_topics(&self) -> usize {
        let mut topics =
            Vec::from_iter(self.iter().filter_map(|(id, lack, _)| (lack == Lack::Topic).then_some(id)));
        topics.dedup();
        topics.len()
    }

    /// Takes the next record of a log or a snapshot.
    #[inline]
    pub fn apply(&mut self, record: &MetadataRecord<'_>) {
        let of_topic = |id| (id, 0)..=(id, i32::MAX);

        match record {
            _ if self.partitions.is_empty() => {}
            MetadataRecord::Topic(topic) => self.update(of_topic(topic.topic_id), Some(Lack::Partition)),
            MetadataRecord::RemoveTopic(topic) => self.update(of_topic(topic.topic_id), None),
            MetadataRecord::Partition(partition) => self.apply_partition(partition),
            MetadataRecord::PartitionChange(change) => {
                if let Some(replicas) = &change.replicas {
                    self.assign((change.topic_id, change.partition_id), replicas.iter());
                }
            }
            MetadataRecord::BeginTransaction(_) => self.transaction = Some(BTreeMap::new()),
            MetadataRecord::EndTransaction(_) => self.end_transaction(),
            MetadataRecord::AbortTransaction(_) => self.abort_transaction(),
            MetadataRecord::Unknown(unknown) => self.apply_unreadable(unknown.api_key),
            _ => {}
        }
    }

    /// As [`apply`](UnknownPartitions::apply), for a caller that has decoded only this type.
    #[inline]
    pub fn apply_partition(&mut self, partition: &PartitionRecord<'_>) {
        if !self.partitions.is_empty() {
            self.assign((partition.topic_id, partition.partition_id), partition.replicas.iter());
        }
    }

    /// Forgets the open transaction. To be called before records that do not follow the last one.
    pub fn abort_transaction(&mut self) {
        self.transaction = None;
    }

    /// Adds what earlier records have shown of the same partitions.
    pub fn add_earlier(&mut self, earlier: &UnknownPartitions) {
        self.compares_only_topics |= earlier.compares_only_topics;
        self.partitions.retain(|key, (outcome, _)| {
            let Some((before, _)) = earlier.partitions.get(key) else { return false };
            *outcome = in_sequence(*before, *outcome);
            true
        });
    }

    fn assign(&mut self, key: Key, mut replicas: impl Iterator<Item = i32>) {
        let is_here = self.node.is_none_or(|node| replicas.any(|id| id == node.0));
        self.update(key..=key, (!is_here).then_some(Lack::Replica));
    }

    /// Such a record may be about any topic.
    fn apply_unreadable(&mut self, api_key: i16) {
        match api_key {
            TopicRecord::API_KEY => self.partitions.clear(),
            PartitionRecord::API_KEY | PartitionChangeRecord::API_KEY => self.compares_only_topics = true,
            EndTransactionRecord::API_KEY => self.end_transaction(),
            _ => {}
        }
    }

    fn end_transaction(&mut self) {
        for (key, outcome) in self.transaction.take().unwrap_or_default() {
            self.update(key..=key, outcome);
        }
    }

    fn update(&mut self, keys: RangeInclusive<Key>, later: Outcome) {
        for (key, (outcome, _)) in self.partitions.range_mut(keys) {
            let outcome = match &mut self.transaction {
                Some(open) => open.entry(*key).or_insert(Some(Lack::Topic)),
                None => outcome,
            };
            *outcome = in_sequence(*outcome, later);
        }
    }
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;
    use kraftlog_codecs::metadata::{BeginTransactionRecord, RemoveTopicRecord, UnknownRecord};

    fn id() -> Uuid {
        Uuid::from_halves(1, 2)
    }

    fn outcome_of(records: &[&MetadataRecord<'_>]) -> Outcome {
        let partitions = BTreeMap::from([((id(), 0), (Some(Lack::Topic), vec![PathBuf::new()]))]);
        let mut unknown = UnknownPartitions { partitions, ..UnknownPartitions::default() };

        records.iter().for_each(|record| unknown.apply(record));
        unknown.sorted().first().map(|(lack, _)| *lack)
    }

    fn unreadable(api_key: i16) -> MetadataRecord<'static> {
        MetadataRecord::Unknown(UnknownRecord { api_key, version: 99, body: &[] })
    }

    #[test]
    fn an_unreadable_record_explains_only_what_its_type_can() {
        let topic = TopicRecord { topic_id: id(), ..Default::default() }.into();
        assert_eq!(outcome_of(&[&topic]), Some(Lack::Partition));
        assert_eq!(outcome_of(&[&unreadable(TopicRecord::API_KEY)]), None);

        for api_key in [PartitionRecord::API_KEY, PartitionChangeRecord::API_KEY] {
            assert_eq!(outcome_of(&[&topic, &unreadable(api_key)]), None);
            assert_eq!(outcome_of(&[&unreadable(api_key)]), Some(Lack::Topic));
        }
    }

    #[test]
    fn a_deletion_in_a_transaction_counts_after_an_end_of_any_version() {
        let begin = BeginTransactionRecord::default().into();
        let deletion = RemoveTopicRecord { topic_id: id(), ..Default::default() }.into();
        assert_eq!(outcome_of(&[&begin, &deletion]), Some(Lack::Topic));

        for end in [EndTransactionRecord::default().into(), unreadable(EndTransactionRecord::API_KEY)] {
            assert_eq!(outcome_of(&[&begin, &deletion, &end]), None);
        }
    }
}
