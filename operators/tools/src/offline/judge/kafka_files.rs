//! Kafka's rules for files that recovery does not read.

use kraftlog_codecs::names::{self, Name, SegmentFile};
use kraftlog_codecs::offsets_file::{self, PartitionOffset};
use kraftlog_core::internal::small_file;
use kraftlog_io::{Disk, Entry, EntryKind, IoError};
use std::path::{Path, PathBuf};

/// Where a file system or an archive has no extended attributes, macOS stores those of `NAME` in `._NAME`.
pub(crate) const COMPANION_PREFIX: &str = "._";

/// The files in which a broker has an offset for each partition of a log directory, and what happens without each.
const OFFSET_FILES: [(&str, &str); 4] = [
    (
        offsets_file::RECOVERY_POINTS,
        "a start after a crash checks all segments of the topics, which takes longer",
    ),
    (
        offsets_file::LOG_STARTS,
        "records that were deleted on request can be read again until their segment is removed",
    ),
    (
        offsets_file::HIGH_WATERMARKS,
        "consumers see the records of a partition only when its replicas have confirmed them again",
    ),
    (offsets_file::CLEANER_OFFSETS, "the compaction of each topic begins again at its first record"),
];
const OFFSET_FILE_BYTES_MAX: usize = 64 << 20;

/// A file of offsets that Kafka cannot read. It takes the log directory offline for it.
pub(crate) struct DamagedOffsets {
    pub(crate) path: PathBuf,
    /// The first invalid line.
    pub(crate) line: usize,
    /// What happens without the file. Kafka starts, and no record is lost.
    pub(crate) cost: &'static str,
}

/// What a file does to Kafka.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Harm {
    Little,
    AfterStart,
    NoStart,
}

/// Kafka recognizes its files by their suffix, and then expects a number at the beginning of the name.
pub(crate) fn misleading_names(part_dir: &Path, entries: &[Entry]) -> Vec<(PathBuf, Harm)> {
    let is_metadata = part_dir.ends_with(names::METADATA_PARTITION_DIR);
    let is_number = |text: Option<&str>| text.is_some_and(|text| text.parse::<i64>().is_ok());
    let mut found = Vec::new();
    for Entry { name, .. } in entries.iter().filter(|entry| entry.kind != EntryKind::Dir) {
        let harm = match Name::parse(name) {
            // It replaces the segment. Only the compaction of a topic writes such a file.
            Name::Swap(SegmentFile::Log, _) if is_metadata => Harm::AfterStart,
            Name::Malformed if name.contains(".checkpoint") => {
                match is_number(name.get(..20)) && is_number(name.get(21..31)) {
                    _ if !is_metadata => continue,
                    true => Harm::Little,
                    false => Harm::NoStart,
                }
            }
            Name::Malformed if name.ends_with(".deleted") => continue,
            Name::Malformed if is_number(name.split('.').next()) => Harm::Little,
            Name::Malformed => Harm::NoStart,
            Name::Foreign if name.ends_with(".swap") || name.ends_with(".cleaned") => Harm::AfterStart,
            _ => continue,
        };
        found.push((part_dir.join(name), harm));
    }
    found
}

/// True for a directory in a log directory that Kafka does not take for a partition of a topic.
pub(crate) fn is_reserved_dir(name: &str) -> bool {
    [names::METADATA_PARTITION_DIR, "remote-log-index-cache"].contains(&name)
}

/// Reads the files of offsets of one log directory.
pub(crate) async fn damaged_offsets(disk: &dyn Disk, log_dir: &Path) -> Result<Vec<DamagedOffsets>, IoError> {
    let mut damaged = Vec::new();
    for (name, cost) in OFFSET_FILES {
        let path = log_dir.join(name);
        let invalid = read_offsets(disk, &path).await?.err();
        damaged.extend(invalid.map(|line| DamagedOffsets { path, line, cost }));
    }
    Ok(damaged)
}

/// The entries of one of these files, or the number of its first invalid line. A missing file has no entries.
pub(crate) async fn read_offsets(
    disk: &dyn Disk,
    path: &Path,
) -> Result<Result<Vec<PartitionOffset>, usize>, IoError> {
    Ok(offsets_file::parse(&small_file(disk, path, OFFSET_FILE_BYTES_MAX).await?.unwrap_or_default()))
}
