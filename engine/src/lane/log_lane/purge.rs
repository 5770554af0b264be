//! Moves the log start of a store.
//!
//! The state record is the commit point. Order: the record; the log in memory. The cleaning lane then deletes the
//! old files, and open deletes those that a crash leaves.

use crate::files::segment_walk::Walk;
use crate::lane::cleaning_lane::start_cleaning;
use crate::lane::shared::cleaning::CleanOp;
use crate::lane::shared::ops::PurgeTo;
use crate::lane::shared::state::LogLane;
use crate::log_state::catalog::checkpoint_path;
use crate::log_state::log::{LogState, NewEnd};
use crate::log_state::removal::Removed;
use crate::log_state::state::{LastBatch, PurgedEnd, State};
use crate::values::engine_error::EngineError;
use crate::values::error::reason;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::read::Wanted;
use crate::values::outcome::store_error::StoreError;
use crate::values::target::target;
use kraftlog_codecs::names;
use kraftlog_io::{IoError, OpenHow};

/// With less free space, the next append may need that of the purged files, so the purge waits for their deletion.
const FREE_BYTES_MIN: u64 = 64 << 20;

impl LogLane {
    /// Returns the new log start.
    pub(crate) async fn purge(&mut self, to: PurgeTo) -> Result<Offset, EngineError> {
        self.fence_if_segment_changed().await.map_err(|cause| self.step_failed::<EngineError>(cause))?;

        let ends = self.shared.log_state.view();
        let wanted = to.start();
        if wanted <= ends.start {
            return Ok(ends.start);
        }
        if matches!(to, PurgeTo::Offset(_)) && wanted > ends.end {
            return Err(
                StoreError::BeyondEnd { position: wanted.position(), end: ends.end.position() }.into()
            );
        }

        let missing = match to {
            PurgeTo::Entry(id) if !self.has_entry(id) => Some(id),
            _ => None,
        };
        let mut limit = self.purge_limit(ends.start).await?;
        if missing.is_some() {
            // The log may contradict that entry, except where it is committed.
            let committed = self.shared.log_state.with(|log| log.committed());
            limit = limit.map(|limit| limit.min(committed));
        }

        let start = limit.map_or(wanted, |limit| wanted.min(limit));
        match missing {
            _ if start <= ends.start => {}
            Some(id) if start == wanted => self.reset::<EngineError>(id, None).await?,
            _ => self.purge_before(start).await?,
        }
        Ok(self.shared.log_state.view().start)
    }

    /// True if the log has the last entry of this snapshot.
    pub(super) fn has_entry(&self, id: SnapshotId) -> bool {
        self.shared.log_state.with(|log| log.epoch_at(id.end_offset - 1)) == Some(id.epoch)
    }

    /// No purge passes the snapshot, because the records after it would be missing from the state. While the
    /// first snapshot is being written, no purge passes that one. A snapshot that ends below `start` sets no
    /// limit, because it already lacks the records after it.
    async fn purge_limit(&self, start: Offset) -> Result<Option<Offset>, EngineError> {
        let snapshot = self.shared.log_state.with(|log| log.current_snapshot);
        let Some(id) = snapshot.filter(|id| id.end_offset >= start) else {
            return Ok(self.shared.snapshots.lowest_unfinished());
        };

        let path = checkpoint_path(&self.shared.part_dir, id);
        let file = self.disk.stat(&path).await?;
        match file.zip(self.shared.snapshots.len_of(id)) {
            Some((file, len)) if file.len == len => Ok(Some(id.end_offset)),
            _ => Err(StoreError::SnapshotLost { path }.into()),
        }
    }

    async fn purge_before(&mut self, start: Offset) -> Result<(), EngineError> {
        self.roll_for_space(start).await.map_err(|cause| self.step_failed::<EngineError>(cause))?;

        let purged_end = self.find_purged_end(start).await;
        let change = |log: &LogState, state: &mut State| {
            state.purged_end = purged_end;
            (state.start, state.start_epoch) = (start, log.epoch_at(start - 1).unwrap_or(state.start_epoch));
            state.committed = state.committed.max(start);
        };
        self.update_state_record(change).await.map_err(|cause| self.step_failed::<EngineError>(cause))?;

        let segments = self.shared.log_state.change(|log| {
            log.purged_end = purged_end;
            log.raise_high_watermark(start);
            log.remove_before(start)
        });
        self.delete(Removed::of_segments(segments)).await;
        Ok(())
    }

    /// Where the batches below `start` end. If damage or an error hides that, the end of an earlier purge stays valid.
    pub(super) async fn find_purged_end(&self, start: Offset) -> Option<PurgedEnd> {
        let found = self.search_purged_end(start).await;
        self.shared.log_state.with(|log| match found {
            Some(NewEnd { offset, segment_bytes, last: Some(last) }) => {
                // No checksum covers the epoch in a header.
                let epoch = log.epoch_at(offset - 1).unwrap_or(Epoch::ZERO);
                Some(PurgedEnd { offset, position: segment_bytes, last: LastBatch { epoch, ..last } })
            }
            _ => log.purged_end,
        })
    }

    async fn search_purged_end(&self, start: Offset) -> Option<NewEnd> {
        let (placed, last) = self.shared.log_state.with(|log| (log.place_before(start), log.last_batch()));
        let placed = placed?;
        if start == placed.end && last.is_some_and(|last| last.segment == placed.base) {
            return Some(NewEnd { offset: start, segment_bytes: placed.bytes, last });
        }

        let path = self.shared.part_dir.join(names::segment_name(placed.base.0));
        let file = self.disk.open(&path, OpenHow::Read).await.ok()?;
        let wanted = Wanted { from: start, limit: placed.end, bytes_max: 0, generation: 0 };
        Walk::new(&*file, &placed, placed.floor, wanted).purged_end_before().await.ok()?
    }

    /// The active segment can go, too, if all its records are purged and the disk is nearly full.
    async fn roll_for_space(&mut self, start: Offset) -> Result<(), IoError> {
        let (end, bytes) = self.shared.log_state.with(|log| (log.ends().end, log.active().bytes));
        if start == end && self.has_less_free_space_than(bytes).await {
            self.begin_loan().await;
            // After a failure, the log continues in the old segment.
            let _ = self.roll().await;
            self.end_loan().await;
        }
        self.shared.fenced().map_or(Ok(()), |fenced| Err(fenced.cause.clone()))
    }

    /// Deletes files that the record no longer names: in the background, unless their space is needed now.
    pub(super) async fn delete(&mut self, files: Removed) {
        if files.segments.is_empty() && files.snapshots.is_empty() {
            return;
        }
        // An open file would keep its space.
        self.shared.close_removed_files();

        if !self.has_less_free_space_than(FREE_BYTES_MIN).await && start_cleaning(&self.shared).is_ok() {
            // The queue closes only when this lane ends.
            let _ = self.shared.cleaning.queue().push(CleanOp::Delete(files));
        } else {
            self.delete_now(&files).await;
        }
    }

    pub(super) async fn delete_now(&mut self, files: &Removed) {
        let deleted = async {
            self.shared.delete_files(&*self.disk, files).await?;
            self.disk.sync_dir(&self.shared.part_dir).await
        };
        if let Err(cause) = deleted.await {
            tracing::warn!(target: target!(), %cause, reason = reason(&cause), "the next open deletes the unused files");
            self.fence_if_unknown(&cause);
        }
        self.refill_spare().await;
    }
}
