//! Removes old records: moves the log start to the end of a snapshot, which contains everything before it.
//!
//! The log lane moves the start, in memory first, so that no reader looks for records that are being removed. Then it
//! writes `kraftlog.state` and `leader-epoch-checkpoint`. The [cleaning lane](crate::lane::cleaning) decides what is old,
//! checks the snapshot before this, and removes the files afterwards.

use crate::blocking::block_on;
use crate::handle::MetadataLog;
use crate::lane::cleaning::{CleanOp, CleaningFailure};
use crate::lane::log_lane::LogLane;
use crate::lane::oneshot::oneshot;
use crate::log::contents::Contents;
use crate::outcome::delete::DeleteError;
use crate::types::{Offset, SnapshotId};
use kraftlog_io::{IoError, IoErrorKind};
use std::time::Duration;

/// A snapshot stays for this time after a follower has fetched a part of it.
pub(crate) const FETCHED_WITHIN: Duration = Duration::from_secs(60);

/// For how long followers can keep a snapshot that is not the newest. One that never finishes must not fill the disk.
pub(crate) const FETCHED_OUTDATED_MAX: Duration = Duration::from_secs(60 * 60);

/// What is not in the log any more, oldest first.
#[derive(Debug, Default)]
pub(crate) struct Removed {
    /// Base offsets.
    pub(crate) segments: Vec<Offset>,
    pub(crate) snapshots: Vec<SnapshotId>,
}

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
    pub fn cleaning_failure(&self) -> Option<CleaningFailure> {
        self.shared().cleaning.failure()
    }

    async fn queue_cleaning(&self, before: Option<SnapshotId>) -> Result<Offset, DeleteError> {
        let cleaning = &self.shared().cleaning;
        cleaning.start(self.shared()).map_err(DeleteError::Io)?;
        let (answer, cleaned) = oneshot();
        cleaning.queue().push(CleanOp { before, answer })?;
        cleaned.into_answer().await.unwrap_or(Err(DeleteError::Closed))
    }
}

impl LogLane {
    /// Moves the log start to the end of a snapshot. Returns what can be removed from the disk.
    pub(crate) async fn move_start(&mut self, id: SnapshotId) -> Result<Removed, DeleteError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(DeleteError::Fenced(fenced.clone()));
        }
        // It may have been reported since the call.
        if let Some(conflict) = self.shared.conflict.get() {
            return Err(DeleteError::Conflict(conflict.clone()));
        }
        if let Err(cause) = self.fence_if_other_writer().await {
            return Err(self.shared.fenced().map_or(DeleteError::Io(cause), |fenced| fenced.clone().into()));
        }
        let snapshots = &self.shared.snapshots;
        let now = self.shared.rt.monotonic();
        let is_fetched = |id: &SnapshotId| snapshots.is_fetched(*id, now);
        let before = self.shared.contents.view().start;
        let removed = self.shared.contents.change(|contents| move_start(contents, id, is_fetched))?;
        removed.snapshots.iter().for_each(|id| snapshots.forgotten(*id));
        let has_moved = self.shared.contents.view().start > before;
        if has_moved || !removed.segments.is_empty() || !removed.snapshots.is_empty() {
            self.record_start().await;
        }
        // The records are not removed if a sync failed.
        self.shared.fenced().map_or(Ok(removed), |fenced| Err(DeleteError::Fenced(fenced.clone())))
    }

    /// Replaces the small files. On a full disk, frees space first. If there is still none, the removal that follows
    /// frees some, and the files are written later: without them, open finds the same log start or an earlier one.
    async fn record_start(&mut self) {
        // Until it is replaced.
        self.epochs_on_disk = None;
        // No append comes before the state file: if all its segments are removed, open takes that for the work of Kafka.
        self.state_file.group_bytes_max = 0;
        if let Err(cause) = self.write_start().await
            && cause.kind() == IoErrorKind::NoSpace
            && self.free_space().await.is_ok()
        {
            let _ = self.write_start().await;
        }
    }

    async fn write_start(&mut self) -> Result<(), IoError> {
        self.write_state(false).await?;
        self.write_epochs().await
    }
}

/// Removes from the contents what is before the end of the snapshot. A refusal changes nothing.
fn move_start(
    contents: &mut Contents,
    id: SnapshotId,
    is_fetched: impl Fn(&SnapshotId) -> bool,
) -> Result<Removed, DeleteError> {
    if contents.snapshots().len_of(id).is_none() {
        return Err(DeleteError::Unknown { id });
    }
    let (ends, start) = (contents.ends(), id.end_offset);
    if start < ends.start {
        return Ok(Removed::default());
    }
    let committed = ends.committed();
    if start > committed {
        return Err(DeleteError::NotCommitted { id, committed });
    }
    if let Some(epoch) = contents.epochs().at(start - 1)
        && epoch != id.epoch
    {
        return Err(DeleteError::WrongEpoch { id, epoch });
    }
    let mut snapshots: Vec<SnapshotId> = contents.snapshots().known().map(|(known, _)| known).collect();
    snapshots.retain(|known| age(*known) < age(id));
    if let Some(fetched) = snapshots.iter().find(|known| is_fetched(known)) {
        return Err(DeleteError::Fetched { id: *fetched });
    }
    snapshots.iter().for_each(|older| contents.remove_snapshot(*older));
    let segments = if start > ends.start || contents.has_segments_before_start() {
        contents.remove_before(start).iter().map(|segment| segment.base).collect()
    } else {
        Vec::new()
    };
    Ok(Removed { segments, snapshots })
}

/// Snapshots in the order in which the log passes their ends.
pub(crate) fn age(id: SnapshotId) -> impl Ord {
    (id.end_offset, id.epoch)
}
