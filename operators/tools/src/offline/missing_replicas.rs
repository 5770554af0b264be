//! Finds the replicas that a log assigns to a broker, and that none of its log directories has. The engine's `Mismatch` decides what that means.

use super::chain::Chain;
use super::judge::kafka_files::read_offsets;
use super::report::NodeReport;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::names::{Name, PartitionDir, PartitionDirState};
use kraftlog_codecs::offsets_file::{HIGH_WATERMARKS, RECOVERY_POINTS};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{Eligibility, Ensemble, Mismatch, Standing, TopicId, Trace, partition_names};
use kraftlog_core::node::{NodeConfig, OfflineDir};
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
    /// The directory id of each disk. `None` if a used disk has none.
    ids: Vec<Option<Uuid>>,
    /// The data disks that have nothing of a broker, by their ids.
    empty: HashMap<Uuid, PathBuf>,
    /// The directories with segments, also those that were set aside, or are of an earlier topic with this name.
    dirs: HashMap<Key, Vec<Directory>>,
    /// A checkpoint with an offset above zero for each partition.
    listed: HashMap<Key, PathBuf>,
    /// A disk on which no broker has run.
    new_disk: Option<PathBuf>,
    has_unreadable: bool,
}

struct Directory {
    path: PathBuf,
    state: PartitionDirState,
    topic_id: Option<Uuid>,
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

        // A copy of only the metadata, as in a drill, looks like an emptied disk.
        disks.empty.retain(|_, dir| dir != config.metadata_dir());
        disks
    }

    async fn add(&mut self, disk: &dyn Disk, dir: &Path, id: Option<Uuid>, names: &[String]) {
        if names.is_empty() && matches!(disk.stat(&dir.join(RECOVERY_POINTS)).await, Ok(None)) {
            self.new_disk = Some(dir.to_path_buf());
            self.empty.extend(id.map(|id| (id, dir.to_path_buf())));
            return self.ids.extend(id.map(Some));
        }
        self.ids.push(id);

        for name in names {
            let path = dir.join(name);
            if let Some(PartitionDir { topic, partition, state, .. }) = PartitionDir::parse(name)
                && may_have_segments(disk, &path).await
            {
                let topic_id = TopicId::read(disk, &path).await.ok().and_then(TopicId::known);
                self.dirs.entry((topic.to_owned(), partition)).or_default().push(Directory {
                    path,
                    state,
                    topic_id,
                });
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
                let mut in_use = self.dirs_of(&key).filter(|dir| !dir.state.is_set_aside());
                let exists = in_use.any(|dir| dir.topic_id.is_none_or(|id| id == topic.id()));
                let lost_disk = self.lost_disk(&partition);
                if exists || (self.has_unreadable && lost_disk.is_some()) {
                    continue;
                }

                missing.push(MissingReplica {
                    name: format!("{}-{}", topic.name(), partition.id),
                    eligibility: self.eligibility(&partition),
                    trace: self.file_of(&key, topic.id()).map(|words| (Trace::File, words)).or(lost_disk),
                });
            }
        }
        missing.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        Ok(missing)
    }

    fn dirs_of(&self, key: &Key) -> impl Iterator<Item = &Directory> {
        self.dirs.get(key).into_iter().flatten()
    }

    /// Names a file that shows that this replica has existed.
    fn file_of(&self, key: &Key, topic_id: Uuid) -> Option<String> {
        let is_own = |dir: &Directory| dir.topic_id == Some(topic_id);
        if let Some(stray) =
            self.dirs_of(key).find(|dir| is_own(dir) && dir.state == PartitionDirState::Stray)
        {
            return Some(format!("a start has renamed it to {}", stray.path.display()));
        }

        // A checkpoint has no topic ids, so its entry can be of a deleted topic with the same name.
        let checkpoint = self.listed.get(key).filter(|_| self.dirs_of(key).all(is_own))?;
        Some(format!("{} lists its records", checkpoint.display()))
    }

    /// Kafka removes a deleted partition from the recovery points at once. Its high watermark can stay longer than its directory.
    async fn forget_earlier_topics(
        &mut self,
        disk: &dyn Disk,
        log: &NodeReport,
        image: &Image,
    ) -> Result<(), IoError> {
        if self.listed.keys().all(|key| self.dirs.contains_key(key)) {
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
        self.listed.retain(|(topic, _), path| path.ends_with(RECOVERY_POINTS) || !reused.contains(topic));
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

        if let Some(dir) = self.empty.get(&id) {
            return Some((Trace::DiskRemoved, format!("its disk {} was emptied", dir.display())));
        }

        // No record names the disk before metadata.version 3.7, where the id is zero, or before the broker has created the replica.
        let is_lost = if id.is_reserved_directory() && id != Uuid::LOST_DIR {
            (id == Uuid::ZERO && self.new_disk.is_some()) || self.has_unreadable
        } else {
            self.ids.iter().all(|other| other.is_some_and(|other| other != id))
        };
        is_lost.then(|| match &self.new_disk {
            Some(dir) => (Trace::DiskReplaced, format!("its disk is gone, and {} is empty", dir.display())),
            None => (Trace::DiskRemoved, format!("no meta.properties has the directory.id {id} of its disk")),
        })
    }
}

async fn may_have_segments(disk: &dyn Disk, dir: &Path) -> bool {
    let Ok(entries) = disk.list(dir).await else { return true };
    entries.iter().any(|entry| matches!(Name::parse(&entry.name), Name::Segment(_)))
}
