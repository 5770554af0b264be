//! What a Kafka broker does with the content of `log.dirs`. Names and small files are read, but no segments.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use super::{access, partition_files};
use crate::offline::judge::kafka_files::{DamagedOffsets, damaged_offsets, is_reserved_dir};
use kraftlog_codecs::epochs;
use kraftlog_codecs::names::{self, Name, PartitionDir, PartitionDirState};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{TopicId, small_file};
use kraftlog_core::node::{NodeConfig, OfflineDir};
use kraftlog_io::{Disk, EntryKind, IoError};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The limit for the small files of a partition.
const FILE_BYTES_MAX: usize = 64 << 20;

struct Walk<'a> {
    disk: &'a dyn Disk,
    findings: &'a mut Vec<Finding>,
    /// Path and topic id of the partitions in use, by name.
    partitions: BTreeMap<String, (PathBuf, Option<Uuid>)>,
}

pub(super) async fn check(
    disk: &dyn Disk,
    config: &NodeConfig,
    offline: &[OfflineDir],
    findings: &mut Vec<Finding>,
) {
    let mut walk = Walk { disk, findings, partitions: BTreeMap::new() };
    let is_used =
        |dir: &&PathBuf| config.log_dirs().contains(dir) && offline.iter().all(|other| other.path != **dir);
    for dir in config.all_dirs().iter().filter(is_used) {
        if let Err(error) = walk.log_dir(dir).await {
            walk.findings.push(Finding::kafka(Effect::Unsafe, error));
        }
    }
}

impl Walk<'_> {
    async fn log_dir(&mut self, dir: &Path) -> Result<(), IoError> {
        if self.disk.stat(dir).await?.is_none() {
            return Ok(());
        }
        for DamagedOffsets { path, line, .. } in damaged_offsets(self.disk, dir).await? {
            self.findings.push(Finding::kafka(Effect::Unsafe, Cause::OffsetsDamaged { path, line }));
        }
        for entry in self.disk.list(dir).await? {
            let (name, path) = (entry.name.as_str(), dir.join(&entry.name));
            // Kafka follows links.
            let is_dir =
                matches!(self.disk.stat(&path).await, Ok(Some(target)) if target.kind == EntryKind::Dir);
            if is_dir && !is_reserved_dir(name) {
                match PartitionDir::parse(name) {
                    Some(partition) => self.partition(path, partition).await?,
                    None => {
                        self.findings.push(Finding::kafka(Effect::Stops, Cause::ForeignDirectory { path }))
                    }
                }
            }
        }
        Ok(())
    }

    /// A file that Kafka cannot read takes its log directory offline. The broker stops if that was its last one, or the one
    /// with the metadata.
    async fn partition(&mut self, dir: PathBuf, name: PartitionDir<'_>) -> Result<(), IoError> {
        let entries = self.disk.list(&dir).await?;
        partition_files::check_names(&dir, &entries, self.findings);
        let denied = access::check_partition(&dir, &entries, self.findings);
        self.findings.extend(denied.map(|cause| Finding::kafka(Effect::Unsafe, cause)));
        let checkpoint =
            small_file(self.disk, &dir.join(names::LEADER_EPOCH_CHECKPOINT), FILE_BYTES_MAX).await?;
        if let Err(fault) = epochs::parse(&checkpoint.unwrap_or_default()) {
            self.findings.push(partition_files::damaged_epochs(&dir, fault, Effect::Unsafe));
        }
        let path = dir.join(names::PARTITION_METADATA);
        let file = TopicId::read(self.disk, &dir).await?;
        let topic_id = file.known();
        let is_live = name.state == PartitionDirState::Live;
        // Kafka writes the file before the first record, and a partition without records has nothing to lose.
        let has_records =
            entries.iter().any(|entry| matches!(Name::parse(&entry.name), Name::Segment(_)) && entry.len > 0);
        if file == TopicId::Damaged || (file == TopicId::Missing && is_live && has_records) {
            self.findings.push(Finding::kafka(Effect::Unsafe, Cause::TopicIdLost { path }));
        }
        if is_live
            && let Some((first, first_id)) = self.partitions.insert(name.to_string(), (dir.clone(), topic_id))
            && first_id == topic_id
        {
            self.findings
                .push(Finding::kafka(Effect::Stops, Cause::DuplicatePartition { first, second: dir }));
        }
        Ok(())
    }
}
