//! From the records of a snapshot to an image.
//!
//! Nobody sees the state before the end, so it is changed in place. Whether the file is complete and has correct checksums is the
//! concern of its reader.

use crate::draft::Draft;
use crate::error::{Conflict, ReplayError};
use crate::image::{Image, Provenance};
use kraftlog_codecs::batch::{Batch, Record};
use kraftlog_codecs::control::ControlRecord;

/// Builds the image of a snapshot.
#[derive(Debug)]
pub struct SnapshotLoader {
    draft: Draft,
    provenance: Provenance,
    /// The offset of the next record in the snapshot.
    next: i64,
    first_error: Option<ReplayError>,
}

impl SnapshotLoader {
    /// Begins the snapshot with this id.
    pub fn new(end_offset: i64, epoch: i32) -> SnapshotLoader {
        let provenance = Provenance { end_offset, epoch, ..Provenance::default() };
        SnapshotLoader { draft: Draft::default(), provenance, next: 0, first_error: None }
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
    /// [`ReplayError`]. The snapshot has no image then.
    pub fn apply_batch(&mut self, batch: &Batch<'_>) -> Result<(), ReplayError> {
        self.apply_records(batch).map_err(|error| self.fail(error))
    }

    /// Applies the next encoded record.
    ///
    /// # Errors
    /// [`ReplayError`]. The snapshot has no image then.
    pub fn apply_record(&mut self, value: &[u8]) -> Result<(), ReplayError> {
        self.apply(value).map_err(|error| self.fail(error))
    }

    /// Returns the image.
    ///
    /// # Errors
    /// The first error of an earlier call.
    pub fn finish(mut self) -> Result<Image, ReplayError> {
        let image = Image {
            state: self.draft.freeze(),
            provenance: self.provenance,
            incomplete: self.draft.incomplete,
        };
        self.first_error.map_or(Ok(image), Err)
    }

    fn apply_records(&mut self, batch: &Batch<'_>) -> Result<(), ReplayError> {
        self.next = batch.header().base_offset;
        let is_control = batch.header().is_control();
        for record in batch.records().map_err(|cause| ReplayError::new(self.next, cause))? {
            let record = record.map_err(|cause| ReplayError::new(self.next, cause))?;
            if is_control {
                self.apply_control(&record);
            } else {
                self.apply(record.payload())?;
            }
        }
        Ok(())
    }

    #[inline(always)]
    fn apply(&mut self, value: &[u8]) -> Result<(), ReplayError> {
        if self.draft.apply(self.next, value)?.is_some() {
            return Err(ReplayError::new(self.next, Conflict::TransactionInSnapshot));
        }
        self.next = self.next.saturating_add(1);
        Ok(())
    }

    fn apply_control(&mut self, record: &Record<'_>) {
        let control = ControlRecord::decode(record.key.unwrap_or_default(), record.payload());
        if let Ok(ControlRecord::SnapshotHeader(header)) = control {
            self.provenance.timestamp_ms = header.last_contained_log_timestamp;
        }
        self.next = self.next.saturating_add(1);
    }

    fn fail(&mut self, error: ReplayError) -> ReplayError {
        self.first_error.get_or_insert(error).clone()
    }
}
