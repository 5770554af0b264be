//! Removes old records: moves the log start to the end of a snapshot, which contains everything before it.
//!
//! The log lane moves the start, in memory first, so that no reader looks for records that are being removed. Then it
//! writes `kraftlog.state` and `leader-epoch-checkpoint`. The [cleaning lane](crate::lane::cleaning_lane) decides what is old,
//! checks the snapshot before this, and removes the files afterwards.

use crate::lane::shared::state::LogLane;
use crate::log_state::removal::{Removed, move_start};
use crate::values::ids::SnapshotId;
use crate::values::outcome::log_error::LogError;
use kraftlog_io::IoError;

impl LogLane {
    /// Moves the log start to the end of a snapshot. Returns what can be removed from the disk.
    pub(crate) async fn move_start(&mut self, id: SnapshotId) -> Result<Removed, LogError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(LogError::Fenced(fenced.clone()));
        }
        // It may have been reported since the call.
        if let Some(conflict) = self.shared.conflict.get() {
            return Err(LogError::Conflict(conflict.clone()));
        }
        if let Err(cause) = self.fence_if_segment_changed().await {
            return Err(self.shared.fenced_or(LogError::NotCleaned(cause)));
        }

        let snapshots = &self.shared.snapshots;
        let now = self.shared.rt.monotonic();
        let is_fetched = |id: &SnapshotId| snapshots.is_fetched(*id, now);
        let before = self.shared.log_state.view().start;
        let removed = self.shared.log_state.change(|state| move_start(state, id, is_fetched))?;
        removed.snapshots.iter().for_each(|id| snapshots.forgotten(*id));
        let has_moved = self.shared.log_state.view().start > before;
        if has_moved || !removed.segments.is_empty() || !removed.snapshots.is_empty() {
            self.record_start().await;
        }
        // The records are not removed if a sync failed.
        self.shared.fenced().map_or(Ok(removed), |fenced| Err(LogError::Fenced(fenced.clone())))
    }

    /// Replaces the small files. On a full disk, frees space first. If there is still none, the removal that follows
    /// frees some, and the files are written later: without them, open finds the same log start or an earlier one.
    async fn record_start(&mut self) {
        // Until it is replaced.
        self.epochs_on_disk = None;
        let _ = self.with_space(async |lane| lane.write_start().await).await;
    }

    async fn write_start(&mut self) -> Result<(), IoError> {
        // No append comes before the state file: if all its segments are removed, open takes that for the work of Kafka.
        self.write_state(false).await.inspect_err(|_| self.state_file.announced.withdraw())?;
        self.write_epochs().await
    }
}
