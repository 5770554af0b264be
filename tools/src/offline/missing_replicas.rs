//! Finds the replicas that a log assigns to a broker, and that none of its log directories has. The engine's `Mismatch` decides what that means.

use super::chain::Chain;
use super::judge::kafka_files::read_offsets;
use super::report::NodeReport;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::names::PartitionDir;
use kraftlog_codecs::offsets_file::{HIGH_WATERMARKS, RECOVERY_POINTS};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{Eligibility, Mismatch, Standing, TopicId, Trace, partition_names};
use kraftlog_core::node::{Ensemble, NodeConfig, OfflineDir};
use kraftlog_image::{Image, Partition};
use kraftlog_io::{Disk, IoError, IoErrorKind};
use std::collections::{HashMap, HashSet};
use std::path::{Path, PathBuf};

/// The name of a topic, and the number of a partition.
type Key = (String, i32);

/// The contents of the readable directories of `log.dirs`.
#[derive(Default)]
pub(crate) struct BrokerDisks {
    node: i32,
    /// Those of the disks on which a broker has run can be unknown.
    ids: Vec<Option<Uuid>>,
    /// The topic ids of the directories with this name that are in use. It is empty if all of them were set aside.
    dirs: HashMap<Key, Vec<Option<Uuid>>>,
    /// A checkpoint with an offset above zero for each partition.
    listed: HashMap<Key, PathBuf>,
    /// A disk on which no broker has run.
    new_disk: Option<PathBuf>,
    has_unreadable: bool,
}

pub(crate) struct MissingReplica {
    /// The name of its partition.
    pub(crate) name: String,
    pub(crate) eligibility: Eligibility,
    /// What shows that it has existed, also in words that name the file.
    pub(crate) trace: Option<(Trace, String)>,
}

impl MissingReplica {
    pub(crate) fn refuses(&self, standing: Standing) -> bool {
        let trace = self.trace.as_ref().map(|(trace, _)| *trace);
        Mismatch::Missing { trace, eligibility: self.eligibility }.refuses(standing)
    }
}

pub(crate) fn has_other_brokers(image: &Image, config: &NodeConfig) -> bool {
    image.brokers().keys().any(|id| *id != config.node_id().0)
}

impl BrokerDisks {
    pub(crate) async fn read(
        disk: &dyn Disk,
        config: &NodeConfig,
        ensemble: &Ensemble,
        offline: &[OfflineDir],
    ) -> BrokerDisks {
        let (node, has_unreadable) = (config.node_id().0, !offline.is_empty());
        let mut disks = BrokerDisks { node, has_unreadable, ..BrokerDisks::default() };

        for dir in config.log_dirs().iter().filter(|dir| offline.iter().all(|other| other.path != **dir)) {
            let id = ensemble.dir(dir).and_then(|dir| dir.props()?.directory_id);
            match partition_names(disk, dir).await {
                Ok(names) => disks.add(disk, dir, id, &names).await,
                Err(error) if error.kind() == IoErrorKind::NotFound => disks.new_disk = Some(dir.clone()),
                Err(_) => disks.has_unreadable = true,
            }
        }
        disks
    }

    async fn add(&mut self, disk: &dyn Disk, dir: &Path, id: Option<Uuid>, names: &[String]) {
        if names.is_empty() && matches!(disk.stat(&dir.join(RECOVERY_POINTS)).await, Ok(None)) {
            self.new_disk = Some(dir.to_path_buf());
            return self.ids.extend(id.map(Some));
        }
        self.ids.push(id);

        for name in names {
            let Some(partition) = PartitionDir::parse(name) else { continue };
            let ids = self.dirs.entry((partition.topic.to_owned(), partition.partition)).or_default();
            if !partition.state.is_set_aside() {
                ids.push(TopicId::read(disk, &dir.join(name)).await.ok().and_then(TopicId::known));
            }
        }

        for path in [HIGH_WATERMARKS, RECOVERY_POINTS].map(|name| dir.join(name)) {
            let Ok(Ok(entries)) = read_offsets(disk, &path).await else { continue };
            let with_records = entries.into_iter().filter(|entry| entry.offset > 0);
            self.listed.extend(with_records.map(|entry| ((entry.topic, entry.partition), path.clone())));
        }
    }

    /// Sorted by name. `image` is the state of `log`. It leaves out those that may be on a disk that cannot be read.
    pub(crate) async fn missing(
        mut self,
        disk: &dyn Disk,
        log: &NodeReport,
        image: &Image,
    ) -> Result<Vec<MissingReplica>, IoError> {
        self.forget_earlier_topics(disk, log, image).await?;
        let mut missing = Vec::new();

        for topic in image.topics().iter() {
            for partition in topic.partitions().filter(|one| one.replicas.contains(self.node)) {
                let key = (topic.name().to_owned(), partition.id);
                let exists = self.dirs.get(&key).is_some_and(|ids| may_contain(ids, topic.id()));
                let lost_disk = self.lost_disk(&partition);
                if exists || (self.has_unreadable && lost_disk.is_some()) {
                    continue;
                }

                let listed = self.listed.get(&key);
                let listed =
                    listed.map(|path| (Trace::Checkpoint, format!("{} lists its records", path.display())));
                missing.push(MissingReplica {
                    name: format!("{}-{}", topic.name(), partition.id),
                    eligibility: self.eligibility(&partition),
                    trace: listed.or(lost_disk),
                });
            }
        }
        missing.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        Ok(missing)
    }

    /// A checkpoint has no topic ids, and is written only now and then. So its entry can be of a deleted topic with the same name.
    async fn forget_earlier_topics(
        &mut self,
        disk: &dyn Disk,
        log: &NodeReport,
        image: &Image,
    ) -> Result<(), IoError> {
        self.listed.retain(|key, _| !self.dirs.contains_key(key));
        if self.listed.is_empty() {
            return Ok(());
        }

        let mut reused = HashSet::new();
        let oldest = Chain::after(disk, log, log.map.snapshots.first().copied()).await?;
        let read = oldest.records(disk, |_, record| {
            if let MetadataRecord::Topic(old) = record
                && image.topics().by_name(old.name).is_some_and(|new| new.id() != old.topic_id)
            {
                reused.insert(old.name.to_owned());
            }
        });
        read.await?;
        self.listed.retain(|(topic, _), _| !reused.contains(topic));
        Ok(())
    }

    fn eligibility(&self, partition: &Partition<'_>) -> Eligibility {
        let complete = || partition.isr.iter().chain(partition.eligible_leader_replicas.iter());

        if partition.replicas.len() == 1 {
            Eligibility::OnlyReplica
        } else if complete().chain(partition.last_known_elr.iter()).all(|id| id != self.node) {
            Eligibility::NotEligible
        } else if complete().any(|id| id != self.node) {
            Eligibility::OneOfSeveral
        } else {
            Eligibility::Last
        }
    }

    /// `None` if the disk of the replica is among the readable ones.
    fn lost_disk(&self, partition: &Partition<'_>) -> Option<(Trace, String)> {
        let mut assigned = partition.replicas.iter().zip(partition.directories.iter());
        let id = assigned.find(|(node, _)| *node == self.node).map_or(Uuid::ZERO, |(_, id)| id);

        // No record names the disk before metadata.version 3.7, or before the broker has chosen one.
        let is_lost = if id.is_reserved_directory() && id != Uuid::LOST_DIR {
            self.new_disk.is_some() || self.has_unreadable
        } else {
            !may_contain(&self.ids, id)
        };
        is_lost.then(|| match &self.new_disk {
            Some(dir) => (Trace::DiskReplaced, format!("its disk is gone, and {} is empty", dir.display())),
            None => (Trace::DiskRemoved, format!("no meta.properties has the directory.id {id} of its disk")),
        })
    }
}

fn may_contain(ids: &[Option<Uuid>], wanted: Uuid) -> bool {
    ids.iter().any(|id| id.is_none_or(|id| id == wanted))
}
