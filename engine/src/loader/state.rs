//! Applies the steps of a replay to an image. No I/O.

use super::error::LoadError;
use crate::bootstrap::{HistoryError, ReplayedState};
use crate::log::replay::Replayed;
use crate::log_state::marks::Mark;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_image::{Image, PackedBatch, Replayer, SnapshotLoader};
use std::num::NonZeroUsize;

#[derive(Default)]
pub(super) struct State {
    replayer: Replayer,
    /// The last image that has ended at the end of a batch.
    at_batch_end: Image,
    /// Set between the begin and the end of a snapshot, with the number of threads for the end.
    loading: Option<(SnapshotLoader, NonZeroUsize)>,
    pub(super) replayed: ReplayedState,
    /// The first rule of `replayed` that was broken.
    broken_rule: Option<HistoryError>,
    /// The snapshot on which the image is built.
    pub(super) snapshot: Option<SnapshotId>,
    /// True from a load on several threads until the loader has trimmed their heaps.
    pub(super) needs_trim: bool,
}

impl State {
    /// The state at the begin of a snapshot.
    pub(super) fn loading(id: SnapshotId, loader: SnapshotLoader, threads: NonZeroUsize) -> State {
        let needs_trim = threads > NonZeroUsize::MIN;
        State { loading: Some((loader, threads)), snapshot: Some(id), needs_trim, ..State::default() }
    }

    /// Applies the next batch of the snapshot.
    pub(super) fn apply_packed(&mut self, batch: PackedBatch) -> Result<(), LoadError> {
        let Some((loader, _)) = &mut self.loading else { unreachable!("a snapshot has begun") };
        for (offset, value) in batch.other_records().filter(|(_, value)| Mark::of_value(value).is_some()) {
            if let Ok(framed) = MetadataRecord::decode(value)
                && let Err(error) = self.replayed.apply_record(Offset(offset), &framed.record)
            {
                self.broken_rule.get_or_insert(error);
            }
        }
        loader.apply_packed(batch).map_err(|cause| LoadError::Conflict { snapshot: self.snapshot, cause })
    }

    /// May lack the batches since [`make_image`](State::make_image).
    pub(super) fn image(&self) -> &Image {
        self.replayer.image()
    }

    /// Makes the image of all steps so far.
    pub(super) fn make_image(&mut self) -> Result<(), LoadError> {
        self.replayer.publish_staged().map_err(|cause| LoadError::Conflict { snapshot: None, cause })?;
        self.keep_if_at_batch_end();
        Ok(())
    }

    /// An older image that can become a snapshot, if the newest one ends inside a batch. It does while a
    /// transaction is open that has begun there.
    pub(super) fn earlier_image(&self) -> Option<Image> {
        (!self.image().provenance().is_batch_end).then(|| self.at_batch_end.clone())
    }

    fn keep_if_at_batch_end(&mut self) {
        if self.image().provenance().is_batch_end {
            self.at_batch_end = self.image().clone();
        }
    }

    /// Notes that no metadata record below this offset follows. `epoch` is that of the record before it.
    pub(super) fn advance(&mut self, end_offset: Offset, epoch: Epoch) -> Result<(), LoadError> {
        self.apply(&Replayed::CaughtUp(SnapshotId { end_offset, epoch }))
    }

    pub(super) fn apply(&mut self, step: &Replayed) -> Result<(), LoadError> {
        let was_open = self.replayer.open_transaction().is_some();
        self.apply_to_image(step)?;
        let is_marked = |value: &[u8]| Mark::of_value(value).is_some();
        // The image has decoded the other records.
        if let Err(error) = self.replayed.apply_selected(step, is_marked) {
            self.broken_rule.get_or_insert(error);
        }
        // The next transaction may follow at once. Then only this image can become a snapshot.
        let has_ended = was_open && self.replayer.open_transaction().is_none();
        if has_ended || self.broken_rule.is_some() {
            self.make_image()?;
        }
        // A newer Kafka may have other rules.
        let knows_rules = self.image().incomplete().is_none();
        self.broken_rule.take_if(|_| knows_rules).map_or(Ok(()), |error| Err(error.into()))
    }

    fn apply_to_image(&mut self, step: &Replayed) -> Result<(), LoadError> {
        let snapshot = self.loading.as_ref().and(self.snapshot);
        let conflict = |cause| LoadError::Conflict { snapshot, cause };
        match step {
            Replayed::Bootstrap(_) => {}
            Replayed::Restart { .. } => *self = State::default(),
            Replayed::Snapshot { id, .. } => unreachable!("snapshot {id} is loaded, not replayed"),
            Replayed::Batch(batch) => {
                assert_eq!(batch.snapshot(), None, "the batch belongs to the log");
                let offset = Offset(batch.header().base_offset);
                let batch = batch.plain().map_err(|cause| LogError::BadBatch { offset, cause })?;
                self.replayer.stage_batch(&batch).map_err(conflict)?;
            }
            Replayed::SnapshotEnd { id } => {
                let Some((loader, threads)) = self.loading.take() else {
                    unreachable!("snapshot {id} has not begun")
                };
                self.replayer = Replayer::new(loader.finish_with_threads(threads).map_err(conflict)?);
                self.keep_if_at_batch_end();
            }
            Replayed::CaughtUp(id) => self.replayer.advance(id.end_offset.0, id.epoch.0),
        }
        Ok(())
    }
}
