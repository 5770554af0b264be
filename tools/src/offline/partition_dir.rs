//! The directories of the partitions in a log directory, and the topic that each belongs to.

use kraftlog_codecs::names::{self, PartitionDir};
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::small_file;
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, IoError};
use std::path::Path;

/// Kafka reads two lines, and ignores the rest.
const ID_FILE_BYTES_MAX: usize = 64 << 20;

/// What `partition.metadata` says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TopicId {
    Known(Uuid),
    Missing,
    Damaged,
}

impl TopicId {
    pub(crate) async fn read(disk: &dyn Disk, dir: &Path) -> Result<TopicId, IoError> {
        let bytes = small_file(disk, &dir.join(names::PARTITION_METADATA), ID_FILE_BYTES_MAX).await?;
        Ok(bytes.map_or(TopicId::Missing, |bytes| {
            PartitionMetadata::parse(&bytes).map_or(TopicId::Damaged, |file| TopicId::Known(file.topic_id))
        }))
    }

    pub(crate) fn known(self) -> Option<Uuid> {
        if let TopicId::Known(id) = self { Some(id) } else { None }
    }
}

/// The names of the directories that Kafka takes for partitions of topics, sorted.
pub(crate) async fn partition_names(disk: &dyn Disk, log_dir: &Path) -> Result<Vec<String>, IoError> {
    let dirs =
        list_through_links(disk, log_dir).await?.into_iter().filter(|entry| entry.kind == EntryKind::Dir);
    let is_partition =
        |name: &String| name != names::METADATA_PARTITION_DIR && PartitionDir::parse(name).is_some();
    let mut found = Vec::from_iter(dirs.map(|entry| entry.name).filter(is_partition));
    found.sort_unstable();
    Ok(found)
}
