//! Finds the partitions in the log directories of a node that its metadata log does not explain. `mismatch` decides what that means.
//!
//! The caller first applies the records of the newest state. Those of a transaction count only when it has ended, because the next leader
//! aborts an open one. If a partition is left, the caller also applies all records of the log as history. These can show that its topic
//! was deleted, or that it was moved away.

use super::mismatch::{Lack, Mismatch, Standing};
use super::partitions::{has_records, last_epoch, partitions_in_use};
use crate::values::ids::{NodeId, Offset};
use kraftlog_codecs::metadata::{
    Array, EndTransactionRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, TopicRecord,
};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Disk;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;

const LEADER_UNCHANGED: i32 = -2;

/// The id of a topic, and the number of a partition.
type Key = (Uuid, i32);

/// The directory of a partition that a log does not explain.
#[derive(Debug, Clone)]
pub struct UnknownPartition {
    /// The directory.
    pub path: PathBuf,
    /// From its `partition.metadata`.
    pub topic_id: Uuid,
    /// What the log lacks of it.
    pub lack: Lack,
    /// False if it has never had a record.
    pub has_records: bool,
}

impl UnknownPartition {
    /// See [`Mismatch::refuses`].
    pub fn refuses(&self, standing: Standing) -> bool {
        Mismatch::Unknown { lack: self.lack, has_records: self.has_records }.refuses(standing)
    }
}

#[derive(Debug)]
struct Directory {
    key: Key,
    path: PathBuf,
    last_epoch: Option<i32>,
}

/// What the state has of one partition.
#[derive(Debug, Clone, Copy)]
enum Known {
    Nothing,
    Topic,
    Partition { placement: Placement, leader_epoch: i32 },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Placement {
    OnlyHere,
    AlsoHere,
    Elsewhere,
}

/// The comparison of the partitions in use with records.
#[derive(Debug, Default)]
pub struct UnknownPartitions {
    /// Without it, the replicas are not compared.
    node: Option<NodeId>,
    /// A partition has two while it moves to another log directory.
    dirs: Vec<Directory>,
    /// It has the key of each directory.
    state: BTreeMap<Key, Known>,
    /// The changes of the open transaction.
    transaction: Option<BTreeMap<Key, Known>>,
    /// True after the record of a partition in a version that this build cannot read.
    compares_only_topics: bool,
    deleted: BTreeSet<Key>,
    once_here: BTreeSet<Key>,
}

impl UnknownPartitions {
    /// All partitions in use in the log directories of this node.
    pub async fn in_dirs(disk: &dyn Disk, log_dirs: &[PathBuf], node: Option<NodeId>) -> UnknownPartitions {
        let mut dirs = Vec::new();
        for (topic, number, path) in partitions_in_use(disk, log_dirs).await {
            let last_epoch = last_epoch(disk, &path).await;
            dirs.push(Directory { key: (topic, number), path, last_epoch });
        }

        let state = dirs.iter().map(|dir| (dir.key, Known::Nothing)).collect();
        UnknownPartitions { node, dirs, state, ..UnknownPartitions::default() }
    }

    /// True if the records so far explain each directory.
    pub fn are_all_explained(&self) -> bool {
        self.dirs.iter().all(|dir| self.lack(dir).is_none())
    }

    /// The result for a log with these offsets, sorted by what it lacks, and then by path.
    pub async fn finish(self, disk: &dyn Disk, log: Range<Offset>) -> Vec<UnknownPartition> {
        let mut all = Vec::new();
        for dir in &self.dirs {
            let was_never_here = log.start == Offset::ZERO && !self.once_here.contains(&dir.key);
            let lack = match self.lack(dir) {
                None => continue,
                _ if log.end == Offset::ZERO => Lack::Everything,
                Some(Lack::MoveBack) if was_never_here => Lack::Replica,
                Some(lack) => lack,
            };

            let has_records = has_records(disk, &dir.path).await;
            all.push(UnknownPartition { path: dir.path.clone(), topic_id: dir.key.0, lack, has_records });
        }

        all.sort_unstable_by(|one, other| (one.lack, &one.path).cmp(&(other.lack, &other.path)));
        all
    }

    /// Takes the next record of the newest snapshot, or of the log after it.
    pub fn apply(&mut self, record: &MetadataRecord<'_>) {
        match record {
            MetadataRecord::Topic(topic) => self.update(of_topic(topic.topic_id), |_| Known::Topic),
            MetadataRecord::RemoveTopic(topic) => self.update(of_topic(topic.topic_id), |_| Known::Nothing),
            MetadataRecord::Partition(partition) => {
                let key = (partition.topic_id, partition.partition_id);
                let (placement, leader_epoch) = (self.placement(&partition.replicas), partition.leader_epoch);
                self.update(key..=key, |_| Known::Partition { placement, leader_epoch });
            }
            MetadataRecord::PartitionChange(change) => self.apply_change(change),
            MetadataRecord::BeginTransaction(_) => self.transaction = Some(BTreeMap::new()),
            MetadataRecord::EndTransaction(_) => self.end_transaction(),
            MetadataRecord::AbortTransaction(_) => self.transaction = None,
            MetadataRecord::Unknown(unknown) => self.apply_unreadable(unknown.api_key),
            _ => {}
        }
    }

    /// Takes any record of the log.
    pub fn apply_history(&mut self, record: &MetadataRecord<'_>) {
        let (key, replicas) = match record {
            MetadataRecord::Partition(new) => ((new.topic_id, new.partition_id), Some(new.replicas)),
            MetadataRecord::PartitionChange(change) => {
                ((change.topic_id, change.partition_id), change.replicas)
            }
            MetadataRecord::RemoveTopic(topic) => {
                return self.deleted.extend(self.state.range(of_topic(topic.topic_id)).map(|(key, _)| *key));
            }
            _ => return,
        };

        let is_here = replicas.is_some_and(|replicas| self.placement(&replicas) != Placement::Elsewhere);
        if is_here && self.state.contains_key(&key) {
            self.once_here.insert(key);
        }
    }

    fn lack(&self, dir: &Directory) -> Option<Lack> {
        let (placement, leader_epoch) = match self.state[&dir.key] {
            Known::Nothing => return (!self.deleted.contains(&dir.key)).then_some(Lack::Topic),
            _ if self.compares_only_topics => return None,
            Known::Topic => return Some(Lack::Partition),
            Known::Partition { placement, leader_epoch } => (placement, leader_epoch),
        };

        // A broker gets each leader epoch from the metadata.
        let is_newer = dir.last_epoch > Some(leader_epoch);
        match placement {
            Placement::OnlyHere => is_newer.then_some(Lack::EpochOfOnlyReplica),
            Placement::AlsoHere => is_newer.then_some(Lack::Epoch),
            Placement::Elsewhere => Some(if is_newer { Lack::Replica } else { Lack::MoveBack }),
        }
    }

    fn placement(&self, replicas: &Array<'_, i32>) -> Placement {
        if self.node.is_some_and(|node| !replicas.iter().any(|id| id == node.0)) {
            Placement::Elsewhere
        } else if replicas.len() == 1 {
            Placement::OnlyHere
        } else {
            Placement::AlsoHere
        }
    }

    fn apply_change(&mut self, change: &PartitionChangeRecord<'_>) {
        let key = (change.topic_id, change.partition_id);
        let moved = change.replicas.map(|replicas| self.placement(&replicas));

        self.update(key..=key, |known| match known {
            Known::Partition { placement, leader_epoch } => Known::Partition {
                placement: moved.unwrap_or(placement),
                leader_epoch: leader_epoch.wrapping_add(i32::from(change.leader != LEADER_UNCHANGED)),
            },
            other => other,
        });
    }

    /// Such a record may be about any topic.
    fn apply_unreadable(&mut self, api_key: i16) {
        match api_key {
            TopicRecord::API_KEY => self.dirs.clear(),
            PartitionRecord::API_KEY | PartitionChangeRecord::API_KEY => self.compares_only_topics = true,
            EndTransactionRecord::API_KEY => self.end_transaction(),
            _ => {}
        }
    }

    fn end_transaction(&mut self) {
        self.state.extend(self.transaction.take().unwrap_or_default());
    }

    fn update(&mut self, keys: RangeInclusive<Key>, change: impl Fn(Known) -> Known) {
        for (key, known) in self.state.range_mut(keys) {
            let known = match &mut self.transaction {
                Some(open) => open.entry(*key).or_insert(*known),
                None => known,
            };
            *known = change(*known);
        }
    }
}

fn of_topic(id: Uuid) -> RangeInclusive<Key> {
    (id, 0)..=(id, i32::MAX)
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;
    use kraftlog_codecs::metadata::{BeginTransactionRecord, UnknownRecord};

    fn id() -> Uuid {
        Uuid::from_halves(1, 2)
    }

    fn lack_after(records: &[&MetadataRecord<'_>]) -> Option<Lack> {
        let dir = Directory { key: (id(), 0), path: PathBuf::new(), last_epoch: None };
        let state = BTreeMap::from([(dir.key, Known::Nothing)]);
        let mut unknown = UnknownPartitions { dirs: vec![dir], state, ..UnknownPartitions::default() };

        records.iter().for_each(|record| unknown.apply(record));
        unknown.lack(unknown.dirs.first()?)
    }

    fn unreadable(api_key: i16) -> MetadataRecord<'static> {
        MetadataRecord::Unknown(UnknownRecord { api_key, version: 99, body: &[] })
    }

    #[test]
    fn an_unreadable_record_explains_only_what_its_type_can() {
        let topic = TopicRecord { topic_id: id(), ..Default::default() }.into();
        assert_eq!(lack_after(&[&topic]), Some(Lack::Partition));
        assert_eq!(lack_after(&[&unreadable(TopicRecord::API_KEY)]), None);

        for api_key in [PartitionRecord::API_KEY, PartitionChangeRecord::API_KEY] {
            assert_eq!(lack_after(&[&topic, &unreadable(api_key)]), None);
            assert_eq!(lack_after(&[&unreadable(api_key)]), Some(Lack::Topic));
        }
    }

    #[test]
    fn a_topic_in_a_transaction_counts_after_an_end_of_any_version() {
        let begin = BeginTransactionRecord::default().into();
        let topic = TopicRecord { topic_id: id(), ..Default::default() }.into();
        assert_eq!(lack_after(&[&begin, &topic]), Some(Lack::Topic));

        for end in [EndTransactionRecord::default().into(), unreadable(EndTransactionRecord::API_KEY)] {
            assert_eq!(lack_after(&[&begin, &topic, &end]), Some(Lack::Partition));
        }
    }
}
