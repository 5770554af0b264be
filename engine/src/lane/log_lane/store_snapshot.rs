//! Replaces the one snapshot of a store.
//!
//! The state record is the commit point. Order: the name of the new snapshot; the record; the log in memory. The
//! previous snapshot is then deleted like a purged segment.

use crate::files::snapshot::publish::{Prepared, publish};
use crate::lane::shared::state::LogLane;
use crate::log_state::log::LogState;
use crate::log_state::removal::Removed;
use crate::log_state::state::State;
use crate::values::ids::SnapshotId;
use crate::values::kind::LogKind;
use crate::values::outcome::store_error::StoreError;
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use kraftlog_io::IoError;

impl LogLane {
    /// Makes a verified snapshot the only one. Returns false, and leaves its file alone, if there is a newer one.
    pub(crate) async fn replace_snapshot(&mut self, prepared: &Prepared) -> Result<bool, SnapshotError> {
        self.fence_if_segment_changed().await.map_err(|cause| self.step_failed::<SnapshotError>(cause))?;

        let id = prepared.id();
        let start = self.shared.log_state.view().start;
        // An older snapshot can replace one whose file is lost, if the log has the records between them.
        let is_usable = id.end_offset >= start;
        let newest = self
            .shared
            .log_state
            .with(|log| if is_usable { log.snapshots().latest() } else { log.current_snapshot });
        if newest.is_some_and(|newest| newest.end_offset > id.end_offset) {
            return Ok(false);
        }
        if !is_usable && self.shared.config.kind == LogKind::Wal {
            return Err(
                StoreError::Purged { position: id.end_offset.position(), start: start.position() }.into()
            );
        }

        if id.end_offset > start && !self.has_entry(id) {
            self.reset::<SnapshotError>(id, Some(prepared)).await?;
        } else {
            self.add_snapshot(prepared).await.map_err(|cause| self.step_failed::<SnapshotError>(cause))?;
        }
        tracing::info!(target: target!(), %id, bytes = prepared.summary().bytes, "snapshot published");
        Ok(true)
    }

    /// For a snapshot of records that the log has, or had.
    async fn add_snapshot(&mut self, prepared: &Prepared) -> Result<(), IoError> {
        let id = prepared.id();
        publish(&*self.disk, &self.shared.part_dir, prepared).await?;

        // If the record names this id already, the rename has replaced that snapshot.
        if self.shared.log_state.with(|log| log.current_snapshot) != Some(id) {
            let change = |_: &LogState, state: &mut State| {
                (state.snapshot, state.committed) = (Some(id), state.committed.max(id.end_offset));
            };
            self.update_state_record(change).await?;
        }

        let older = self.shared.log_state.change(|log| self.list_snapshot(log, prepared));
        self.delete(Removed { segments: Vec::new(), snapshots: Vec::from_iter(older) }).await;
        Ok(())
    }

    /// Returns the snapshot whose file must be deleted.
    pub(super) fn list_snapshot(&self, log: &mut LogState, prepared: &Prepared) -> Option<SnapshotId> {
        self.shared.snapshots.keep_only(prepared.id());
        log.set_current_snapshot(prepared.id(), prepared.summary().bytes)
    }
}
