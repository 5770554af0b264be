//! Recovery's rules for where a log starts and whether it has lost its end, for a log that was read past its damage.
//!
//! `recover/decide/decision.rs` applies the same rules for an open.

use crate::inspect::log_files::LogFiles;
use crate::inspect::reader::SegmentsRead;
use crate::recover::decide::crash_states::LogEnd;
use crate::recover::decide::lost_end::{Conclusion, Sign, Signs};
use crate::recover::decide::membership::Membership;
use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::recover::read::log_extent::LogExtent;
use crate::values::config::Role;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_io::{Disk, IoError};

/// What the other files say about the segments.
pub struct EndVerdict {
    /// The first reason for which an open refuses the last durable batch or the snapshots.
    pub refusal: Option<OpenError>,
    /// Those of these reasons that are not about a lost end or a damaged snapshot.
    pub faults: Vec<OpenError>,
    /// The end offset that the log had reached, if it has lost its end or may have.
    pub reached: Option<Offset>,
    /// What is known about the end.
    pub end: End,
}

/// The end of a log.
pub enum End {
    /// The log ends with damage, so its end is not known.
    Damaged,
    /// This file proves a loss.
    Lost(Sign),
    /// Nothing proves a loss.
    Accepted {
        /// How the log starts, if it can.
        plan: Option<SnapshotPlan>,
        /// A file that names a later offset, which a crash can explain.
        hint: Option<Sign>,
        /// The snapshot that replaces batches of the log.
        replaced_by: Option<SnapshotId>,
        /// If the log may be short: the offset that a copy of it must reach.
        short_of: Option<Offset>,
    },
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
    let mut verdict = EndVerdict { refusal: None, faults: Vec::new(), reached: None, end: End::Damaged };

    if read.undamaged_from.is_none() {
        found.catalog.known().for_each(|(id, _)| signs.add_snapshot(id));
        verdict.reached = signs.reached().max(Some(Offset(extent.end.0.saturating_add(1))));
        return Ok(verdict);
    }

    let is_compared = found.intent().is_none() && Sign::of_state(found, extent.end).is_none();
    if is_compared && let Err(error) = &read.last_durable {
        verdict.refusal = Some(error.clone());
        verdict.faults.push(error.clone());
    }

    let start = found.choose_start(extent, snapshots, Role::Voter);
    let plan = start.map_err(|refusal| verdict.add_refusal(refusal, &mut signs)).ok();

    let replacement = plan.as_ref().and_then(|plan| plan.truncate_fully_to);
    let is_sound = replacement.is_none_or(|id| sound.contains(&id));
    let conclusion = signs.conclude(log, replacement, is_sound);
    Ok(EndVerdict { reached: conclusion.reached(), end: End::of(log, plan, conclusion), ..verdict })
}

impl EndVerdict {
    fn add_refusal(&mut self, refusal: SnapshotRefusal, signs: &mut Signs) {
        match refusal {
            SnapshotRefusal::LostTail { id, .. } | SnapshotRefusal::SnapshotInvalid { id, .. } => {
                signs.add_snapshot(id)
            }
            SnapshotRefusal::MissingSnapshot { .. } | SnapshotRefusal::MissingStart { .. } => {
                self.faults.push(refusal.clone().into())
            }
        }
        self.refusal.get_or_insert(refusal.into());
    }
}

impl End {
    fn of(log: LogEnd<'_>, plan: Option<SnapshotPlan>, conclusion: Conclusion) -> End {
        let reached = conclusion.reached();
        let Conclusion { replacement, end, proof, hint } = conclusion;
        if let Some(proof) = proof {
            return End::Lost(proof);
        }

        let has_batches = log.last.is_some();
        let is_short = match replacement {
            Some(_) => log.found.intent().is_none() && has_batches && end > log.extent.end,
            None => log.is_torn || reached.is_some(),
        };
        let short_of = is_short.then_some(reached.unwrap_or(end));
        End::Accepted { plan, hint, replaced_by: replacement.filter(|_| has_batches), short_of }
    }
}
