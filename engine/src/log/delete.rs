//! The calls that remove old records. The cleaning lane does the work.

use crate::lane::cleaning_lane::start_cleaning;
use crate::lane::shared::cleaning::CleanOp;
use crate::log::handle::MetadataLog;
use crate::sync::blocking::block_on;
use crate::sync::oneshot::oneshot;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::delete::{CleaningFailure, DeleteError};

impl MetadataLog {
    /// Removes the records before the end of this snapshot, and all older snapshots. Returns the log start.
    ///
    /// The segment that contains the end of the snapshot stays. Before anything is removed, every checksum of the snapshot
    /// has been checked in this process, when it was written or later, and its file still has the same length. Readers that
    /// have begun to read a removed snapshot can finish. On return, the removal is durable.
    ///
    /// # Errors
    /// [`DeleteError`]. Unless it is [`DeleteError::Io`] or [`DeleteError::Fenced`], nothing was removed.
    ///
    /// # Cancel safety
    /// The records may be removed anyway.
    pub async fn delete_before(&self, id: SnapshotId) -> Result<Offset, DeleteError> {
        self.queue_cleaning(Some(id)).await
    }

    /// As [`delete_before`](MetadataLog::delete_before), blocking this thread.
    ///
    /// # Errors
    /// Those of [`delete_before`](MetadataLog::delete_before).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn delete_before_blocking(&self, id: SnapshotId) -> Result<Offset, DeleteError> {
        block_on(&*self.shared().rt, self.delete_before(id))
    }

    /// Removes what [`LogConfig::retention_bytes`](crate::LogConfig::retention_bytes) and
    /// [`retention_ms`](crate::LogConfig::retention_ms) do not keep. Returns the log start. The log does this itself
    /// every [`clean_every_ms`](crate::LogConfig::clean_every_ms).
    ///
    /// As in Kafka, records are removed only together with a snapshot, and the newest snapshot always stays.
    ///
    /// # Errors
    /// Those of [`delete_before`](MetadataLog::delete_before).
    ///
    /// # Cancel safety
    /// As [`delete_before`](MetadataLog::delete_before).
    pub async fn clean(&self) -> Result<Offset, DeleteError> {
        self.queue_cleaning(None).await
    }

    /// As [`clean`](MetadataLog::clean), blocking this thread.
    ///
    /// # Errors
    /// Those of [`clean`](MetadataLog::clean).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn clean_blocking(&self) -> Result<Offset, DeleteError> {
        block_on(&*self.shared().rt, self.clean())
    }

    /// Why the last cleaning failed; `None` if it succeeded. If cleaning fails again and again, the disk fills.
    /// A failure is logged as a warning, and from the fifth in a row on as an error. `Fenced` errors do not count.
    pub fn cleaning_failure(&self) -> Option<CleaningFailure> {
        self.shared().cleaning.failure()
    }

    async fn queue_cleaning(&self, before: Option<SnapshotId>) -> Result<Offset, DeleteError> {
        let cleaning = &self.shared().cleaning;
        start_cleaning(self.shared())?;
        let (answer, cleaned) = oneshot();
        cleaning.queue().push(CleanOp { before, answer })?;
        self.shared().answer(cleaned).await?
    }
}
