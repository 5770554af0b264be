//! Findings about where the log begins and ends. The rules are those of recovery.

use super::refusal;
use super::segments::{Log, gap_at_end};
use crate::contents::catalog::checkpoint_path;
use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::Kind;
use crate::offline::log_map::Gap;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::recover::choose_snapshot::{SnapshotPlan, Truncation, choose};
use crate::recover::crash_states::LogEnd;
use crate::recover::found::FoundDir;
use crate::recover::signs::{Conclusion, Sign, Signs};
use crate::values::ids::{Offset, SnapshotId};
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::names;
use kraftlog_io::IoError;
use std::path::Path;

/// Returns how the log starts, if it can. The voters of the report are known.
pub(super) async fn check(
    job: Job<'_>,
    found: &FoundDir,
    snapshots: &[Inspected],
    log: &mut Log,
    report: &mut NodeReport,
) -> Result<Option<SnapshotPlan>, IoError> {
    let (part_dir, extent) = (&job.place.part_dir, log.extent(found));
    let mut signs = Signs::gather(job.disk, part_dir, log_end(job, found, log, report)).await?;
    if log.whole_from > extent.end {
        // The log ends with damage, so its end is not known.
        found.catalog.known().for_each(|(id, _)| signs.add_snapshot(id));
        report.reached = signs.reached().max(Some(Offset(extent.end.0.saturating_add(1))));
        return Ok(None);
    }

    let is_compared = found.intent().is_none() && Sign::of_state(found, extent.end).is_none();
    if is_compared && let Err(error) = log.gathered.check_last_durable() {
        log.refusal.get_or_insert_with(|| error.clone());
        report.add_all(refusal::finding(part_dir, error)?);
    }

    let plan = choose_start(part_dir, found, snapshots, log, &mut signs, report);
    let replacement = plan.as_ref().and_then(|plan| plan.truncate_fully_to);
    let is_sound = replacement.is_none_or(|id| report.map.snapshots.contains(&id));
    let conclusion = signs.conclude(log_end(job, found, log, report), replacement, is_sound);

    add_findings(part_dir, found, log, &conclusion, report);
    if conclusion.proof.is_some() {
        log.is_whole = false;
        return Ok(None);
    }
    if log.is_torn() {
        log.torn.extend(files_of_torn_roll(part_dir, found, extent.end));
    }
    Ok(plan)
}

/// The files that Kafka has created with a segment after a torn write. A repair removes that segment, and then they would prove a loss.
fn files_of_torn_roll(part_dir: &Path, found: &FoundDir, end: Offset) -> Vec<Finding> {
    let is_rolled =
        |base: &Offset| *base > end && found.segments.last().is_some_and(|last| last.base == *base);
    let snapshots = found.producer_ends().filter(is_rolled).map(|base| names::producer_snapshot_name(base.0));
    let indexes = found.indexes.iter().filter(|(base, _)| is_rolled(base)).map(|(_, name)| name.clone());

    let finding = |name| {
        let found = "a file of a new segment without a valid batch";
        Finding::new(Kind::TornTail, part_dir.join(name), "no such file", found).fixed_by(Fix::Remove)
    };
    snapshots.chain(indexes).map(finding).collect()
}

fn log_end<'a>(job: Job<'_>, found: &'a FoundDir, log: &'a Log, report: &'a NodeReport) -> LogEnd<'a> {
    LogEnd {
        found,
        gathered: &log.gathered,
        is_torn: log.is_torn(),
        indexed_end: log.indexed_end,
        membership: report.membership(),
        is_live: job.options.live,
    }
}

/// Adds the findings about the end, and the gap that a repair from a copy fills.
fn add_findings(
    part_dir: &Path,
    found: &FoundDir,
    log: &Log,
    conclusion: &Conclusion,
    report: &mut NodeReport,
) {
    let extent = log.extent(found);
    report.reached = conclusion.reached();
    let gap = gap_at_end(found, &report.map, extent.end);

    let beyond = report.map.snapshots.last().map(|id| id.end_offset).filter(|end| *end > extent.end);
    let beyond =
        beyond.map_or_else(String::new, |end| format!(", and a snapshot with the state before offset {end}"));
    let short = |kind, Sign { reached, file, .. }: &Sign| {
        let path = part_dir.join(names::segment_name(gap.segment.0));
        let expected = format!("records up to offset {reached}, as {file} says");
        Finding::new(kind, path, expected, format!("a log that ends at offset {}{beyond}", extent.end))
            .at(gap.bytes.start, extent.end)
    };
    if let Some(proof) = &conclusion.proof {
        report.add(short(Kind::LostRecords, proof));
        report.map.add_gap(Gap { reached: report.reached, ..gap });
        return;
    }
    report.add_all(conclusion.hint.as_ref().map(|hint| short(Kind::LogMayBeShort, hint)));

    let has_batches = log.gathered.last.is_some();
    if let Some(id) = conclusion.replacement.filter(|_| has_batches) {
        let found = format!(
            "one that replaces the log, which ends at offset {} in epoch {}",
            extent.end, extent.last_epoch
        );
        report.add(Finding::new(
            Kind::SnapshotAhead,
            checkpoint_path(part_dir, id),
            "a snapshot that the log continues",
            found,
        ));
    }

    let is_short = match conclusion.replacement {
        Some(_) => found.intent().is_none() && has_batches && conclusion.end > extent.end,
        None => log.is_torn() || report.reached.is_some(),
    };
    if is_short {
        report.map.short_end = Some(Gap { reached: report.reached.or(Some(conclusion.end)), ..gap });
    }
}

/// Chooses the snapshot as recovery does.
fn choose_start(
    part_dir: &Path,
    found: &FoundDir,
    snapshots: &[Inspected],
    log: &mut Log,
    signs: &mut Signs,
    report: &mut NodeReport,
) -> Option<SnapshotPlan> {
    let extent = log.extent(found);
    let truncation = Truncation { intent: found.intent(), kafka_was_here: found.kafka_was_here() };
    let refusal = match choose(extent, snapshots, found.catalog.deleted(), truncation) {
        Ok(mut plan) => {
            found.current_state().into_iter().for_each(|state| plan.start_at(state.start, snapshots));
            return Some(plan);
        }
        Err(refusal) => refusal,
    };
    match refusal {
        SnapshotRefusal::LostTail { id, .. } | SnapshotRefusal::SnapshotInvalid { id, .. } => {
            signs.add_snapshot(id);
        }
        SnapshotRefusal::MissingSnapshot { newest, deleted, .. } => {
            let expected = format!(
                "a snapshot that ends between the log start {} and the log end {}",
                extent.first_base, extent.end
            );
            report.add(missing_snapshot(part_dir, &expected, newest, deleted));
        }
    }
    log.refusal.get_or_insert(refusal.into());
    None
}

fn missing_snapshot(
    part_dir: &Path,
    expected: &str,
    newest: Option<SnapshotId>,
    deleted: Option<SnapshotId>,
) -> Finding {
    let mut found = newest.map_or("none".to_owned(), |id| format!("none; the newest usable one is {id}"));
    if let Some(id) = deleted {
        found += &format!("; {id}.checkpoint.deleted would fit without its last suffix");
    }
    Finding::new(Kind::MissingSnapshot, part_dir, expected, found)
}
