//! Moves the log start of a store, and replaces its snapshot.
//!
//! The state record is the commit point of both. Order: for a snapshot, its name; the record; the log in memory.
//! The cleaning lane then deletes the old files, and open deletes those that a crash leaves.
//!
//! If the log lacks the last entry of a snapshot, or has it with another term, Raft discards the whole log, which
//! *restarts* after the snapshot. The record then carries that intent, so that open discards all segments. The
//! lane replaces them by an empty one, and no append comes before a record without the intent.

use crate::files::active_segment::ActiveSegment;
use crate::files::snapshot::publish::{Prepared, publish};
use crate::files::steps::remove_files;
use crate::lane::cleaning_lane::start_cleaning;
use crate::lane::shared::cleaning::CleanOp;
use crate::lane::shared::ops::PurgeTo;
use crate::lane::shared::order::Hold;
use crate::lane::shared::state::LogLane;
use crate::log_state::catalog::checkpoint_path;
use crate::log_state::log::LogState;
use crate::log_state::removal::Removed;
use crate::log_state::state::{SegmentLen, State};
use crate::metrics::Metrics;
use crate::values::engine_error::EngineError;
use crate::values::error::{Fenced, reason};
use crate::values::ids::{Offset, SnapshotId};
use crate::values::kind::LogKind;
use crate::values::outcome::store_error::StoreError;
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use kraftlog_io::IoError;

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

        let start = self.purge_limit().await?.map_or(wanted, |limit| wanted.min(limit));
        match to {
            _ if start <= ends.start => {}
            PurgeTo::Entry(id) if start == wanted && !self.has_entry(id) => {
                self.restart::<EngineError>(id, None).await?
            }
            _ => self.purge_before(start).await?,
        }
        Ok(self.shared.log_state.view().start)
    }

    /// Makes a verified snapshot the only one. Returns false, and leaves its file alone, if there is a newer one.
    pub(crate) async fn replace_snapshot(&mut self, prepared: &Prepared) -> Result<bool, SnapshotError> {
        self.fence_if_segment_changed().await.map_err(|cause| self.step_failed::<SnapshotError>(cause))?;

        let id = prepared.id();
        let (start, newest) = self.shared.log_state.with(|log| (log.ends().start, log.snapshots().latest()));
        if newest.is_some_and(|newest| newest.end_offset > id.end_offset) {
            return Ok(false);
        }
        if id.end_offset < start && self.shared.config.kind == LogKind::Wal {
            return Err(
                StoreError::Purged { position: id.end_offset.position(), start: start.position() }.into()
            );
        }

        if id.end_offset > start && !self.has_entry(id) {
            self.restart::<SnapshotError>(id, Some(prepared)).await?;
        } else {
            self.add_snapshot(prepared).await.map_err(|cause| self.step_failed::<SnapshotError>(cause))?;
        }
        tracing::info!(target: target!(), %id, bytes = prepared.summary().bytes, "snapshot published");
        Ok(true)
    }

    /// True if the log has the last entry of this snapshot.
    fn has_entry(&self, id: SnapshotId) -> bool {
        self.shared.log_state.with(|log| log.epoch_at(id.end_offset - 1)) == Some(id.epoch)
    }

    /// No purge passes the snapshot, because the records after it would be missing from the state. While the
    /// first snapshot is being written, no purge passes that one.
    async fn purge_limit(&self) -> Result<Option<Offset>, EngineError> {
        let (snapshot, committed) = self.shared.log_state.with(|log| (log.store_snapshot, log.committed()));
        let Some(id) = snapshot else {
            return Ok(self.shared.snapshots.lowest_unfinished().map(|end| end.min(committed)));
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

        let change = |log: &LogState, state: &mut State| {
            (state.start, state.start_epoch) = (start, log.epoch_at(start - 1).unwrap_or(state.start_epoch));
            state.committed = state.committed.max(start);
        };
        self.update_record(change).await.map_err(|cause| self.step_failed::<EngineError>(cause))?;

        let segments = self.shared.log_state.change(|log| {
            log.raise_high_watermark(start);
            log.remove_before(start)
        });
        let segments = segments.iter().map(|segment| segment.base).collect();
        self.delete(Removed { segments, snapshots: Vec::new() }).await;
        Ok(())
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

    /// For a snapshot of records that the log has, or had.
    async fn add_snapshot(&mut self, prepared: &Prepared) -> Result<(), IoError> {
        let id = prepared.id();
        publish(&*self.disk, &self.shared.part_dir, prepared).await?;

        // If the record names this id already, the rename has replaced that snapshot.
        if self.shared.log_state.with(|log| log.store_snapshot) != Some(id) {
            let change = |_: &LogState, state: &mut State| {
                (state.snapshot, state.committed) = (Some(id), state.committed.max(id.end_offset));
            };
            self.update_record(change).await?;
        }

        let older = self.shared.log_state.change(|log| self.list_snapshot(log, prepared));
        self.delete(Removed { segments: Vec::new(), snapshots: Vec::from_iter(older) }).await;
        Ok(())
    }

    /// Returns the snapshot whose file must be deleted.
    fn list_snapshot(&self, log: &mut LogState, prepared: &Prepared) -> Option<SnapshotId> {
        self.shared.snapshots.note_only(prepared.id());
        log.set_store_snapshot(prepared.id(), prepared.summary().bytes)
    }

    /// Discards the log, which continues after `id`. Appends that wait fail, because they continue the old log.
    async fn restart<E>(&mut self, id: SnapshotId, snapshot: Option<&Prepared>) -> Result<(), E>
    where
        E: From<StoreError> + From<Fenced> + From<IoError>,
    {
        self.shared.log_state.change_quietly(|log| log.prepare_restart(id)).map_err(|committed| {
            StoreError::ReplacesCommitted { commit_index: committed.position().saturating_sub(1) }
        })?;

        let hold = Hold::new(&self.shared);
        self.take_queued();
        self.fail_pending_appends();

        let restarted = self.discard_log(id, snapshot).await;
        self.shared.log_state.change_quietly(LogState::keep_end);
        self.continue_at_end(|_| {});
        drop(hold);
        restarted.map_err(|cause| self.step_failed(cause))
    }

    async fn discard_log(&mut self, id: SnapshotId, snapshot: Option<&Prepared>) -> Result<(), IoError> {
        let spare_handles = self.active.spare_handles(&*self.disk).await?;
        if let Some(prepared) = snapshot {
            publish(&*self.disk, &self.shared.part_dir, prepared).await?;
        }

        self.record.checkpoint = None;
        self.state_file.announced.withdraw();
        let change = |_: &LogState, state: &mut State| {
            (state.intent, state.start_epoch) = (Some(id), id.epoch);
            (state.start, state.durable_end, state.committed) = (id.end_offset, id.end_offset, id.end_offset);
            state.snapshot = snapshot.map(Prepared::id).or(state.snapshot);
            state.segments = vec![SegmentLen { base: id.end_offset, bytes: 0 }];
            state.epochs.clear();
        };
        self.update_record(change).await?;

        // In one step, so that a reader who misses the entries finds the snapshot.
        let old = self.cut_log(|log| {
            let segments = log.restart(id);
            let older = snapshot.and_then(|prepared| self.list_snapshot(log, prepared));
            Removed { segments, snapshots: Vec::from_iter(older) }
        });
        self.shared.close_removed_files();
        drop(spare_handles);

        self.replace_segments(&old, id.end_offset).await.map_err(|cause| self.shared.fence(cause).cause)
    }

    async fn replace_segments(&mut self, old: &Removed, base: Offset) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        remove_files(disk, part_dir, old).await?;
        // Some file systems free the space only with this sync.
        disk.sync_dir(part_dir).await?;

        self.active = ActiveSegment::create(disk, part_dir, base, self.shared.config.kind).await?;
        disk.sync_dir(part_dir).await
    }

    /// Deletes files that the record no longer names: in the background, unless their space is needed now.
    async fn delete(&mut self, files: Removed) {
        if files.segments.is_empty() && files.snapshots.is_empty() {
            return;
        }
        // An open file would keep its space.
        self.shared.close_removed_files();

        if !self.has_less_free_space_than(FREE_BYTES_MIN).await && start_cleaning(&self.shared).is_ok() {
            // The queue closes only when this lane ends.
            let _ = self.shared.cleaning.queue().push(CleanOp::Delete(files));
            return;
        }

        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        let deleted = async {
            remove_files(disk, part_dir, &files).await?;
            disk.sync_dir(part_dir).await
        };
        match deleted.await {
            Ok(()) => Metrics::add(&self.shared.metrics.segments_removed, files.segments.len() as u64),
            Err(cause) => {
                tracing::warn!(target: target!(), %cause, reason = reason(&cause), "the next open deletes the purged files");
                self.fence_if_unknown(&cause);
            }
        }
        self.refill_spare().await;
    }
}
