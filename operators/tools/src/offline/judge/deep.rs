//! Replays the log, and compares each snapshot with the state at its end. The rules for records are those of the check of a start.
//!
//! The replay pauses at a record that is not understood, and continues at the next snapshot that is. Without such a snapshot, it adds the note
//! `NotChecked`. This holds for an unknown type, field, or metadata.version.
//!
//! After an unknown feature, a record that contradicts the state is still reported. After an unknown feature or field, so is a snapshot that
//! differs from the log. What is unknown may explain such a finding, but a backup that has it is not intact.

use super::same_state::first_difference;
use super::segments::Log;
use super::snapshots::reject;
use crate::offline::chain::{Chain, Stop};
use crate::offline::content::{Content, RecordFault};
use crate::offline::finding::Finding;
use crate::offline::kind::{Kind, Remedy};
use crate::offline::load::Load;
use crate::offline::progress::{Progress, Task};
use crate::offline::replay::{conflict, replay, unusable};
use crate::offline::report::NodeReport;
use crate::offline::request::Job;
use crate::offline::walk::Walk;
use kraftlog_core::internal::checkpoint_path;
use kraftlog_core::{Offset, SnapshotId};
use kraftlog_io::IoError;
use std::num::NonZeroUsize;
use std::path::Path;

const MAY_BE_EXPLAINED: Remedy = Remedy::Advice(
    "a field or a feature that this build does not understand may explain this; keep the files, and check with a newer kraftlog if one knows it. \
     If a program of your own wrote it, only that program can tell",
);

pub(super) async fn check(job: Job<'_>, log: &Log, report: &mut NodeReport) -> Result<(), IoError> {
    let part_dir = &job.place.part_dir;
    if !log.is_whole || report.findings.iter().any(|finding| finding.kind == Kind::BadRecord) {
        report.add(not_checked(part_dir));
        return Ok(());
    }
    let newest = report.map.snapshots.last().filter(|id| id.end_offset > Offset::ZERO);
    let may_lack_version = report
        .not_understood()
        .any(|limit| matches!(limit.kind, Kind::NoMetadataVersion | Kind::UnknownRecordType));
    if !log.records.is_bootstrapped && !may_lack_version && (newest.is_some() || log.records.has_data) {
        // This may be the log of another state machine, or of a first leader that has not written all bootstrap records.
        let finding = match newest {
            Some(id) => unusable(&checkpoint_path(part_dir, *id), 0, RecordFault::NoMetadataVersion),
            None => Finding::new(
                Kind::ReplayConflict,
                part_dir,
                "the complete bootstrap records",
                "a log without them",
            ),
        };
        report
            .add(Finding { remedy: Remedy::Advice("do not let Kafka lead with this directory"), ..finding });
        return Ok(());
    }
    (job.progress)(Progress::Begin(Task::Replay, report.log.as_ref().map_or(0, |log| log.bytes)));
    let mut replay = Replay {
        walk: Walk::new(job.disk, report.kept_runs(), job.progress).await?,
        state: Some((Content::default(), Offset::ZERO)),
        has_paused: false,
    };
    let mut newest = None;
    // The records of the zero checkpoint count only when a leader has written them to the log.
    for id in report.map.snapshots.clone().into_iter().skip_while(|id| id.end_offset == Offset::ZERO) {
        replay.up_to(id.end_offset, report).await?;
        let path = checkpoint_path(part_dir, id);
        let has_newer_quorum = report
            .not_understood()
            .any(|limit| limit.kind == Kind::UnsupportedKRaftVersion && limit.path == path);
        let loaded = if has_newer_quorum { None } else { load(job, &path, id, report).await? };
        let Some(loaded) = loaded else {
            replay.has_paused = true;
            newest = None;
            continue;
        };

        let replayed =
            replay.state.as_ref().filter(|(_, end)| *end == id.end_offset).map(|(content, _)| content);
        match loaded.and_then(|loaded| compare(&path, replayed, loaded)) {
            Ok(loaded) => (replay.state, newest) = (Some((loaded, id.end_offset)), Some(id)),
            Err(finding) => reject(report, id, *finding),
        }
    }
    replay.up_to(Offset(i64::MAX), report).await?;
    // An image takes any record after a field that it does not know.
    replay.has_paused |=
        replay.state.as_ref().is_some_and(|(content, _)| content.image().incomplete().is_some());
    report.add_all(replay.has_paused.then(|| not_checked(part_dir)));

    if let (Some(id), Some((content, _))) = (newest, &replay.state)
        && content.first_transaction == Some(id.end_offset)
        && report.is_voter() != Some(false)
    {
        reject(report, id, unusable(&checkpoint_path(part_dir, id), 0, RecordFault::BeforeTransaction));
    }
    Ok(())
}

/// Only a build that understands all records can tell whether they explain this.
fn unsure_conflict(path: &Path, fault: &RecordFault) -> Option<Finding> {
    let RecordFault::NotUnderstood { conflict: Some(found), .. } = fault else { return None };
    let finding = Finding::new(Kind::ReplayConflict, path, "records that fit the state before them", found);
    Some(Finding { remedy: MAY_BE_EXPLAINED, ..finding })
}

fn not_checked(part_dir: &Path) -> Finding {
    Finding::new(Kind::NotChecked, part_dir, "a log that can be replayed", "findings that prevent a replay")
}

struct Replay<'a> {
    walk: Walk<'a>,
    /// The state and its end offset. `None` from a missing or refused record to the next snapshot.
    state: Option<(Content, Offset)>,
    /// It has left out records, because they or earlier ones are not understood.
    has_paused: bool,
}

impl Replay<'_> {
    /// Applies the batches that end at or before `limit`.
    async fn up_to(&mut self, limit: Offset, report: &mut NodeReport) -> Result<(), IoError> {
        while let Some((batch, run)) =
            self.walk.current().filter(|(batch, _)| batch.header().next_offset() <= limit.0)
        {
            let base = Offset(batch.header().base_offset);
            self.state.take_if(|(_, end)| *end < base);
            if let Some((content, end)) = &mut self.state {
                *end = Offset(batch.header().next_offset()).max(*end);
                match batch.with_decompressed(|batch| content.add_log_batch(batch)) {
                    Ok(()) => {}
                    Err(fault) if fault.is_not_understood() => {
                        report.add_all(
                            unsure_conflict(&run.path, &fault)
                                .map(|finding| finding.at(run.bytes.start, base)),
                        );
                        (self.state, self.has_paused) = (None, true);
                    }
                    Err(fault) => {
                        let mut finding = conflict(&run.path, &fault);
                        if report.map.snapshots.last().is_some_and(|id| id.end_offset > base) {
                            finding.remedy = Remedy::Advice(
                                "keep the newer snapshot; a node that starts from it does not replay this",
                            );
                        }
                        report.add(finding.at(run.bytes.start, base));
                        self.state = None;
                    }
                }
            }
            self.walk.advance().await?;
        }
        Ok(())
    }
}

/// `None` if the snapshot is not understood.
async fn load(
    job: Job<'_>,
    path: &Path,
    id: SnapshotId,
    report: &mut NodeReport,
) -> Result<Option<Result<Content, Box<Finding>>>, IoError> {
    let chain = Chain::new(Some((id, path.to_path_buf())), Vec::new());
    let threads = job.options.deep_threads.unwrap_or(NonZeroUsize::MIN);
    match replay(Load { disk: job.disk, threads, progress: job.progress }, &chain).await {
        Ok(content) => Ok(Some(Ok(content))),
        Err(Stop::Visitor(refused)) if refused.fault.is_not_understood() => {
            report.add_all(unsure_conflict(path, &refused.fault));
            Ok(None)
        }
        Err(Stop::Visitor(refused)) => Ok(Some(Err(Box::new(refused.finding())))),
        Err(stop) => Err(stop.into_io(&chain)),
    }
}

fn compare(path: &Path, replayed: Option<&Content>, loaded: Content) -> Result<Content, Box<Finding>> {
    let Some(replayed) = replayed else { return Ok(loaded) };
    if let Some(begin) = replayed.open_transaction() {
        return Err(Box::new(unusable(
            path,
            0,
            format!("it ends inside the transaction that begins at offset {begin}"),
        )));
    }
    match first_difference(replayed.image(), loaded.image()) {
        Some(what) => {
            let found = format!("another state; the first difference is in {what}");
            let mut finding =
                Finding::new(Kind::SnapshotDiffers, path, "the state that the log has at its end", found);
            if !replayed.is_understood() || !loaded.is_understood() {
                finding.remedy = MAY_BE_EXPLAINED;
            }
            Err(Box::new(finding))
        }
        None => Ok(loaded),
    }
}
