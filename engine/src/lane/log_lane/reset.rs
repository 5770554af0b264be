//! Discards the whole log of a Raft store, which then continues after a snapshot.
//!
//! Raft requires this if the log lacks the last entry of the snapshot, or has it with another term. Order: the name
//! of the snapshot, if the store keeps it; a state record with this intent, after which open discards all segments;
//! the old segments; an empty one. No append comes before a record without the intent.

use crate::files::snapshot::publish::{Prepared, publish};
use crate::files::steps::remove_files;
use crate::lane::shared::order::Hold;
use crate::lane::shared::state::LogLane;
use crate::log_state::log::LogState;
use crate::log_state::removal::Removed;
use crate::log_state::state::{SegmentLen, State};
use crate::recover::decide::store_start::first_index;
use crate::values::engine_error::EngineError;
use crate::values::error::Fenced;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::kind::LogKind;
use crate::values::outcome::store_error::StoreError;
use kraftlog_io::IoError;

impl LogLane {
    /// Moves the start of a Raft store to the index of its first append, but only if the store is still new.
    pub(crate) async fn begin_at(&mut self, first: Offset) -> Result<(), EngineError> {
        if !self.shared.log_queue.with(|order, _| order.is_new()) {
            return Ok(());
        }
        self.fence_if_segment_changed().await.map_err(|cause| self.step_failed::<EngineError>(cause))?;
        self.reset(SnapshotId { end_offset: first, epoch: Epoch::ZERO }, None).await
    }

    /// Discards the log, which continues after `id`. Appends that wait fail, because they continue the old log.
    /// If the reset fails, they are written as usual.
    pub(super) async fn reset<E>(&mut self, id: SnapshotId, snapshot: Option<&Prepared>) -> Result<(), E>
    where
        E: From<StoreError> + From<Fenced> + From<IoError>,
    {
        assert_eq!(self.shared.config.kind, LogKind::RaftStore, "a WAL never discards its records");
        self.shared.log_state.change_quietly(|log| log.prepare_reset(id)).map_err(|committed| {
            StoreError::ReplacesCommitted { commit_index: committed.position().saturating_sub(1) }
        })?;

        let hold = Hold::new(&self.shared);
        let discarded = self.discard_log(id, snapshot).await;
        self.shared.log_state.change_quietly(LogState::keep_end);
        drop(hold);
        discarded.map_err(|cause| self.step_failed(cause))
    }

    async fn discard_log(&mut self, id: SnapshotId, snapshot: Option<&Prepared>) -> Result<(), IoError> {
        let spare_handles = self.active.spare_handles(&*self.disk).await?;
        if let Some(prepared) = snapshot {
            publish(&*self.disk, &self.shared.part_dir, prepared).await?;
        }

        self.record.resume_point = None;
        self.state_file.announced.withdraw();
        let first_index = first_index(id, snapshot.is_some());
        let change = |_: &LogState, state: &mut State| {
            (state.first_index, state.purged_end) = (first_index, None);
            (state.intent, state.start_epoch) = (Some(id), id.epoch);
            (state.start, state.durable_end, state.committed) = (id.end_offset, id.end_offset, id.end_offset);
            state.snapshot = snapshot.map(Prepared::id).or(state.snapshot);
            state.segments = vec![SegmentLen { base: id.end_offset, bytes: 0 }];
            state.epochs.clear();
        };
        self.update_state_record(change).await?;

        self.take_queued();
        self.fail_pending_appends();

        // In one step, so that a reader who misses the entries finds the snapshot.
        let old = self.cut_log(|log| {
            let segments = log.reset(id, first_index);
            let older = snapshot.and_then(|prepared| self.list_snapshot(log, prepared));
            Removed { segments, snapshots: Vec::from_iter(older) }
        });
        self.continue_at_end(|_| {});
        self.shared.close_removed_files();
        drop(spare_handles);

        self.replace_segments(&old, id.end_offset).await.map_err(|cause| self.shared.fence(cause).cause)
    }

    async fn replace_segments(&mut self, old: &Removed, base: Offset) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        remove_files(disk, part_dir, old).await?;
        // Some file systems free the space only with this sync.
        disk.sync_dir(part_dir).await?;
        self.create_first_segment(base).await
    }
}
