//! The call that replaces the log by its newest snapshot. The steps are in `lane/log_lane/replace.rs`.

use crate::lane::shared::ops::{InstallOp, LogOp, VerifiedSnapshot};
use crate::lane::shared::order::Hold;
use crate::log::handle::MetadataLog;
use crate::sync::oneshot::oneshot;
use crate::values::ids::SnapshotId;
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::error::SnapshotError;

impl MetadataLog {
    /// Replaces the log by its newest snapshot, if the snapshot is ahead: its epoch is newer than the last one of the log, or
    /// the same, and it ends after the log. True if this call or an earlier one has replaced the log, and no epoch has begun
    /// since.
    ///
    /// [`SnapshotReceiver::finish`](crate::snapshot::SnapshotReceiver::finish) and open do this themselves. It is needed only
    /// for a snapshot that another program has put into the directory.
    ///
    /// # Errors
    /// [`LogError::DamagedSnapshot`], `SnapshotDoesNotFit`, and those of [`truncate_to`](MetadataLog::truncate_to).
    /// The complete snapshot is verified before anything is removed.
    ///
    /// # Cancel safety
    /// The log may be replaced anyway.
    pub async fn truncate_to_latest_snapshot(&self) -> Result<bool, LogError> {
        let shared = self.shared();
        shared.check_open()?;
        if let Some(leading) = shared.log_queue.with(|order, _| order.leading) {
            return Err(LogError::IsLeader { epoch: leading.epoch });
        }
        let Some(id) = self.latest_snapshot() else { return Ok(false) };
        // Kafka gives this answer each time until the next epoch begins, also if an earlier call has replaced the log.
        let begins_there = || {
            let (ends, has_epoch) =
                shared.log_state.with(|state| (state.ends(), state.epochs().last().is_some()));
            id != SnapshotId::ZERO && ends.start == id.end_offset && ends.end == id.end_offset && !has_epoch
        };
        let Some(hold) = Hold::if_ahead(shared, id) else { return Ok(begins_there()) };
        let mut reader = self.open_snapshot(id).await.map_err(LogError::DamagedSnapshot)?;
        while reader.next_batch().await.map_err(LogError::DamagedSnapshot)?.is_some() {}
        let snapshot =
            VerifiedSnapshot { id, bytes: reader.len(), head: reader.head().clone(), received: None };
        let (answer, installed) = oneshot();
        shared.log_queue.push(LogOp::InstallSnapshot(InstallOp { snapshot, hold: Some(hold), answer }))?;
        let installed = shared.answer(installed).await?;
        installed.map(|replaced| replaced || begins_there()).map_err(|error| match error {
            SnapshotError::IsLeader { epoch } => LogError::IsLeader { epoch },
            SnapshotError::Committed { id, committed } => {
                LogError::Committed { given: id.end_offset, committed }
            }
            SnapshotError::Io(cause) => LogError::NotTruncated(cause),
            SnapshotError::Fenced(fenced) => LogError::Fenced(fenced),
            SnapshotError::Closed => LogError::Closed,
            other => LogError::SnapshotDoesNotFit(other),
        })
    }
}
