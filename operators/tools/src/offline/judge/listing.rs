//! The files beside segments and snapshots: small ones, leftovers, and names that do not belong there.

use super::bootstrap_file;
use super::kafka_files::{
    COMPANION_PREFIX, DamagedOffsets, Harm, damaged_offsets, is_reserved_dir, misleading_names,
};
use super::refusal::partition_metadata;
use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::{Kind, Verdict};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use bytes::BytesMut;
use kraftlog_codecs::batch::{BatchHeader, HEADER_BYTES};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::names::{self, Name, PartitionDir};
use kraftlog_core::LogConfig;
use kraftlog_core::bare_log::StateFault;
use kraftlog_core::internal::{LogFiles, STATE_FILE, small_file};
use kraftlog_io::{Disk, Entry, EntryKind, IoError, OpenHow};
use std::path::Path;

/// The metadata log has no producers, so Kafka's file has 10 bytes.
const PRODUCER_STATE_BYTES_MAX: usize = 1 << 20;

pub(super) async fn check_partition(
    job: Job<'_>,
    found: &LogFiles,
    config: &LogConfig,
    report: &mut NodeReport,
) -> Result<(), IoError> {
    let (part_dir, entries) = (&job.place.part_dir, found.entries());
    if let Some(fault) = found.state_fault() {
        let finding = Finding::new(
            Kind::StateInvalid,
            part_dir.join(STATE_FILE),
            "a state file of this release",
            fault,
        );
        report.add(match fault {
            StateFault::Version { .. } => Finding { verdict: Verdict::Newer, ..finding },
            _ => finding.fixed_by(Fix::Remove),
        });
    }
    if !found.segments().is_empty() && entries.iter().all(|entry| entry.name != names::PARTITION_METADATA) {
        let path = part_dir.join(names::PARTITION_METADATA);
        report.add(
            Finding::new(Kind::DerivedFileOutdated, path, "a topic id", "no file")
                .fixed_by(partition_metadata()),
        );
    }
    for name in found.producer_snapshots() {
        let path = part_dir.join(name);
        let Some(bytes) = small_file(job.disk, &path, PRODUCER_STATE_BYTES_MAX).await? else { continue };
        // Kafka replaces a damaged one. It stays, because its name says how long the log was.
        if !matches!(&bytes[..], [0, 1, a, b, c, d, rest @ ..] if u32::from_be_bytes([*a, *b, *c, *d]) == crc32c(rest))
        {
            let finding = Finding::new(
                Kind::DerivedFileOutdated,
                path,
                "producer state with a right CRC",
                "other bytes",
            );
            report.add(finding.as_note("the next start replaces or removes this file"));
        }
    }
    for (path, harm) in misleading_names(part_dir, entries) {
        report.add(misleading_name(job.disk, &path, harm).await?);
    }
    let left_over =
        |name: &str, what| Finding::new(Kind::LeftOver, part_dir.join(name), "no such file", what);
    for name in found.left_overs() {
        report.add(
            left_over(name, "a temporary or deleted file, which the next start removes")
                .fixed_by(Fix::Remove),
        );
    }
    for entry in
        entries.iter().filter(|entry| entry.name.starts_with("kraftlog.") && entry.kind == EntryKind::Dir)
    {
        report.add(left_over(&entry.name, "old files that kraftlog has kept"));
    }
    for entry in
        entries.iter().filter(|entry| entry.name.contains(".checkpoint.bad") && entry.kind == EntryKind::File)
    {
        report.add(
            left_over(&entry.name, "a damaged snapshot that a node has set aside").fixed_by(Fix::Remove),
        );
    }
    if let Ok(free) = job.disk.free_bytes(part_dir).await
        && free < config.disk_free_bytes_min
    {
        let expected = format!("at least {} free bytes", config.disk_free_bytes_min);
        report.add(Finding::new(Kind::LittleSpace, part_dir, expected, format!("{free} free bytes")));
    }
    Ok(())
}

/// Nothing inside of the partitions of topics is read.
pub(super) async fn check_home(
    job: Job<'_>,
    is_bootstrapped: bool,
    report: &mut NodeReport,
) -> Result<(), IoError> {
    let home = &job.place.home;
    bootstrap_file::check(job, is_bootstrapped, report).await?;
    check_offset_files(job, report).await?;
    if job.place.is_log_only || report.cluster_id.is_none() || job.disk.stat(home).await?.is_none() {
        return Ok(());
    }
    for Entry { name, .. } in job.disk.list(home).await?.iter().filter(|entry| entry.kind == EntryKind::Dir) {
        if PartitionDir::parse(name).is_none()
            && !is_reserved_dir(name)
            && !name.starts_with('.')
            && name != "lost+found"
        {
            report.add(Finding::new(
                Kind::UnknownDirectory,
                home.join(name),
                "a partition",
                "another directory",
            ));
        }
    }
    Ok(())
}

async fn misleading_name(disk: &dyn Disk, path: &Path, harm: Harm) -> Result<Finding, IoError> {
    let finding = |found| Finding::new(Kind::MisleadingName, path, "no such file", found);
    let unknown = finding("a name that Kafka takes for a file of the log");
    Ok(if harm == Harm::Little {
        unknown.as_note("move it away")
    } else if is_companion(disk, path).await? {
        finding("attributes that macOS has stored, under a name that Kafka takes for a file of the log")
            .fixed_by(Fix::Remove)
    } else {
        unknown
    })
}

/// True if the file certainly has no records. With any other name, it may be a renamed segment or snapshot.
async fn is_companion(disk: &dyn Disk, path: &Path) -> Result<bool, IoError> {
    let name = path.file_name().and_then(|name| name.to_str()?.strip_prefix(COMPANION_PREFIX));
    if name.is_none_or(|name| matches!(Name::parse(name), Name::Foreign | Name::Malformed))
        || disk.stat(path).await?.is_none_or(|entry| entry.kind != EntryKind::File)
    {
        return Ok(false);
    }
    let head = disk.open(path, OpenHow::Read).await?.read_at(0, HEADER_BYTES, BytesMut::new()).await?;
    Ok(BatchHeader::parse(&head).is_err())
}

async fn check_offset_files(job: Job<'_>, report: &mut NodeReport) -> Result<(), IoError> {
    for dir in &job.place.dirs {
        if job.disk.stat(dir).await?.is_none_or(|entry| entry.kind != EntryKind::Dir) {
            continue;
        }
        for DamagedOffsets { path, line, cost } in damaged_offsets(job.disk, dir).await? {
            let found = format!("an invalid line {line}, on which a broker fails; without the file, {cost}");
            let finding =
                Finding::new(Kind::OffsetCheckpointInvalid, path, "an offset for each partition", found);
            report.add(finding.fixed_by(Fix::Remove));
        }
    }
    Ok(())
}
