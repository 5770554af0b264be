//! From the records of a snapshot to an image.
//!
//! Nobody sees the state before the end, so it is changed in place.
//!
//! Invariant: a packed batch has the same result as its records one by one, also in its first error. That may be
//! noticed later, so `flush` must come before any record that needs the new topics or settings, and before any other error.
//!
//! The threads are those of the caller, and `kraftlog-sort`, which builds some of the trees at the end.

use crate::draft::Draft;
use crate::error::{Conflict, ReplayError};
use crate::image::{Image, Provenance};
use crate::new_settings::NewSettings;
use crate::new_topics::NewTopic;
use crate::pack::{BatchPacker, PackedBatch, Part};
use crate::topics::Topic;
use crate::unchecked_topics::UncheckedTopics;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::{MetadataRecord, ReplicaTable};
use std::fmt;
use std::num::NonZeroUsize;
use std::sync::Arc;

/// Builds the image of a snapshot. The caller must check that the file is complete and has correct checksums: a part of a snapshot
/// gives an image, too.
///
/// To use several threads, give each of them a [`packer`](SnapshotLoader::packer), and [apply](SnapshotLoader::apply_packed) their
/// results in the order of the file. The image and the errors are those of one thread.
pub struct SnapshotLoader {
    draft: Draft,
    settings: NewSettings,
    /// If there are any, they are all topics of the draft.
    unchecked: UncheckedTopics,
    table: Arc<ReplicaTable>,
    /// Kept between calls of `apply_batch`, because it remembers codes and configs.
    packer: Option<BatchPacker>,
    provenance: Provenance,
    /// The offset of the next record in the snapshot.
    next: i64,
    first_error: Option<ReplayError>,
}

impl SnapshotLoader {
    /// Begins the snapshot with this id.
    pub fn new(end_offset: i64, epoch: i32) -> SnapshotLoader {
        let mut draft = Draft::default();
        SnapshotLoader {
            table: Arc::clone(draft.state.topics.table.get_or_insert_default()),
            draft,
            settings: NewSettings::default(),
            unchecked: UncheckedTopics::default(),
            packer: None,
            provenance: Provenance { end_offset, epoch, ..Provenance::default() },
            next: 0,
            first_error: None,
        }
    }

    /// Sets the time of the last log record that the snapshot contains, for a caller that does not pass the header batch.
    #[must_use]
    pub fn with_timestamp_ms(mut self, timestamp_ms: i64) -> SnapshotLoader {
        self.provenance.timestamp_ms = timestamp_ms;
        self
    }

    /// Applies the next batch. Of control batches, only the time in the snapshot header is used.
    ///
    /// # Errors
    /// [`ReplayError`]. The snapshot has no image then. A repeated topic id or name may be reported only by `finish`.
    pub fn apply_batch(&mut self, batch: &Batch<'_>) -> Result<(), ReplayError> {
        let packed = self.packer.get_or_insert_with(|| BatchPacker::new(&self.table)).pack(batch);
        self.apply_packed(packed)
    }

    /// Applies the next encoded record.
    ///
    /// # Errors
    /// [`ReplayError`]. The snapshot has no image then.
    pub fn apply_record(&mut self, value: &[u8]) -> Result<(), ReplayError> {
        self.apply(self.next, value).map_err(|error| self.fail(error))?;
        self.next = self.next.saturating_add(1);
        Ok(())
    }

    /// A packer, with which another thread can do most of the work of [`apply_batch`](SnapshotLoader::apply_batch).
    pub fn packer(&self) -> BatchPacker {
        BatchPacker::new(&self.table)
    }

    /// As [`apply_batch`](SnapshotLoader::apply_batch), for a batch that was packed.
    ///
    /// # Errors
    /// [`ReplayError`]. The snapshot has no image then.
    ///
    /// # Panics
    /// If the packer belongs to another loader.
    pub fn apply_packed(&mut self, batch: PackedBatch) -> Result<(), ReplayError> {
        let PackedBatch { table, parts, records, timestamp_ms, next_offset, error } = batch;
        assert!(Arc::ptr_eq(&table, &self.table), "the batch was packed for another loader");
        let applied = parts.into_iter().try_for_each(|part| match part {
            Part::Topic { offset, topic, partitions } => self.add_topic(offset, topic, partitions),
            Part::Partitions { offset, part } => self.add_pages(offset, &part),
            Part::Settings(settings) => {
                self.settings.append(*settings);
                Ok(())
            }
            Part::Record { offset, value } => self.apply(offset, &records[value]),
        });
        self.provenance.timestamp_ms = timestamp_ms.unwrap_or(self.provenance.timestamp_ms);
        let error = applied.err().or(error);
        self.next = error.as_ref().map_or(next_offset, |error| error.offset);
        error.map_or(Ok(()), |error| Err(self.fail(error)))
    }

    /// Returns the image.
    ///
    /// # Errors
    /// The first [`ReplayError`] of the snapshot, also if an earlier call has returned it.
    pub fn finish(self) -> Result<Image, ReplayError> {
        self.finish_with_threads(NonZeroUsize::MIN)
    }

    /// As [`finish`](SnapshotLoader::finish), on up to this many threads including this one.
    ///
    /// # Errors
    /// As `finish`.
    pub fn finish_with_threads(mut self, threads: NonZeroUsize) -> Result<Image, ReplayError> {
        if let Some(error) = self.first_error {
            return Err(error);
        }
        self.flush(threads)?;
        Ok(Image {
            state: self.draft.freeze(),
            provenance: self.provenance,
            incomplete: self.draft.incomplete,
        })
    }

    fn add_topic(&mut self, offset: i64, topic: NewTopic, partitions: usize) -> Result<(), ReplayError> {
        let topic_count = self.draft.state.topics.len() + self.draft.new_topics().len();

        // In an incomplete image, a topic that conflicts is left out, so each one needs its answer at once.
        if topic_count == self.unchecked.len() && self.draft.incomplete.is_none() {
            self.unchecked.push(offset, &topic);
            self.draft.push_topic(topic, partitions);
            return Ok(());
        }
        if self.unchecked.len() > 0 {
            self.flush(NonZeroUsize::MIN)?;
        }
        self.draft.add_topic(offset, topic, partitions)
    }

    fn add_pages(&mut self, offset: i64, part: &Topic) -> Result<(), ReplayError> {
        if self.unchecked.len() > 0 && self.draft.new_topics().last(part.id()).is_none() {
            self.flush(NonZeroUsize::MIN)?;
        }
        self.draft.add_pages(offset, part)
    }

    #[inline(always)]
    fn apply(&mut self, offset: i64, value: &[u8]) -> Result<(), ReplayError> {
        if (self.unchecked.len() > 0 || !self.settings.is_empty()) && !is_independent(value) {
            self.flush(NonZeroUsize::MIN)?;
        }
        match self.draft.apply(offset, value, false)? {
            Some(_) => Err(ReplayError::new(offset, Conflict::TransactionInSnapshot)),
            None => Ok(()),
        }
    }

    /// Puts the new topics and settings into their trees.
    fn flush(&mut self, threads: NonZeroUsize) -> Result<(), ReplayError> {
        let topics = self.draft.take_new_topics();
        std::mem::take(&mut self.unchecked).check(&topics, threads)?;
        std::mem::take(&mut self.settings).move_to(&mut self.draft.state, topics, threads);
        Ok(())
    }

    fn fail(&mut self, error: ReplayError) -> ReplayError {
        let error = self.flush(NonZeroUsize::MIN).err().unwrap_or(error);
        self.first_error.get_or_insert(error).clone()
    }
}

impl fmt::Debug for SnapshotLoader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotLoader")
            .field("draft", &self.draft)
            .field("provenance", &self.provenance)
            .field("next", &self.next)
            .field("first_error", &self.first_error)
            .finish()
    }
}

/// True for the records of a usual snapshot that are not packed. They need neither topics nor settings.
fn is_independent(value: &[u8]) -> bool {
    use MetadataRecord as R;
    MetadataRecord::decode(value).is_ok_and(|framed| {
        matches!(
            framed.record,
            R::FeatureLevel(_)
                | R::ZkMigrationState(_)
                | R::ClusterId(_)
                | R::RegisterBroker(_)
                | R::RegisterController(_)
                | R::ProducerIds(_)
        )
    })
}
