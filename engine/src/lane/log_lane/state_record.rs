//! Writes the [state record](crate::log_state::state_record) of a store.
//!
//! Each record is complete: it has the current hard state, log start, commit index, and announcement. So one
//! fsync makes all of them durable together, and `kraftlog.state` can follow at its usual time.

use crate::lane::shared::state::LogLane;
use crate::log_state::log::LogState;
use crate::log_state::removal::Removed;
use crate::log_state::state::State;
use crate::log_state::state_record::StateRecord;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Offset, SnapshotId};
use bytes::Bytes;
use kraftlog_io::IoError;

impl LogLane {
    /// The hard state is durable on return, and so is the commit index.
    pub(crate) async fn save_hard_state(&mut self, hard_state: Bytes) -> Result<(), EngineError> {
        self.fence_if_segment_changed().await.map_err(|cause| self.step_failed::<EngineError>(cause))?;

        let record = StateRecord { hard_state: Some(hard_state.clone()), ..self.next_record(|_, _| {}) };
        self.write_record(record).await.map_err(|cause| self.step_failed::<EngineError>(cause))?;

        *self.shared.hard_state.lock() = Some(hard_state);
        Ok(())
    }

    /// Makes the state of the log durable, as `change` leaves it.
    pub(crate) async fn update_state_record(
        &mut self,
        change: impl FnOnce(&LogState, &mut State),
    ) -> Result<(), IoError> {
        let record = self.next_record(change);
        let current = self.shared.log_state.with(|log| log.current_snapshot);
        let new_snapshot = record.state.snapshot.filter(|id| Some(*id) != current);

        let written = self.write_record(record).await;
        written.inspect_err(|_| self.record.abandoned_snapshots.extend(new_snapshot))
    }

    fn next_record(&self, change: impl FnOnce(&LogState, &mut State)) -> StateRecord {
        let resume_point = self.record.resume_point;
        let lists_from = resume_point.map_or(Offset::ZERO, |point| point.continues.end);
        let mut state = self.state_from(lists_from, change);

        state.record_number += 1;
        state.continues = resume_point.map(|point| point.continues);
        state.last = resume_point.and_then(|point| point.last);
        // Open only needs to know that the active segment exists.
        state.segments.drain(..state.segments.len().saturating_sub(1));

        StateRecord { state, hard_state: self.shared.hard_state.lock().clone() }
    }

    async fn write_record(&mut self, record: StateRecord) -> Result<(), IoError> {
        let begun = self.shared.rt.monotonic();
        self.shared.metrics.writes.begin(begun);
        self.fence_if_other_dir().await?;

        // Only a file system that never overwrites a block needs space for this, or a record that has grown.
        let record = &record;
        let write = async |lane: &mut LogLane| {
            let written = lane.record.file.write(&*lane.disk, &lane.shared.part_dir, record.clone()).await;
            written.inspect_err(|cause| lane.fence_if_unknown(cause))
        };
        let written = self.with_space(write).await;

        self.record.is_uncertain = written.is_err();
        let now = self.shared.rt.monotonic();
        self.state_file.changed(now);
        if written.is_ok() {
            self.record.number = record.state.record_number;
            self.shared.metrics.writes.durable(begun, now);
            self.delete_abandoned_snapshots(record.state.snapshot).await;
        } else {
            // The record may still reach the disk. No append may follow before another one has overwritten it.
            self.state_file.announced.withdraw();
        }
        written
    }

    /// Not in the background, because the caller may publish a snapshot with the same name again.
    async fn delete_abandoned_snapshots(&mut self, recorded: Option<SnapshotId>) {
        let mut snapshots = std::mem::take(&mut self.record.abandoned_snapshots);
        snapshots.retain(|id| Some(*id) != recorded);
        if !snapshots.is_empty() {
            self.delete_now(&Removed { segments: Vec::new(), snapshots }).await;
        }
    }
}
