//! Removes the records that a snapshot covers, up to an offset that the application chooses.

use crate::log::handle::MetadataLog;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;

impl MetadataLog {
    /// Removes the records before the newest [snapshot](Self::create_snapshot) that ends at or before `offset`, and
    /// returns the new log start. Without such a snapshot, nothing is removed: as in Kafka, a log starts only
    /// at the end of a snapshot. A [`Wal`](crate::Wal) and a [`RaftStore`](crate::RaftStore) can start anywhere.
    ///
    /// On return, the removal is durable. Exception: if the disk could not store the new start, a restart can
    /// bring back records whose segment still exists.
    ///
    /// # Errors
    /// Those of [`delete_before`](Self::delete_before).
    ///
    /// # Cancel safety
    /// The records may be removed anyway.
    #[doc(alias("compact"))]
    pub async fn free_before(&self, offset: Offset) -> Result<Offset, EngineError> {
        self.check_writable()?;
        let offset = offset.min(self.ends().committed());
        loop {
            let start = self.start_offset();
            // Also if the log starts there already: an earlier call may have left files.
            let newest = self.snapshots().into_iter().rfind(|(id, _)| id.end_offset <= offset);
            let Some((id, _)) = newest else { return Ok(start) };

            match self.delete_before(id).await {
                // A cleaning may have removed that snapshot. If the error has another cause, the next attempt returns it.
                Err(_) if self.start_offset() > start => {}
                freed => return Ok(freed?),
            }
        }
    }
}
