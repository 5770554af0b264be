//! The findings about where the log begins and ends. The engine decides, and this file has the words.

use super::refusal;
use super::segments::{Log, gap_at_end};
use crate::offline::finding::{Finding, Fix};
use crate::offline::kind::Kind;
use crate::offline::log_map::Gap;
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use kraftlog_codecs::names::{self, Name};
use kraftlog_core::internal::{
    End, EndVerdict, Inspected, LogExtent, LogFiles, Sign, SnapshotPlan, checkpoint_path, judge_end,
};
use kraftlog_core::{Offset, SnapshotId};
use kraftlog_io::IoError;
use std::path::Path;

/// Returns how the log starts, if it can. The voters of the report are known.
pub(super) async fn check(
    job: Job<'_>,
    found: &LogFiles,
    snapshots: &[Inspected],
    sound: &[SnapshotId],
    log: &mut Log,
    report: &mut NodeReport,
) -> Result<Option<SnapshotPlan>, IoError> {
    let part_dir = &job.place.part_dir;
    let EndVerdict { refusal, faults, reached, end } =
        judge_end(job.disk, found, &log.read, log.extent, snapshots, sound, report.membership()).await?;

    report.reached = reached;
    log.refusal = log.refusal.take().or(refusal);
    for fault in faults {
        report.add_all(refusal::finding(part_dir, fault)?);
    }

    // A repair from a copy fills this gap.
    let gap = gap_at_end(found, &report.map, log.extent.end);
    let plan = match end {
        End::Damaged => None,
        End::Lost(proof) => {
            report.add(short_log(Kind::LostRecords, &proof, &gap, report));
            report.map.add_gap(Gap { reached, ..gap });
            log.is_whole = false;
            return Ok(None);
        }
        End::Accepted { plan, hint, replaced_by, short_of } => {
            report.add_all(hint.map(|hint| short_log(Kind::LogMayBeShort, &hint, &gap, report)));
            report.add_all(replaced_by.map(|id| snapshot_ahead(part_dir, id, log.extent)));
            report.map.short_end = short_of.map(|end| Gap { reached: Some(end), ..gap });
            plan
        }
    };

    if log.read.is_torn() {
        log.torn.extend(files_of_torn_roll(part_dir, found, log.extent.end));
    }
    Ok(plan)
}

fn short_log(kind: Kind, sign: &Sign, gap: &Gap, report: &NodeReport) -> Finding {
    let path = report.part_dir.join(names::segment_name(gap.segment.0));
    let expected = format!("records up to offset {}, as {} says", sign.reached, sign.file);

    let mut found = format!("a log that ends at offset {}", gap.from);
    if let Some(id) = report.map.snapshots.last().filter(|id| id.end_offset > gap.from) {
        found += &format!(", and a snapshot with the state before offset {}", id.end_offset);
    }
    Finding::new(kind, path, expected, found).at(gap.bytes.start, gap.from)
}

fn snapshot_ahead(part_dir: &Path, id: SnapshotId, log: LogExtent) -> Finding {
    let found =
        format!("one that replaces the log, which ends at offset {} in epoch {}", log.end, log.last_epoch);
    Finding::new(
        Kind::SnapshotAhead,
        checkpoint_path(part_dir, id),
        "a snapshot that the log continues",
        found,
    )
}

/// The files that Kafka has created with a segment after a torn write. A repair removes that segment, and then they would prove a loss.
fn files_of_torn_roll(part_dir: &Path, found: &LogFiles, end: Offset) -> Vec<Finding> {
    let Some(rolled) = found.segments().last().filter(|last| last.base > end) else { return Vec::new() };
    let snapshots = found
        .producer_snapshots()
        .iter()
        .filter(|name| Name::parse(name) == Name::ProducerSnapshot(rolled.base.0));
    let indexes = found.indexes().iter().filter(|(base, _)| *base == rolled.base).map(|(_, name)| name);

    let finding = |name| {
        let found = "a file of a new segment without a valid batch";
        Finding::new(Kind::TornTail, part_dir.join(name), "no such file", found).fixed_by(Fix::Remove)
    };
    snapshots.chain(indexes).map(finding).collect()
}
