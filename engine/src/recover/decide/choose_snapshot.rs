//! Decides which snapshot a log starts from, without I/O.
//!
//! Recovery passes what it found and follows the plan. It renames and removes nothing before it has a plan,
//! so that a refusal changes nothing.

use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::recover::decide::store_start::plan_of_store;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::log_extent::LogExtent;
use crate::values::config::Role;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;

/// Reasons why a snapshot that ends above the log end may replace the log. Without one, the log has lost
/// records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Truncation {
    /// The state file says that the replacement of the log by this snapshot had begun.
    pub intent: Option<SnapshotId>,
    /// Kafka has used the directory since the state file was written. Kafka does not record that it replaces
    /// the log.
    pub kafka_was_here: bool,
}

impl FoundDir {
    /// Decides how a log with this extent starts. An observer can fetch its records again, so any newer snapshot may replace them.
    pub(crate) fn choose_start(
        &self,
        extent: LogExtent,
        snapshots: &[Inspected],
        role: Role,
    ) -> Result<SnapshotPlan, SnapshotRefusal> {
        if let Some(state) = self.store_state() {
            return plan_of_store(state, extent, snapshots, role);
        }

        let kafka_was_here = self.kafka_was_here() || role == Role::Observer;
        let truncation = Truncation { intent: self.intent(), kafka_was_here };

        let mut plan = choose(extent, snapshots, self.catalog.deleted(), truncation)?;
        if let Some(state) = self.current_state() {
            plan.start_at(state.start, snapshots);
        }
        Ok(plan)
    }
}

/// Decides how the log starts. `inspected` contains all snapshots in any order. `deleted` contains those that
/// are marked as deleted, which an error message can mention.
///
/// # Errors
/// [`SnapshotRefusal`].
pub(crate) fn choose(
    log: LogExtent,
    inspected: &[Inspected],
    deleted: &[SnapshotId],
    truncation: Truncation,
) -> Result<SnapshotPlan, SnapshotRefusal> {
    let mut sorted: Vec<&Inspected> = inspected.iter().collect();
    sorted.sort_by_key(|found| found.id);
    let usable = |found: &&&Inspected| found.content.is_ok();
    let newest = sorted.iter().rfind(usable).map(|found| found.id);

    if let Some(id) = newest
        && is_ahead(id, log, truncation)
    {
        return replace_log(id, log, &sorted, truncation);
    }

    let in_reach: Vec<SnapshotId> =
        sorted.iter().filter(usable).map(|found| found.id).filter(|id| log.reaches(*id)).collect();
    let latest = in_reach.last().copied();
    let set_aside = unusable(&sorted, log, latest)?;
    let start = match in_reach.iter().map(|id| id.end_offset).min() {
        _ if log.first_base == Offset(0) => Offset(0),
        Some(start) => start,
        None => {
            return Err(SnapshotRefusal::MissingSnapshot {
                log_start: log.first_base,
                log_end: log.end,
                newest,
                deleted: deleted.iter().rfind(|id| log.reaches(**id)).copied(),
            });
        }
    };
    let stale =
        sorted.iter().filter(usable).map(|found| found.id).filter(|id| id.end_offset < log.first_base);
    Ok(SnapshotPlan { start, latest, truncate_fully_to: None, set_aside, stale: stale.collect() })
}

/// Whether the snapshot contains something that the log does not. Kafka compares the epochs first. Without a
/// reason for a replacement only the end offsets count, because a snapshot of a newer epoch that ends inside
/// the log does no harm.
fn is_ahead(id: SnapshotId, log: LogExtent, truncation: Truncation) -> bool {
    // A log without a batch has no epoch to compare, and its first segment shows that there were later records.
    let is_before_empty_log = log.last_epoch == Epoch::ZERO && id.end_offset < log.first_base;
    if is_before_empty_log && truncation.intent != Some(id) {
        return false;
    }

    id.end_offset > log.end || (id.epoch > log.last_epoch && allows(truncation, id))
}

fn allows(truncation: Truncation, id: SnapshotId) -> bool {
    truncation.kafka_was_here || truncation.intent == Some(id)
}

fn replace_log(
    id: SnapshotId,
    log: LogExtent,
    sorted: &[&Inspected],
    truncation: Truncation,
) -> Result<SnapshotPlan, SnapshotRefusal> {
    // The log is never replaced by a snapshot of an older epoch.
    if !allows(truncation, id) || id.epoch < log.last_epoch {
        return Err(SnapshotRefusal::LostTail { id, log_end: log.end, last_epoch: log.last_epoch });
    }
    let mut set_aside = Vec::new();
    let mut stale = Vec::new();
    for found in sorted.iter().filter(|found| found.id != id) {
        match &found.content {
            // A newer snapshot that cannot be used may contain more than this one.
            Err(fault) if found.id > id => return Err(invalid(found.id, fault, log)),
            Err(fault) => set_aside.push((found.id, fault.clone())),
            Ok(_) => stale.push(found.id),
        }
    }
    let (start, latest) = (id.end_offset, Some(id));
    Ok(SnapshotPlan { start, latest, truncate_fully_to: latest, set_aside, stale })
}

/// The snapshots that cannot be used, if the log can start without them.
fn unusable(
    sorted: &[&Inspected],
    log: LogExtent,
    latest: Option<SnapshotId>,
) -> Result<Vec<(SnapshotId, SnapshotFault)>, SnapshotRefusal> {
    let mut set_aside = Vec::new();
    for found in sorted {
        let Err(fault) = &found.content else { continue };
        if !is_redundant(found.id, Some(fault), log, latest) {
            return Err(invalid(found.id, fault, log));
        }
        set_aside.push((found.id, fault.clone()));
    }
    Ok(set_aside)
}

/// True if the log can start without the snapshot `id`. `latest` is the newest other one that is usable and that the log reaches.
pub fn is_redundant(
    id: SnapshotId,
    fault: Option<&SnapshotFault>,
    log: LogExtent,
    latest: Option<SnapshotId>,
) -> bool {
    let covered = latest.is_some_and(|latest| latest > id && latest.end_offset > Offset(0));
    // Until there is a newer snapshot, only the zero checkpoint has the first voters and the bootstrap
    // records. A log that starts at offset 0 does not say whether it contains them.
    let zero = id.end_offset == Offset(0);
    let reached = id.end_offset <= log.end;
    let from = log.first_base == Offset(0) || latest.is_some();
    let newer_build = matches!(fault, Some(SnapshotFault::UnsupportedKRaftVersion { .. }));
    covered || (reached && from && !zero && !newer_build)
}

fn invalid(id: SnapshotId, fault: &SnapshotFault, log: LogExtent) -> SnapshotRefusal {
    let (log_start, log_end) = (log.first_base, log.end);
    SnapshotRefusal::SnapshotInvalid { id, log_start, log_end, fault: fault.clone() }
}

#[cfg(test)]
#[path = "choose_snapshot_tests.rs"]
mod tests;
