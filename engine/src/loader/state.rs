//! Applies the steps of a replay to an image. No I/O.

use super::error::LoadError;
use crate::bootstrap::{HistoryError, ReplayedState};
use crate::contents::marks::Mark;
use crate::log::replay::{ReplayError, Replayed};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use kraftlog_image::{Image, Replayer, SnapshotLoader};
use std::cell::Cell;

#[derive(Default)]
pub(super) struct State {
    replayer: Replayer,
    /// Set between the begin and the end of a snapshot.
    loading: Option<SnapshotLoader>,
    pub(super) replayed: ReplayedState,
    /// The first rule of `replayed` that was broken.
    broken_rule: Option<HistoryError>,
    /// The snapshot on which the image is built.
    pub(super) snapshot: Option<SnapshotId>,
}

impl State {
    pub(super) fn image(&self) -> &Image {
        self.replayer.image()
    }

    /// Notes that no metadata record below this offset follows. `epoch` is that of the record before it.
    pub(super) fn advance(&mut self, end_offset: Offset, epoch: Epoch) -> Result<(), LoadError> {
        self.apply(&Replayed::CaughtUp(SnapshotId { end_offset, epoch })).map(drop)
    }

    /// Returns true if the step has a Begin marker.
    pub(super) fn apply(&mut self, step: &Replayed) -> Result<bool, LoadError> {
        self.apply_to_image(step)?;
        let has_begin = Cell::new(false);
        let is_marked = |value: &[u8]| {
            Mark::of_value(value)
                .inspect(|mark| has_begin.set(has_begin.get() || *mark == Mark::Begin))
                .is_some()
        };
        // The image has decoded the other records.
        if let Err(error) = self.replayed.apply_selected(step, is_marked) {
            self.broken_rule.get_or_insert(error);
        }
        // A newer Kafka may have other rules. Whether it has written a snapshot is known at the end of that.
        let knows_rules = self.loading.is_none() && self.image().incomplete().is_none();
        self.broken_rule.take_if(|_| knows_rules).map_or(Ok(has_begin.get()), |error| Err(error.into()))
    }

    fn apply_to_image(&mut self, step: &Replayed) -> Result<(), LoadError> {
        let snapshot = self.loading.as_ref().and(self.snapshot);
        let conflict = |cause| LoadError::Conflict { snapshot, cause };
        match step {
            Replayed::Bootstrap(_) => {}
            Replayed::Restart { .. } => *self = State::default(),
            Replayed::Snapshot { id, head } => {
                let loading = SnapshotLoader::new(id.end_offset.0, id.epoch.0)
                    .with_timestamp_ms(head.last_contained_log_timestamp);
                *self = State { loading: Some(loading), snapshot: Some(*id), ..State::default() };
            }
            Replayed::Batch(batch) => {
                assert_eq!(batch.snapshot(), snapshot, "the batch belongs to what is being read");
                let offset = Offset(batch.header().base_offset);
                let batch = batch.plain().map_err(|cause| ReplayError::BadBatch { offset, cause })?;
                match &mut self.loading {
                    Some(loading) => loading.apply_batch(&batch).map_err(conflict)?,
                    None => self.replayer.apply_batch(&batch).map_err(conflict)?,
                }
            }
            Replayed::SnapshotEnd { id } => {
                let Some(loading) = self.loading.take() else { unreachable!("snapshot {id} has not begun") };
                self.replayer = Replayer::new(loading.finish().map_err(conflict)?);
            }
            Replayed::CaughtUp(id) => self.replayer.advance(id.end_offset.0, id.epoch.0),
        }
        Ok(())
    }
}
