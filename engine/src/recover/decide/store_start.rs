//! Decides where the log of a store starts, and which snapshot stays. Without I/O.
//!
//! The state record names both. Any other snapshot is either older, or was never acknowledged.
//!
//! Releases up to 0.2.0 stored the log start as a snapshot without records, and kept older snapshots. Such a
//! directory starts by Kafka's rules once more, and keeps only its newest snapshot with records.

use crate::log_state::epochs::epoch_at;
use crate::log_state::state::State;
use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::recover::read::log_extent::LogExtent;
use crate::values::config::Role;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::kind::LogKind;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::epochs::EpochEntry;

/// The length of a snapshot without records and voters: its header batch and its footer batch.
pub const EMPTY_SNAPSHOT_BYTES: u64 = 83 + 75;

/// Plans the log start of a store. A salvage, which has the role of an observer, skips lost data instead of failing.
pub(super) fn plan_of_store(
    state: &State,
    log: LogExtent,
    inspected: &[Inspected],
    role: Role,
) -> Result<SnapshotPlan, SnapshotRefusal> {
    let is_salvage = role == Role::Observer;
    let (log_start, log_end) = (state.start, log.end);
    if log.first_base > log_start && !is_salvage {
        return Err(SnapshotRefusal::MissingStart { log_start, first_base: log.first_base });
    }

    let stale = inspected.iter().map(|found| found.id).filter(|id| Some(*id) != state.snapshot).collect();
    let start = log_start.max(log.first_base);
    let mut plan =
        SnapshotPlan { start, latest: None, truncate_fully_to: None, set_aside: Vec::new(), stale };
    let Some(id) = state.snapshot else { return Ok(plan) };

    let is_needed = log_start > state.first_index && !is_salvage;
    match inspected.iter().find(|found| found.id == id).map(|found| found.content.clone()) {
        Some(Ok(_)) => plan.latest = Some(id),
        Some(Err(fault)) if is_needed => {
            return Err(SnapshotRefusal::SnapshotInvalid { id, log_start, log_end, fault });
        }
        Some(Err(fault)) => plan.set_aside.push((id, fault)),
        None if is_needed => {
            return Err(SnapshotRefusal::MissingSnapshot { log_start, log_end, newest: None, deleted: None });
        }
        None => {}
    }

    if id.end_offset > log_end && is_salvage {
        plan.start = plan.start.max(id.end_offset);
    }
    // The records directly after the snapshot are lost, so a state could not use the later ones.
    if plan.latest.is_some() && (log_start..log.first_base).contains(&id.end_offset) && is_salvage {
        plan.start = id.end_offset;
    }
    Ok(plan)
}

/// The [first index](State::first_index) of a store that starts after `before`. Many Raft libraries begin with index 1.
/// `had_entry_0` says that the log or a snapshot has had that entry.
pub(crate) fn first_index(before: SnapshotId, had_entry_0: bool) -> Offset {
    let begins_at_1 = before == SnapshotId::new(1, 0) && !had_entry_0;
    if begins_at_1 { Offset(1) } else { Offset::ZERO }
}

/// Adapts the plan for a store of an earlier release, whose empty snapshots only marked the log start.
pub(super) fn migrate(plan: &mut SnapshotPlan, kind: LogKind, inspected: &[Inspected]) {
    let is_in_use = |found: &&Inspected| found.content.is_ok() && !plan.stale.contains(&found.id);
    let in_use = Vec::from_iter(inspected.iter().filter(is_in_use));

    // A removal on a full disk could not store its start, and has deleted the snapshot at the old one. But a
    // Raft needs the term before the start.
    if kind == LogKind::RaftStore && plan.start > Offset::ZERO {
        let ends = in_use.iter().map(|found| found.id.end_offset);
        plan.start = ends.filter(|end| *end >= plan.start).min().unwrap_or(plan.start);
    }

    let with_records = in_use.iter().filter(|found| found.len > EMPTY_SNAPSHOT_BYTES);
    plan.latest = with_records.map(|found| found.id).max_by_key(|id| id.end_offset);
    plan.stale.extend(in_use.iter().map(|found| found.id).filter(|id| Some(*id) != plan.latest));
}

/// The epoch of the record before `start`; 0 if there is none.
pub(super) fn epoch_before(
    start: Offset,
    state: Option<&State>,
    inspected: &[Inspected],
    epochs: &[EpochEntry],
) -> Epoch {
    let recorded = state.filter(|state| state.start == start).map(|state| state.start_epoch);
    let ids = inspected.iter().map(|found| found.id);
    let of_snapshot = ids.filter(|id: &SnapshotId| id.end_offset == start).map(|id| id.epoch).max();

    recorded.or(of_snapshot).or(epoch_at(epochs, start - 1)).unwrap_or(Epoch::ZERO)
}
