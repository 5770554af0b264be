//! Recovery's rules for where a log starts and whether it has lost its end, for a log that was read past its damage.
//!
//! `recover/decision.rs` applies the same rules for an open.

use crate::inspect::{LogFiles, SegmentsRead};
use crate::recover::choose_snapshot::{LogExtent, SnapshotPlan};
use crate::recover::crash_states::LogEnd;
use crate::recover::membership::Membership;
use crate::recover::signs::{Conclusion, Sign, Signs};
use crate::values::config::Role;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_io::{Disk, IoError};

/// What the other files say about the segments.
#[derive(Default)]
pub struct EndVerdict {
    /// How the log starts, if it can.
    pub plan: Option<SnapshotPlan>,
    /// The first reason for which an open refuses the last durable batch or the snapshots.
    pub refusal: Option<OpenError>,
    /// Those of these reasons that are not about a lost end or a damaged snapshot.
    pub faults: Vec<OpenError>,
    /// The end offset that the log had reached, if it has lost its end or may have.
    pub reached: Option<Offset>,
    /// The file that proves a loss. With it, the following fields are `None`.
    pub proof: Option<Sign>,
    /// A file that names a later offset, which a crash can explain.
    pub hint: Option<Sign>,
    /// The snapshot that replaces batches of the log.
    pub replaced_by: Option<SnapshotId>,
    /// If the log may be short: the offset that a copy of it must reach.
    pub short_of: Option<Offset>,
}

/// `sound` are the snapshots without any damage. `extent` is that of `read`, with the last epoch that the caller believes.
pub async fn judge_end(
    disk: &dyn Disk,
    files: &LogFiles,
    read: &SegmentsRead,
    extent: LogExtent,
    snapshots: &[Inspected],
    sound: &[SnapshotId],
    membership: Membership<'_>,
) -> Result<EndVerdict, IoError> {
    let found = &files.found;
    let log = LogEnd {
        found,
        extent,
        last: read.last,
        is_torn: read.is_torn(),
        indexed_end: read.indexed_end,
        membership,
        is_live: read.options.is_live,
    };
    let mut signs = Signs::gather(disk, &files.part_dir, log).await?;
    let mut verdict = EndVerdict::default();

    if read.undamaged_from.is_none() {
        // The log ends with damage, so its end is not known.
        found.catalog.known().for_each(|(id, _)| signs.add_snapshot(id));
        verdict.reached = signs.reached().max(Some(Offset(extent.end.0.saturating_add(1))));
        return Ok(verdict);
    }

    let is_compared = found.intent().is_none() && Sign::of_state(found, extent.end).is_none();
    if is_compared && let Err(error) = &read.last_durable {
        verdict.refusal = Some(error.clone());
        verdict.faults.push(error.clone());
    }

    match found.choose_start(extent, snapshots, Role::Voter) {
        Ok(plan) => verdict.plan = Some(plan),
        Err(refusal) => verdict.add_refusal(refusal, &mut signs),
    }

    let replacement = verdict.plan.as_ref().and_then(|plan| plan.truncate_fully_to);
    let is_sound = replacement.is_none_or(|id| sound.contains(&id));
    Ok(verdict.with_conclusion(log, signs.conclude(log, replacement, is_sound)))
}

impl EndVerdict {
    fn add_refusal(&mut self, refusal: SnapshotRefusal, signs: &mut Signs) {
        match refusal {
            SnapshotRefusal::LostTail { id, .. } | SnapshotRefusal::SnapshotInvalid { id, .. } => {
                signs.add_snapshot(id)
            }
            SnapshotRefusal::MissingSnapshot { .. } => self.faults.push(refusal.clone().into()),
        }
        self.refusal.get_or_insert(refusal.into());
    }

    fn with_conclusion(self, log: LogEnd<'_>, conclusion: Conclusion) -> EndVerdict {
        let reached = conclusion.reached();
        let Conclusion { replacement, end, proof, hint } = conclusion;
        if proof.is_some() {
            return EndVerdict { plan: None, reached, proof, ..self };
        }

        let has_batches = log.last.is_some();
        let is_short = match replacement {
            Some(_) => log.found.intent().is_none() && has_batches && end > log.extent.end,
            None => log.is_torn || reached.is_some(),
        };
        let short_of = is_short.then_some(reached.unwrap_or(end));
        EndVerdict { reached, hint, replaced_by: replacement.filter(|_| has_batches), short_of, ..self }
    }
}
