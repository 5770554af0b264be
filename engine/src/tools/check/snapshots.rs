//! Damaged snapshot files. Recovery sets one aside if other files have its records. Kafka always loads the newest one.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use crate::contents::catalog::checkpoint_path;
use crate::files::snapshot::inspect::inspect_all;
use crate::recover::choose_snapshot::{LogExtent, is_redundant};
use crate::recover::found;
use crate::recover::survey::{Survey, survey};
use crate::values::config::LogConfig;
use crate::values::ids::SnapshotId;
use crate::values::outcome::open_error::OpenError;
use crate::values::snapshot::fault::SnapshotFault;
use kraftlog_io::Disk;
use std::path::Path;

/// Finds the snapshots in `__cluster_metadata-0` that an open would set aside. If there are none, this reads only the first
/// and the last batch of each.
///
/// # Errors
/// Those of [`MetadataLog::open`](crate::MetadataLog::open), except for locks and writes.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn damaged_snapshots(disk: &dyn Disk, part_dir: &Path) -> Result<Vec<Finding>, OpenError> {
    let config = LogConfig::default();
    let found = found::look(disk, part_dir, &config).await?;
    if inspect_all(disk, part_dir, &found.catalog).await?.iter().all(|one| one.content.is_ok()) {
        return Ok(Vec::new());
    }
    Ok(set_aside(part_dir, &survey(disk, part_dir, &config, &found).await?))
}

pub(super) fn set_aside(part_dir: &Path, survey: &Survey) -> Vec<Finding> {
    let finding = |(id, fault): &(SnapshotId, SnapshotFault)| Finding {
        cause: Cause::SnapshotDamaged {
            path: checkpoint_path(part_dir, *id),
            fault: fault.clone(),
            is_redundant: true,
        },
        kafka: if Some(*id) > survey.plan.latest { effect_on_kafka(fault) } else { Effect::Warning },
        kraftlog: Effect::Warning,
    };
    survey.plan.set_aside.iter().map(finding).collect()
}

/// Kafka checks CRCs, but not that the file is complete: it continues with the records that it got.
pub(super) fn effect_on_kafka(fault: &SnapshotFault) -> Effect {
    if matches!(fault, SnapshotFault::BadCrc { .. }) { Effect::Stops } else { Effect::Unsafe }
}

/// True if recovery would not need the snapshot from which the log starts now.
pub(super) fn can_start_without(survey: &Survey, id: SnapshotId, fault: Option<&SnapshotFault>) -> bool {
    let Some(first) = survey.segments.first() else { return false };
    let log = LogExtent {
        first_base: first.base,
        end: survey.gathered.end,
        last_epoch: survey.gathered.last_epoch,
    };
    let usable = survey.inspected.iter().filter(|one| one.content.is_ok()).map(|one| one.id);
    let other = usable.filter(|other| *other != id && log.reaches(*other)).max();
    survey.plan.truncate_fully_to.is_none() && is_redundant(id, fault, log, other)
}
