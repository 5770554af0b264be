//! The calls that remove old records. The cleaning lane does the work.

use crate::lane::cleaning_lane::start_cleaning;
use crate::lane::shared::cleaning::CleanOp;
use crate::log::handle::MetadataLog;
use crate::sync::oneshot::oneshot;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;

impl MetadataLog {
    /// Removes the records before the end of this snapshot, and all older snapshots. Returns the log start.
    ///
    /// The segment that contains the end of the snapshot stays. Before anything is removed, every checksum of the snapshot
    /// has been checked in this process, when it was written or later, and its file still has the same length. Readers that
    /// have begun to read a removed snapshot can finish. On return, the removal is durable.
    ///
    /// # Errors
    /// [`LogError`]. Unless it is [`LogError::NotCleaned`] or [`LogError::Fenced`], nothing was removed.
    ///
    /// # Cancel safety
    /// The records may be removed anyway.
    pub async fn delete_before(&self, id: SnapshotId) -> Result<Offset, LogError> {
        self.queue_cleaning(Some(id)).await
    }

    /// Removes what [`LogConfig::retention_bytes`](crate::LogConfig::retention_bytes) and
    /// [`retention_ms`](crate::LogConfig::retention_ms) do not keep. Returns the log start. The log does this itself
    /// every [`clean_every_ms`](crate::LogConfig::clean_every_ms).
    ///
    /// As in Kafka, records are removed only together with a snapshot, and the newest snapshot always stays.
    ///
    /// If cleaning fails again and again, the disk fills. [`Metrics::cleanings_failed`](crate::Metrics::cleanings_failed) counts the
    /// failures. Each one is logged as a warning, and from the fifth in a row on as an error.
    ///
    /// # Errors
    /// Those of [`delete_before`](MetadataLog::delete_before).
    ///
    /// # Cancel safety
    /// As [`delete_before`](MetadataLog::delete_before).
    pub async fn clean(&self) -> Result<Offset, LogError> {
        self.queue_cleaning(None).await
    }

    async fn queue_cleaning(&self, before: Option<SnapshotId>) -> Result<Offset, LogError> {
        let cleaning = &self.shared().cleaning;
        start_cleaning(self.shared())?;
        let (answer, cleaned) = oneshot();
        cleaning.queue().push(CleanOp::Clean { before, answer })?;
        self.shared().answer(cleaned).await?
    }
}
