//! The directories of the partitions in a log directory, and what their names and small files say.

use crate::recover::read::small_file::small_file;
use kraftlog_codecs::epochs;
use kraftlog_codecs::names::{self, Name, PartitionDir};
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, IoError};
use std::path::{Path, PathBuf};

/// The limit for the small files of a partition.
const FILE_BYTES_MAX: usize = 64 << 20;

/// What `partition.metadata` says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TopicId {
    /// The id of the topic.
    Known(Uuid),
    /// There is no such file.
    Missing,
    /// Kafka cannot read the file.
    Damaged,
}

impl TopicId {
    /// Reads the file of the partition in `dir`.
    ///
    /// # Errors
    /// Those of the disk.
    pub async fn read(disk: &dyn Disk, dir: &Path) -> Result<TopicId, IoError> {
        let bytes = small_file(disk, &dir.join(names::PARTITION_METADATA), FILE_BYTES_MAX).await?;
        Ok(bytes.map_or(TopicId::Missing, |bytes| {
            PartitionMetadata::parse(&bytes).map_or(TopicId::Damaged, |file| TopicId::Known(file.topic_id))
        }))
    }

    /// Returns the id, if there is one.
    pub fn known(self) -> Option<Uuid> {
        if let TopicId::Known(id) = self { Some(id) } else { None }
    }
}

/// The names of the directories that Kafka takes for partitions of topics, sorted.
///
/// # Errors
/// Those of the disk.
pub async fn partition_names(disk: &dyn Disk, log_dir: &Path) -> Result<Vec<String>, IoError> {
    let dirs =
        list_through_links(disk, log_dir).await?.into_iter().filter(|entry| entry.kind == EntryKind::Dir);
    let is_partition =
        |name: &String| name != names::METADATA_PARTITION_DIR && PartitionDir::parse(name).is_some();
    let mut found = Vec::from_iter(dirs.map(|entry| entry.name).filter(is_partition));
    found.sort_unstable();
    Ok(found)
}

/// The partitions that have a topic id and were not set aside, each with that id and its number. What cannot be read proves nothing,
/// and is left out. A `*-future` directory counts: after the loss of a disk, it can be the only one with the records.
pub async fn partitions_in_use(disk: &dyn Disk, log_dirs: &[PathBuf]) -> Vec<(Uuid, i32, PathBuf)> {
    let mut found = Vec::new();
    for dir in log_dirs {
        for name in partition_names(disk, dir).await.unwrap_or_default() {
            let path = dir.join(&name);
            if let Some(PartitionDir { partition, state, .. }) = PartitionDir::parse(&name)
                && !state.is_set_aside()
                && let Ok(TopicId::Known(id)) = TopicId::read(disk, &path).await
            {
                found.push((id, partition, path));
            }
        }
    }
    found
}

/// False if the partition in `dir` has never had a record.
pub(super) async fn has_records(disk: &dyn Disk, dir: &Path) -> bool {
    let Ok(entries) = list_through_links(disk, dir).await else { return true };

    // With tiered storage, the records before an empty segment are elsewhere.
    entries
        .iter()
        .any(|entry| matches!(Name::parse(&entry.name), Name::Segment(base) if base > 0 || entry.len > 0))
}

/// The last leader epoch of the partition in `dir`, unless its file is missing or damaged.
pub(super) async fn last_epoch(disk: &dyn Disk, dir: &Path) -> Option<i32> {
    let bytes = small_file(disk, &dir.join(names::LEADER_EPOCH_CHECKPOINT), FILE_BYTES_MAX).await.ok()??;
    epochs::parse(&bytes).ok()?.last().map(|entry| entry.epoch)
}
