//! Where a log starts, and what happens to each of its snapshots.

use crate::values::ids::{Offset, SnapshotId};
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::Inspected;

/// How the log starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotPlan {
    /// Log start offset.
    pub start: Offset,
    /// The newest usable snapshot, from which voters, kraft.version, and the state come.
    pub latest: Option<SnapshotId>,
    /// This snapshot, which is also `latest`, replaces the log: log start and log end become its end offset.
    pub truncate_fully_to: Option<SnapshotId>,
    /// Snapshots that cannot be used and are not needed. Recovery renames and reports them.
    pub set_aside: Vec<(SnapshotId, SnapshotFault)>,
    /// Snapshots below the first segment. A newer one covers them, so recovery removes them.
    pub stale: Vec<SnapshotId>,
}

impl SnapshotPlan {
    /// Moves the log start to `start`, which the state file has recorded. Kafka does not store the log start,
    /// and begins with the first segment again.
    ///
    /// The snapshots before `start` are stale: their removal was interrupted.
    pub(crate) fn start_at(&mut self, start: Offset, inspected: &[Inspected]) {
        if start <= self.start || self.latest.is_none_or(|latest| latest.end_offset < start) {
            return;
        }
        let usable = inspected.iter().filter(|found| found.content.is_ok()).map(|found| found.id);
        self.stale = usable.filter(|id| id.end_offset < start).collect();
        self.start = start;
    }
}
