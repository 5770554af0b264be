//! A directory without records: is it new, or has it lost its log?

use crate::offline::finding::Finding;
use crate::offline::kind::Kind;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::names::{self, PartitionDir};
use kraftlog_io::{Disk, EntryKind, IoError};
use std::path::Path;

pub(super) async fn check(job: Job<'_>, report: &mut NodeReport) -> Result<(), IoError> {
    let has_records = report.log.as_ref().is_some_and(|log| log.end.0 > 0);
    let is_explained = report.findings.iter().any(|finding| finding.forbids_start());
    if has_records || is_explained || job.place.is_log_only || report.cluster_id.is_none() {
        return Ok(());
    }
    let has_partitions = has_partitions(job.disk, &job.place.home).await?;
    let found = if has_partitions { "no records, but partitions of topics beside it" } else { "no records" };
    let note = Finding::new(Kind::NotChecked, &job.place.part_dir, "a metadata log", found);
    // Without the configuration, this may be a directory that has only the partitions of topics.
    let is_lost = has_partitions && job.place.config.is_some() && !job.options.live;
    report.add(if is_lost {
        Finding::new(Kind::LostRecords, note.path, note.expected, note.found)
    } else {
        note.as_note("if a node has run on this metadata directory, its log is lost")
    });
    Ok(())
}

/// True if a broker has partitions in the directory.
pub(crate) async fn has_partitions(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    if disk.stat(dir).await?.is_none_or(|entry| entry.kind != EntryKind::Dir) {
        return Ok(false);
    }
    Ok(disk.list(dir).await?.iter().any(|entry| {
        entry.kind == EntryKind::Dir
            && entry.name != names::METADATA_PARTITION_DIR
            && PartitionDir::parse(&entry.name).is_some()
    }))
}
