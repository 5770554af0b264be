//! What the judgement of a directory, and the replay of its records, mean for the start of each server.

use super::cause::Cause;
use super::finding::{Effect, Finding, Server};
use super::snapshots::effect_on_kafka;
use crate::offline::chain::{Chain, Stop};
use crate::offline::content::{Content, RecordFault};
use crate::offline::load::Load;
use crate::offline::replay::{Refused, replay};
use crate::offline::{Directory, Kind, NodeReport};
use kraftlog_core::SnapshotId;
use kraftlog_core::bare_log::Role;
use kraftlog_core::inspect::OpenPlan;
use kraftlog_core::internal::checkpoint_path;
use kraftlog_io::{Disk, IoError};

pub(super) struct Judged<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) directory: &'a Directory,
    /// What an open would do.
    pub(super) open: &'a OpenPlan,
    pub(super) is_controller: bool,
}

impl Judged<'_> {
    /// Returns the first fault, which ends the reading. `findings` gets the others.
    pub(super) async fn replay(&self, findings: &mut Vec<Finding>) -> Result<Content, Box<Finding>> {
        let Directory { place, report, details } = self.directory;
        // Recovery does not read this part again. A read of kraftlog fails there, and Kafka truncates the log.
        let is_in_log = |kind| matches!(kind, Kind::CorruptBatch | Kind::MisplacedBatch | Kind::WrongEpoch);
        if let Some(damage) = report.findings.iter().find(|finding| is_in_log(finding.kind)) {
            let cause =
                details.damage.clone().map_or_else(|| Cause::Judged(Box::new(damage.clone())), Cause::Log);
            return Err(Box::new(Finding::both(Effect::Unsafe, cause)));
        }
        let plan = &self.open.snapshots;
        let snapshot = plan.latest.map(|id| (id, checkpoint_path(&place.part_dir, id)));
        let chain = Chain::new(
            snapshot,
            if plan.truncate_fully_to.is_some() { Vec::new() } else { report.map.runs() },
        );
        let content = replay(Load::plain(self.disk), &chain).await.map_err(|stop| {
            match (stop, chain.snapshot.clone()) {
                (Stop::Visitor(refused), _) => self.refused(plan.latest, refused),
                (Stop::Snapshot(fault), Some((id, path))) => {
                    let (kafka, is_redundant) =
                        (effect_on_kafka(&fault), self.open.can_start_without(id, Some(&fault)));
                    Box::new(Finding {
                        cause: Cause::SnapshotDamaged { path, fault, is_redundant },
                        kafka,
                        kraftlog: Effect::Unsafe,
                    })
                }
                (stop, _) => unreadable(stop.into_io(&chain)),
            }
        })?;
        let before = Refused::before_transaction(&chain, &content).filter(|_| self.is_controller);
        findings.extend(before.map(|refused| *self.refused(plan.latest, refused)));
        Ok(content)
    }

    fn refused(
        &self,
        snapshot: Option<SnapshotId>,
        Refused { path, position, offset, fault }: Refused,
    ) -> Box<Finding> {
        let kafka = match fault {
            _ if fault.is_accepted_by_kafka() => Effect::Warning,
            RecordFault::NoMetadataVersion => Effect::Unsafe,
            _ if self.is_controller => Effect::Stops,
            // A broker continues without the record, or replaces the topic that exists twice.
            _ => Effect::Unsafe,
        };
        let kraftlog = if fault == RecordFault::BeforeTransaction { Effect::None } else { Effect::Unsafe };
        let fault = if self.directory.report.has_other_records { RecordFault::OtherRecords } else { fault };
        let cause = match snapshot.filter(|_| offset.is_none()) {
            Some(id) => {
                Cause::SnapshotContent { path, fault, is_redundant: self.open.can_start_without(id, None) }
            }
            None => Cause::LogContent { path, position, fault },
        };
        Box::new(Finding { cause, kafka, kraftlog })
    }
}

pub(super) fn unreadable(error: IoError) -> Box<Finding> {
    Box::new(Finding::both(Effect::Stops, error))
}

/// The end of the log is lost, or may be. The open of a voter refuses a loss by the same rules.
pub(super) fn lost_end(report: &NodeReport, role: Role) -> Option<Finding> {
    let doubt = report.doubts().find(|doubt| {
        matches!(doubt.kind, Kind::LostRecords | Kind::LogMayBeShort) && doubt.offset.is_some()
    })?;
    let cause = Cause::LostEnd { dir: report.part_dir.clone(), end: doubt.offset?, reached: report.reached? };
    if !doubt.forbids_start() {
        return Some(Finding::both(Effect::Warning, cause));
    }
    let kraftlog = if role == Role::Voter { Effect::Stops } else { Effect::Unsafe };
    Some(Finding { cause, kafka: Effect::Unsafe, kraftlog })
}

/// Adds each doubt about the records that is more severe than the findings so far, so that `verify` never says the opposite.
///
/// A finding about what is not understood does not count: the operator answers it with another release, which needs sound files, too.
pub(super) fn add_doubts(report: &NodeReport, findings: &mut Vec<Finding>) {
    for doubt in report.doubts().chain(report.notes.iter().filter(|note| note.kind == Kind::LogMissing)) {
        let effect = if doubt.forbids_start() { Effect::Unsafe } else { Effect::Warning };
        let said = findings.iter().filter(|finding| !finding.cause.is_not_understood());
        let is_said = |server| said.clone().any(|finding| finding.effect(server) >= effect);
        let is_new = matches!(doubt.kind, Kind::SnapshotAhead | Kind::LogMissing);
        if is_new || !is_said(Server::Kafka) || !is_said(Server::Kraftlog) {
            findings.push(Finding::both(effect, Cause::Judged(Box::new(doubt.clone()))));
        }
    }
}
