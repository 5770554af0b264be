//! Whether the log begins and ends where the other files say.

use super::indexes::indexed_end;
use super::refusal;
use super::segments::{Log, gap_at_end};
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
use crate::recover::index_files::IndexFiles;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::names::{self, Name};
use kraftlog_io::IoError;
use std::path::Path;

/// Returns how the log starts, if it can.
pub(super) async fn check(
    job: Job<'_>,
    found: &FoundDir,
    snapshots: &[Inspected],
    log: &mut Log,
    report: &mut NodeReport,
) -> Result<Option<SnapshotPlan>, IoError> {
    let (part_dir, extent) = (&job.place.part_dir, log.extent(found));
    if log.whole_from > extent.end {
        // The log ends with damage, so its end is not known.
        return Ok(None);
    }
    // Offsets that the log has reached, each with the file that proves it.
    let mut proofs = proofs_of_kafka(job, found).await?;
    let truncation = Truncation { intent: found.intent(), kafka_was_here: found.kafka_was_here() };
    let mut plan = choose(extent, snapshots, found.catalog.deleted(), truncation);
    match &mut plan {
        Ok(plan) => found.current_state().into_iter().for_each(|state| plan.start_at(state.start, snapshots)),
        Err(SnapshotRefusal::LostTail { id, .. } | SnapshotRefusal::SnapshotInvalid { id, .. }) => {
            proofs.push((id.end_offset, names::checkpoint_name(id.end_offset.0, id.epoch.0)));
        }
        Err(SnapshotRefusal::MissingSnapshot { newest, deleted, .. }) => {
            let expected = format!(
                "a snapshot that ends between the log start {} and the log end {}",
                extent.first_base, extent.end
            );
            report.add(missing_snapshot(part_dir, &expected, *newest, *deleted));
        }
    }
    let plan = plan.ok();
    let replacement = plan.as_ref().and_then(|plan| plan.truncate_fully_to);
    let mut end = replacement.map_or(extent.end, |id| id.end_offset);
    let state = found.state.as_ref().filter(|_| found.intent().is_none());
    match check_evidence(state, found.kafka_was_here(), &log.gathered, part_dir.clone(), 0) {
        Ok(()) => {}
        Err(OpenError::LostRecords { offset, .. }) => proofs.push((offset, STATE_FILE.to_owned())),
        Err(error) => report.add_all(refusal::finding(part_dir, error)?),
    }

    let gap = gap_at_end(found, &report.map, extent.end);
    let short = |kind, expected: String| {
        let path = part_dir.join(names::segment_name(gap.segment.0));
        Finding::new(kind, path, expected, format!("a log that ends at offset {}", extent.end))
            .at(gap.bytes.start, extent.end)
    };
    let named = log.indexed_end.max(found.known_end().unwrap_or_default());
    let is_torn = log.torn.iter().any(|finding| !finding.is_note());
    if found.intent().is_none() && !job.options.live {
        if let Some(id) = replacement.filter(|_| is_torn || log.indexed_end > extent.end) {
            // A node that fetches a snapshot is not appending. So this one is its own, and the log had its records.
            proofs.push((id.end_offset, names::checkpoint_name(id.end_offset.0, id.epoch.0)));
            end = extent.end;
        }
        // Each of these files can be ahead of the log after a power cut. But together they show that an epoch is missing.
        let mut starts = found.epochs.iter().flatten().map(|entry| Offset(entry.start_offset));
        if found.current_state().is_none()
            && starts.any(|start| extent.end < start && start < log.indexed_end)
        {
            proofs.push((log.indexed_end, "the last index".to_owned()));
        }
    }
    if let Some((reached, name)) =
        proofs.into_iter().max().filter(|(reached, _)| *reached > end.max(extent.end))
    {
        report.add(short(Kind::LostRecords, format!("records up to offset {reached}, as {name} says")));
        report.map.add_gap(Gap { reached: Some(reached.max(named)), ..gap });
        log.is_whole = false;
        return Ok(None);
    }
    report.add_all(log.torn.clone());
    if replacement.is_none() && (is_torn || named > end) {
        report.map.short_end = Some(Gap { reached: Some(named.max(end)), ..gap.clone() });
    }
    if named > end.max(extent.end) && !job.options.live {
        report.add(short(
            Kind::LogMayBeShort,
            format!("records up to offset {named}, as an index or the epoch checkpoint says"),
        ));
    }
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
    Ok(plan)
}

/// Kafka writes its producer state when it opens, rolls, or closes the log. It removes indexes before their segment.
async fn proofs_of_kafka(job: Job<'_>, found: &FoundDir) -> Result<Vec<(Offset, String)>, IoError> {
    let mut proofs = Vec::new();
    for name in &found.producer_snapshots {
        if let Name::ProducerSnapshot(end) = Name::parse(name) {
            proofs.push((Offset(end), name.clone()));
        }
    }
    if found.current_state().is_none()
        && let Some((base, name)) = found.indexes.iter().max()
        && found.segments.last().is_none_or(|last| last.base < *base)
    {
        let files = IndexFiles::read(job.disk, &job.place.part_dir, *base).await?;
        // Also a segment without an entry may have had records.
        proofs.push((indexed_end(*base, &files).max(Offset(base.0.saturating_add(1))), name.clone()));
    }
    Ok(proofs)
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
