//! A directory without records: is it new, or has it lost its log?

use super::refusal;
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy, Verdict};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_core::bootstrap::{Bootstrap, BootstrapSource};
use kraftlog_core::internal::{JOIN_JOURNAL, check_not_vanished, partition_names, partitions_in_use};
use kraftlog_core::node::{NodeConfig, ProcessRole};
use kraftlog_io::{Disk, EntryKind, IoError};
use std::path::Path;

pub(super) async fn check(job: Job<'_>, report: &mut NodeReport) -> Result<(), IoError> {
    let has_records = report.log.as_ref().is_some_and(|log| log.end.0 > 0);
    let is_explained =
        report.findings.iter().any(|finding| finding.forbids_start() && !finding.is_left_by_repair());
    if has_records || is_explained || job.place.is_log_only {
        return Ok(());
    }

    let config = job.place.config.as_ref().map(|config| config.log_config()).unwrap_or_default();
    if let Err(error) = check_not_vanished(job.disk, &job.place.home, &config).await {
        report.add_all(refusal::finding(&job.place.part_dir, error)?);
        return Ok(());
    }
    if report.cluster_id.is_none() {
        return Ok(());
    }
    let has_partitions =
        has_partitions(job.disk, &job.place.home).await? || is_alone_with_partitions(job, report).await;
    let found = if has_partitions {
        "no records, but partitions of topics in the log directories"
    } else {
        "no records"
    };
    let note = Finding::new(Kind::NotChecked, &job.place.part_dir, "a metadata log", found);
    // Without the configuration, this may be a directory that has only the partitions of topics. A broker only keeps a copy of the log.
    let config = job.place.config.as_ref().filter(|config| config.has_role(ProcessRole::Controller));
    if config.is_some() && !has_partitions && lacks_files_of_format(job, report).await {
        let found = "neither records nor a checkpoint, although the controller is formatted";
        let cause = Some("this folder was removed, or its volume is not mounted");
        report.add(Finding { cause, ..Finding::new(Kind::LogMissing, note.path, note.expected, found) });
        return Ok(());
    }
    let Some(config) = config.filter(|_| has_partitions && !job.options.live) else {
        let has_joined = job.disk.stat(&job.place.home.join(JOIN_JOURNAL)).await?.is_some();
        report.add(note.as_note(if has_joined {
            "this is normal after `kraftlog restore --join`; the broker fetches the log at its start"
        } else {
            "if a node has run on this metadata directory, its log is lost"
        }));
        return Ok(());
    };
    let lost = Finding::new(Kind::LostRecords, note.path, note.expected, note.found);
    report.add(if has_others(config, report) {
        let remedy = Remedy::Advice(
            "start the node only while the other voters have a leader; it then fetches the log again",
        );
        Finding { verdict: Verdict::Inconsistent, remedy, ..lost }
    } else {
        Finding { remedy: Remedy::Restore, ..lost }
    });
    Ok(())
}

/// The format of a controller writes a zero checkpoint or `bootstrap.checkpoint`.
async fn lacks_files_of_format(job: Job<'_>, report: &NodeReport) -> bool {
    report.map.snapshots.is_empty()
        && Bootstrap::read(job.disk, &job.place.home)
            .await
            .is_ok_and(|found| matches!(found.source(), BootstrapSource::Default))
}

fn has_others(config: &NodeConfig, report: &NodeReport) -> bool {
    [report.voters.len(), config.static_voters().len(), config.bootstrap_servers().len()]
        .iter()
        .any(|count| *count > 1)
}

/// True for a controller that can get its log from no other one, and that uses a partition in any log directory. Any other node may
/// have a new disk for its metadata.
async fn is_alone_with_partitions(job: Job<'_>, report: &NodeReport) -> bool {
    let is_alone = |config: &NodeConfig| {
        config.has_role(ProcessRole::Controller) && !has_others(config, report) && asks_only_itself(config)
    };

    job.place.config.as_ref().is_some_and(is_alone)
        && !partitions_in_use(job.disk, &report.compared_dirs).await.is_empty()
}

/// True if all bootstrap servers are addresses of this node.
pub(crate) fn asks_only_itself(config: &NodeConfig) -> bool {
    config.bootstrap_servers().iter().all(|server| {
        let mut own = config.controller_listeners().iter();
        own.any(|at| {
            server.replace(['[', ']'], "")
                == format!("{}:{}", at.host.as_deref().unwrap_or("localhost"), at.port)
        })
    })
}

/// True if a broker has partitions in the directory.
pub(crate) async fn has_partitions(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    if disk.stat(dir).await?.is_none_or(|entry| entry.kind != EntryKind::Dir) {
        return Ok(false);
    }
    Ok(!partition_names(disk, dir).await?.is_empty())
}
