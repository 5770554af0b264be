//! Kafka's rules for files that recovery does not read.

use kraftlog_codecs::names::{self, Name, SegmentFile};
use kraftlog_io::{Entry, EntryKind};
use std::path::{Path, PathBuf};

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
