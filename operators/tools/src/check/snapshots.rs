//! Damaged snapshot files. Recovery sets one aside if other files have its records. Kafka always loads the newest one.

use super::cause::Cause;
use super::finding::{Effect, Finding};
use kraftlog_core::SnapshotId;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::{SnapshotPlan, checkpoint_path, plan_if_snapshot_unusable};
use kraftlog_core::snapshot::SnapshotFault;
use kraftlog_io::Disk;
use std::path::Path;

/// Finds the snapshots in `__cluster_metadata-0` that an open would set aside. If there are none, this reads only the first
/// and the last batch of each.
///
/// # Errors
/// Those of [`MetadataLog::open`](kraftlog_core::MetadataLog::open), except for locks and writes.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn damaged_snapshots(disk: &dyn Disk, part_dir: &Path) -> Result<Vec<Finding>, OpenError> {
    let plan = plan_if_snapshot_unusable(disk, part_dir).await?;
    Ok(plan.map(|plan| set_aside(part_dir, &plan)).unwrap_or_default())
}

pub(super) fn set_aside(part_dir: &Path, plan: &SnapshotPlan) -> Vec<Finding> {
    let finding = |(id, fault): &(SnapshotId, SnapshotFault)| Finding {
        cause: Cause::SnapshotDamaged {
            path: checkpoint_path(part_dir, *id),
            fault: fault.clone(),
            is_redundant: true,
        },
        kafka: if Some(*id) > plan.latest { effect_on_kafka(fault) } else { Effect::Warning },
        kraftlog: Effect::Warning,
    };
    plan.set_aside.iter().map(finding).collect()
}

/// Kafka checks CRCs, but not that the file is complete: it continues with the records that it got.
pub(super) fn effect_on_kafka(fault: &SnapshotFault) -> Effect {
    if matches!(fault, SnapshotFault::BadCrc { .. }) { Effect::Stops } else { Effect::Unsafe }
}
