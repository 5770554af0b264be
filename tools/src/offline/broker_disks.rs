//! Compares the replicas that an image assigns to a broker with its log directories.
//!
//! A replica can be missing because its disk is, or because the broker stopped before it created it. The log may also be an older copy that
//! lacks its move to other brokers, and even the registration of these brokers. If that log leads, they set the partition aside.
//!
//! A broker gets each leader epoch from the metadata. So a replica with a higher epoch than the image is newer than the image.

use super::finding::Finding;
use super::kind::{Kind, Remedy};
use kraftlog_codecs::epochs;
use kraftlog_codecs::names::{LEADER_EPOCH_CHECKPOINT, PartitionDir, PartitionDirState};
use kraftlog_codecs::offsets_file::RECOVERY_POINTS;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::NodeId;
use kraftlog_core::internal::{TopicId, partition_names, small_file};
use kraftlog_core::node::{Ensemble, NodeConfig, OfflineDir};
use kraftlog_image::{Image, Partition};
use kraftlog_io::{Disk, IoErrorKind};
use std::collections::BTreeMap;
use std::path::Path;

/// The limit for the small files of a partition.
pub(crate) const FILE_BYTES_MAX: usize = 64 << 20;

/// The contents of the readable directories of `log.dirs`.
pub(crate) struct BrokerDisks {
    node: NodeId,
    ids: Vec<Uuid>,
    /// By topic name and number. A deleted topic can have left one with the same name on another disk.
    replicas: BTreeMap<(String, i32), Vec<Replica>>,
    are_all_readable: bool,
    /// No broker has run on one of them, so it may replace a lost disk.
    has_new_disk: bool,
    /// Such a disk may be the one that a record names.
    has_used_disk_without_id: bool,
}

/// A value is `None` if its file is missing or damaged.
struct Replica {
    topic_id: Option<Uuid>,
    last_epoch: Option<i32>,
}

/// A replica of this broker that none of its log directories has.
pub(crate) struct MissingReplica {
    /// The name of its partition.
    pub(crate) name: String,
    pub(crate) is_only_replica: bool,
    /// The metadata says that it has all records, so it can become the leader. Its followers then remove theirs.
    pub(crate) can_lead: bool,
    /// It has followers, and none of them can lead in its place.
    pub(crate) must_lead: bool,
    /// A start may lose records that other brokers have: the replica may have moved there, or it leads them.
    pub(crate) may_lose_records: bool,
}

impl Replica {
    async fn read(disk: &dyn Disk, dir: &Path) -> Replica {
        let topic_id = TopicId::read(disk, dir).await.ok().and_then(TopicId::known);
        let file = small_file(disk, &dir.join(LEADER_EPOCH_CHECKPOINT), FILE_BYTES_MAX).await.ok().flatten();
        let entries = file.and_then(|bytes| epochs::parse(&bytes).ok()).unwrap_or_default();

        Replica { topic_id, last_epoch: entries.last().map(|entry| entry.epoch) }
    }

    /// `UnknownPartitions` compares topic ids, so it does not see such a replica.
    fn is_used_without_id(&self) -> bool {
        self.topic_id.is_none() && self.last_epoch.is_some()
    }

    fn may_be_of(&self, topic_id: Uuid) -> bool {
        self.topic_id.is_none_or(|id| id == topic_id)
    }
}

impl BrokerDisks {
    pub(crate) async fn read(
        disk: &dyn Disk,
        config: &NodeConfig,
        ensemble: &Ensemble,
        offline: &[OfflineDir],
    ) -> BrokerDisks {
        let mut disks = BrokerDisks {
            node: config.node_id(),
            ids: Vec::new(),
            replicas: BTreeMap::new(),
            are_all_readable: offline.is_empty(),
            has_new_disk: false,
            has_used_disk_without_id: false,
        };

        for dir in config.log_dirs().iter().filter(|dir| offline.iter().all(|other| other.path != **dir)) {
            let id = ensemble.dir(dir).and_then(|dir| dir.props()?.directory_id);
            match partition_names(disk, dir).await {
                Ok(names) => disks.add(disk, dir, id, &names).await,
                Err(error) if error.kind() == IoErrorKind::NotFound => disks.has_new_disk = true,
                Err(_) => disks.are_all_readable = false,
            }
        }
        disks
    }

    async fn add(&mut self, disk: &dyn Disk, dir: &Path, id: Option<Uuid>, names: &[String]) {
        let is_new = names.is_empty() && matches!(disk.stat(&dir.join(RECOVERY_POINTS)).await, Ok(None));
        self.ids.extend(id);
        self.has_new_disk |= is_new;
        self.has_used_disk_without_id |= !is_new && id.is_none();

        for name in names {
            if let Some(live) = PartitionDir::parse(name).filter(|one| one.state == PartitionDirState::Live) {
                let replica = Replica::read(disk, &dir.join(name)).await;
                self.replicas.entry((live.topic.to_owned(), live.partition)).or_default().push(replica);
            }
        }
    }

    /// Sorted by name. It leaves out those that may be on a disk that cannot be read.
    ///
    /// If the node `has_log_of_only_voter`, a new disk does not explain an only replica: somebody may have put a backup of the log on a
    /// new machine.
    pub(crate) fn missing(&self, image: &Image, has_log_of_only_voter: bool) -> Vec<MissingReplica> {
        let mut missing = Vec::new();

        for topic in image.topics().iter() {
            for partition in topic.partitions().filter(|one| one.replicas.contains(self.node.0)) {
                let found = self.replicas.get(&(topic.name().to_owned(), partition.id));
                let exists = found.into_iter().flatten().any(|replica| replica.may_be_of(topic.id()));
                let has_its_disk = self.has_disk_of(&partition);
                if exists || !(has_its_disk || self.are_all_readable) {
                    continue;
                }

                let is_only_replica = partition.replicas.len() == 1;
                let candidates =
                    [partition.isr, partition.eligible_leader_replicas, partition.last_known_elr];
                let can_lead = is_only_replica || candidates.iter().any(|ids| ids.contains(self.node.0));

                // A lost disk says nothing about the age of a log. But without a new disk, the broker may have run since that loss.
                let may_have_moved = has_its_disk
                    || (can_lead && !self.has_new_disk)
                    || (is_only_replica && has_log_of_only_voter);
                let must_lead = can_lead && !is_only_replica && !self.has_other_candidate(&partition);
                let may_lose_records = may_have_moved || must_lead;

                let name = format!("{}-{}", topic.name(), partition.id);
                missing.push(MissingReplica { name, is_only_replica, can_lead, must_lead, may_lose_records });
            }
        }
        missing.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        missing
    }

    /// Kafka lets a broker with a new disk lead only if no other replica is known to have all records.
    fn has_other_candidate(&self, partition: &Partition<'_>) -> bool {
        partition.isr.iter().chain(partition.eligible_leader_replicas.iter()).any(|id| id != self.node.0)
    }

    fn has_disk_of(&self, partition: &Partition<'_>) -> bool {
        let mut assigned = partition.replicas.iter().zip(partition.directories.iter());

        match assigned.find(|(node, id)| *node == self.node.0 && !id.is_reserved_directory()) {
            Some((_, id)) => self.ids.contains(&id) || self.has_used_disk_without_id,
            // Before metadata.version 3.7, no record names the disk.
            None => self.are_all_readable && !self.has_new_disk,
        }
    }

    /// The finding for replicas whose leader epoch the log in `part_dir` lacks. `image` is the state of that log.
    pub(crate) fn newer_epochs(&self, image: &Image, part_dir: &Path) -> Option<Finding> {
        let mut newer = self.replicas.iter().filter(|((topic, number), found)| {
            found.iter().any(|replica| self.is_newer(replica, topic, *number, image))
        });
        let ((topic, number), _) = newer.next()?;

        let expected = format!("the record of the last leader epoch of {}-{number}", topic.escape_debug());
        let found = format!("a log that lacks it, for {} partition(s)", 1 + newer.count());
        Some(Finding {
            remedy: Remedy::Restore,
            ..Finding::new(Kind::LostRecords, part_dir, expected, found)
        })
    }

    fn is_newer(&self, replica: &Replica, topic: &str, number: i32, image: &Image) -> bool {
        let topic = image.topics().by_name(topic).filter(|topic| replica.may_be_of(topic.id()));
        let Some(partition) = topic.and_then(|topic| topic.partition(number)) else {
            return replica.is_used_without_id();
        };

        // Each restart of a single broker raises its epochs, and it keeps its records if they go back.
        let is_assigned = partition.replicas.contains(self.node.0);
        let is_alone = is_assigned && image.brokers().keys().all(|id| *id == self.node.0);

        (replica.last_epoch > Some(partition.leader_epoch) && !is_alone)
            || (!is_assigned && replica.is_used_without_id())
    }
}
