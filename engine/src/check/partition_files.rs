//! Kafka's rules for every partition directory, of the metadata log or of a topic, that recovery does not have.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use kraftlog_codecs::epochs::EpochsError;
use kraftlog_codecs::names::{self, Name, SegmentFile};
use kraftlog_io::{Entry, EntryKind};
use std::path::Path;

/// Kafka recognizes its files by their suffix, and then expects a number at the beginning of the name.
pub(crate) fn check_names(part_dir: &Path, entries: &[Entry], findings: &mut Vec<Finding>) {
    let is_metadata = part_dir.ends_with(names::METADATA_PARTITION_DIR);
    let is_number = |text: Option<&str>| text.is_some_and(|text| text.parse::<i64>().is_ok());
    for Entry { name, .. } in entries.iter().filter(|entry| entry.kind != EntryKind::Dir) {
        let effect = match Name::parse(name) {
            // It replaces the segment. Only the compaction of a topic writes such a file.
            Name::Swap(SegmentFile::Log, _) if is_metadata => Effect::Unsafe,
            Name::Malformed if name.contains(".checkpoint") => {
                match is_number(name.get(..20)) && is_number(name.get(21..31)) {
                    _ if !is_metadata => continue,
                    true => Effect::Warning,
                    false => Effect::Stops,
                }
            }
            Name::Malformed if name.ends_with(".deleted") => continue,
            Name::Malformed if is_number(name.split('.').next()) => Effect::Warning,
            Name::Malformed => Effect::Stops,
            Name::Foreign if name.ends_with(".swap") || name.ends_with(".cleaned") => Effect::Unsafe,
            _ => continue,
        };
        findings.push(Finding::kafka(effect, Cause::MisleadingName { path: part_dir.join(name) }));
    }
}

/// `unreadable` is the effect of a file that Kafka cannot parse. It accepts entries in any order.
pub(super) fn damaged_epochs(part_dir: &Path, fault: EpochsError, unreadable: Effect) -> Finding {
    let effect = if matches!(fault, EpochsError::NotAscending { .. }) { Effect::Warning } else { unreadable };
    Finding::kafka(
        effect,
        Cause::EpochsDamaged { path: part_dir.join(names::LEADER_EPOCH_CHECKPOINT), fault },
    )
}
