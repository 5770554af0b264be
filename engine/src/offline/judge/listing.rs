//! The files beside segments and snapshots: small ones, leftovers, and names that do not belong there.

use super::kafka_files::{Harm, misleading_names};
use super::records::newer_level;
use super::refusal::partition_metadata;
use crate::bootstrap::{Bootstrap, BootstrapError};
use crate::contents::state::STATE_FILE;
use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::{Kind, Verdict};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::recover::found::{FoundDir, small_file};
use crate::values::config::LogConfig;
use crate::values::outcome::open_report::StateFault;
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::names::{self, PartitionDir};
use kraftlog_io::{Entry, EntryKind, IoError};

/// The metadata log has no producers, so Kafka's file has 10 bytes.
const PRODUCER_STATE_BYTES_MAX: usize = 1 << 20;

pub(super) async fn check_partition(
    job: Job<'_>,
    entries: &[Entry],
    found: &FoundDir,
    config: &LogConfig,
    report: &mut NodeReport,
) -> Result<(), IoError> {
    let part_dir = &job.place.part_dir;
    if let Some(fault) = &found.state_fault {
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
    if !found.segments.is_empty() && entries.iter().all(|entry| entry.name != names::PARTITION_METADATA) {
        let path = part_dir.join(names::PARTITION_METADATA);
        report.add(
            Finding::new(Kind::DerivedFileOutdated, path, "a topic id", "no file")
                .fixed_by(partition_metadata()),
        );
    }
    for name in &found.producer_snapshots {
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
        let finding = Finding::new(
            Kind::MisleadingName,
            path,
            "no such file",
            "a name that Kafka takes for a file of the log",
        );
        report.add(if harm != Harm::Little { finding } else { finding.as_note("move it away") });
    }
    let left_over =
        |name: &str, what| Finding::new(Kind::LeftOver, part_dir.join(name), "no such file", what);
    for name in found.temporary.iter().chain(found.catalog.left_overs()) {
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

/// Nothing inside of the other directories is read.
pub(super) async fn check_home(
    job: Job<'_>,
    is_bootstrapped: bool,
    report: &mut NodeReport,
) -> Result<(), IoError> {
    let home = &job.place.home;
    let path = home.join(names::BOOTSTRAP_CHECKPOINT);
    match Bootstrap::read_legacy(job.disk, home).await {
        Ok(found) => report.add_all(found.and_then(|found| newer_level(&path, found.metadata_version().0))),
        Err(BootstrapError::Invalid { fault, .. }) => {
            let finding = Finding::new(Kind::BootstrapInvalid, path, "the bootstrap records", fault);
            report.add(if is_bootstrapped { finding.fixed_by(Fix::Remove) } else { finding });
        }
        Err(BootstrapError::Io(error)) => return Err(error),
        Err(BootstrapError::LaneGone) => unreachable!("the file is read without a lane"),
    }
    if job.place.is_log_only || report.cluster_id.is_none() || job.disk.stat(home).await?.is_none() {
        return Ok(());
    }
    for Entry { name, .. } in job.disk.list(home).await?.iter().filter(|entry| entry.kind == EntryKind::Dir) {
        if PartitionDir::parse(name).is_none() && !name.starts_with('.') && name != "lost+found" {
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
