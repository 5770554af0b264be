//! Whether the log begins and ends where the other files say.

use super::refusal;
use super::segments::{Log, gap_at_end};
use super::signs::{Sign, Signs};
use crate::contents::catalog::checkpoint_path;
use crate::contents::state::STATE_FILE;
use crate::offline::finding::Finding;
use crate::offline::kind::Kind;
use crate::offline::log_map::Gap;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::recover::choose_snapshot::{SnapshotPlan, Truncation, choose};
use crate::recover::damage::check_evidence;
use crate::recover::found::FoundDir;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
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
    let mut signs = Signs::gather(job, found, log, report).await?;
    let state = found.state.as_ref().filter(|_| found.intent().is_none());
    let evidence = check_evidence(state, found.kafka_was_here(), &log.gathered, part_dir.clone(), 0);
    if let Err(OpenError::LostRecords { offset, .. }) = evidence {
        signs.proofs.push(Sign::new(offset, STATE_FILE));
    }
    if log.whole_from > extent.end {
        // The log ends with damage, so its end is not known.
        signs.proofs.extend(found.catalog.known().map(|(id, _)| Sign::of_snapshot(id)));
        report.reached = signs.reached().max(Some(Offset(extent.end.0.saturating_add(1))));
        return Ok(None);
    }
    if let Err(error @ OpenError::OtherBatch { .. }) = evidence {
        log.refusal.get_or_insert_with(|| error.clone());
        report.add_all(refusal::finding(part_dir, error)?);
    }
    let plan = choose_start(part_dir, found, snapshots, log, &mut signs, report);
    let mut replacement = plan.as_ref().and_then(|plan| plan.truncate_fully_to);
    if found.intent().is_none() && !job.options.live {
        // A node that fetches a snapshot is not appending, and an only voter fetches none. So this one is its own, and the log had its records.
        let is_own = log.is_torn()
            || signs.reached() > Some(extent.end)
            || report.is_only_voter()
            || found.segments.is_empty();
        // A damaged one cannot replace the log either. Its records are lost, and those of the log still count.
        let shows_loss = |id: &mut SnapshotId| {
            id.end_offset > extent.end && (is_own || !report.map.snapshots.contains(id))
        };
        signs.proofs.extend(replacement.take_if(shows_loss).map(Sign::of_snapshot));
    }
    let end = replacement.map_or(extent.end, |id| id.end_offset.max(extent.end));
    report.reached = signs.reached().filter(|reached| *reached > end);

    let gap = gap_at_end(found, &report.map, extent.end);
    let beyond = report.map.snapshots.last().map(|id| id.end_offset).filter(|end| *end > extent.end);
    let beyond =
        beyond.map_or_else(String::new, |end| format!(", and a snapshot with the state before offset {end}"));
    let short = |kind, Sign { reached, file }: Sign| {
        let path = part_dir.join(names::segment_name(gap.segment.0));
        let expected = format!("records up to offset {reached}, as {file} says");
        Finding::new(kind, path, expected, format!("a log that ends at offset {}{beyond}", extent.end))
            .at(gap.bytes.start, extent.end)
    };
    let highest = |signs: Vec<Sign>| signs.into_iter().max().filter(|sign| sign.reached > end);
    if let Some(proof) = highest(signs.proofs) {
        report.add(short(Kind::LostRecords, proof));
        report.map.add_gap(Gap { reached: report.reached, ..gap });
        log.is_whole = false;
        return Ok(None);
    }
    report.add_all(highest(signs.hints).map(|hint| short(Kind::LogMayBeShort, hint)));
    if let Some(id) = replacement.filter(|_| log.gathered.last.is_some()) {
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
    let is_short = match replacement {
        Some(_) => found.intent().is_none() && log.gathered.last.is_some() && end > extent.end,
        None => log.is_torn() || report.reached.is_some(),
    };
    if is_short {
        report.map.short_end = Some(Gap { reached: report.reached.or(Some(end)), ..gap });
    }
    Ok(plan)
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
            signs.proofs.push(Sign::of_snapshot(id));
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
