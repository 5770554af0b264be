//! The order of the checks of one node.

use super::partitions::{check_partitions, compared_dirs};
use super::reading::{Details, log_files, read_files, summarize};
use super::segments::Log;
use super::snapshots::Snapshots;
use super::{
    epochs, identity, listing, log_end, no_log, other_records, program, refusal, snapshots, store, voters,
};
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::{DirKind, LogFiles, check_static_voters};
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{ErrorKind, LogConfig};
use kraftlog_io::disk::BoxFuture;
use kraftlog_io::{Entry, EntryKind, IoError};
use std::collections::HashSet;

pub(crate) async fn check(job: Job<'_>) -> Result<NodeReport, IoError> {
    Ok(read(job).await?.0)
}

#[inline(never)]
pub(crate) fn read(job: Job<'_>) -> BoxFuture<'_, Result<(NodeReport, Details), IoError>> {
    Box::pin(async move {
        let Job { disk, place, .. } = job;
        let mut report = NodeReport {
            path: place.home.clone(),
            part_dir: place.part_dir.clone(),
            ..NodeReport::default()
        };
        let mut details = Details::default();
        let has_log = place.has_log(disk).await?;
        identity::check(job, has_log, &mut report).await?;
        report.compared_dirs = compared_dirs(job, &report).await;
        if has_log {
            let mut config = place.config.as_ref().map(NodeConfig::log_config).unwrap_or_default();
            config.cluster_id = report.cluster_id.clone();
            match LogFiles::read(disk, &place.part_dir, &config).await {
                Ok((found, refusals)) => {
                    let kind = found.kind(disk, &config).await?;
                    if kind.is_store() {
                        let details = store::check(job, &found, kind, refusals, &mut report).await?;
                        return Ok((report, details));
                    }

                    let is_newer = |error: &&OpenError| error.kind() == ErrorKind::Unsupported;
                    let newer = refusals.iter().find(is_newer).cloned();
                    let unusable = refusals.iter().find(|error| !is_newer(error)).cloned();
                    for error in refusals {
                        report.add_all(refusal::finding(&place.part_dir, error)?);
                    }
                    listing::check_partition(job, &found, &config, &mut report).await?;
                    details = check_log(job, &found, &kind, &config, &mut report).await?;
                    details.cannot_continue = newer.or(details.cannot_continue);
                    (details.unusable, details.files) = (unusable, log_files(found.entries()));
                }
                // Everything else is a result of the interrupted restore.
                Err(error) => {
                    details.unusable = Some(error.clone());
                    report.findings = Vec::from_iter(refusal::finding(&place.part_dir, error)?);
                }
            }
        } else if let Some((found, kind)) = vanished_store(job).await {
            let details = store::check(job, &found, kind, Vec::new(), &mut report).await?;
            return Ok((report, details));
        }
        listing::check_home(job, details.is_bootstrapped, &mut report).await?;
        no_log::check(job, &mut report).await?;
        if has_log {
            limit_promises(&disk.list(&place.part_dir).await?, &mut report);
        }
        if report.has_other_records {
            other_records::advise(&mut report);
        }
        Ok((report, details))
    })
}

/// The marker beside a missing partition directory still names the kind of a store.
async fn vanished_store(job: Job<'_>) -> Option<(LogFiles, DirKind)> {
    let found = LogFiles::of_segments(&job.place.part_dir, Vec::new());
    let kind = found.kind(job.disk, &LogConfig::default()).await.ok()?;
    kind.is_store().then_some((found, kind))
}

/// A finding says that a repair loses nothing only if the repair is possible, and if no record may be missing.
fn limit_promises(entries: &[Entry], report: &mut NodeReport) {
    let links = entries
        .iter()
        .filter(|entry| entry.kind == EntryKind::Other)
        .map(|entry| report.part_dir.join(&entry.name));
    let links = HashSet::<_>::from_iter(links);
    for finding in
        report.findings.iter_mut().chain(&mut report.notes).filter(|finding| links.contains(&finding.path))
    {
        if finding.fix.take().is_some() && finding.remedy == Remedy::Repair {
            finding.remedy =
                Remedy::Operator("it is a link; put the file itself there, and then run `kraftlog repair`");
        }
    }
    let is_in_the_way = |finding: &Finding| {
        !matches!(finding.remedy, Remedy::Repair | Remedy::Advice(_)) && !finding.is_left_by_repair()
    };
    if report.reached.is_some() || report.findings.iter().any(is_in_the_way) {
        let fixable = report.findings.iter_mut().filter(|finding| finding.remedy == Remedy::Repair);
        fixable.for_each(|finding| finding.remedy = Remedy::RepairLater);
    }
}

async fn check_log(
    job: Job<'_>,
    found: &LogFiles,
    kind: &DirKind,
    config: &LogConfig,
    report: &mut NodeReport,
) -> Result<Details, IoError> {
    let part_dir = &job.place.part_dir;
    let (mut log, mut read, bytes) = read_files(job, found, report).await?;
    let newer_quorum = log.records.newer_quorum().or(read.records.newer_quorum());
    log.records.add_snapshots(std::mem::take(&mut read.records));
    let is_of_node = report.cluster_id.is_some() || found.vote().is_some();
    report.has_other_records = log.records.are_of_other_program(is_of_node);
    let own_records = program::judge(job, found, kind, &mut log.records, &mut read, report).await?;
    if own_records.is_none() {
        read.reject_empty(part_dir, found, report);
    }

    let Snapshots { inspected: snapshots, misplaced, .. } = read;
    let cannot_continue = newer_quorum.or(log.records.migration_refusal());
    let voter_set = voters::find(part_dir, found, config, &snapshots, &log.records, report);
    // An open lets only these replace its log.
    let mut in_place = report.map.snapshots.clone();
    in_place.retain(|id| misplaced.iter().all(|one| one.id != *id));
    let plan = log_end::check(job, found, &snapshots, &in_place, &mut log, report).await?;
    let replacement = plan.as_ref().and_then(|plan| plan.truncate_fully_to);
    if let (true, Some(plan)) = (log.is_whole, &plan) {
        log.derived.extend(epochs::check_file(job, found, &snapshots, &log.read, plan));
        if found.unfinished_replacement().is_none() {
            snapshots::compare_heads(part_dir, &snapshots, &log, report);
        }
    } else {
        log.derived.clear();
    }
    if report.findings.iter().all(|finding| finding.kind != Kind::LostRecords) {
        log.report_fixable(report);
    }

    summarize(found, &log, replacement, bytes, report);
    voters::check(found, voter_set.as_ref(), &log.records, report);
    if let Err(error) = check_static_voters(config, part_dir, found.vote(), log.records.kraft_version) {
        report.add_all(refusal::finding(part_dir, error)?);
    }
    report.add_all(log.records.unfinished_migration());
    report.add_all(log.records.no_metadata_version());
    if job.options.deep && own_records.is_none() {
        super::deep::check(job, &log, report).await?;
    }
    if log.is_whole {
        snapshots::offer_redundant(part_dir, found, log.extent, report);
    } else {
        offer_start_at_snapshot(&log, report);
    }
    // Only now is it known which damage can hide records.
    if own_records.is_none() {
        check_partitions(job.disk, report).await?;
    }

    let undecodable = log.records.undecodable.filter(|_| !report.has_other_records);
    Ok(Details {
        unusable: None,
        cannot_continue,
        own_records,
        damage: log.refusal,
        undecodable: undecodable.map(|bad| (bad.path, bad.position, bad.value)),
        vote: found.vote().cloned(),
        voters: voter_set.map(|set| set.value),
        kraft_version: log.records.kraft_version,
        start: plan.map(|plan| plan.start),
        snapshots,
        files: Vec::new(),
        is_bootstrapped: log.records.is_bootstrapped,
    })
}

/// Names this way in the findings of the log, if the log is sound from the end of its newest snapshot on.
fn offer_start_at_snapshot(log: &Log, report: &mut NodeReport) {
    let Some(undamaged_from) = log.read.undamaged_from else { return };
    let sound = undamaged_from..=log.extent.end;
    if report.reached.is_none()
        && report.map.snapshot_after_gaps().is_some_and(|id| sound.contains(&id.end_offset))
    {
        let in_log = report
            .findings
            .iter_mut()
            .filter(|finding| finding.remedy == Remedy::Copy && finding.offset.is_some());
        in_log.for_each(|finding| finding.remedy = Remedy::CopyOrSnapshot);
    }
}
