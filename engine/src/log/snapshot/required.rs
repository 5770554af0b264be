//! What the log requires of a new snapshot: an end outside of transactions, and the essential records of its state.
//!
//! The marks of the log say nothing about a snapshot that was received or found at open. That one is read, until this log has
//! written a newer one.

use crate::log::handle::MetadataLog;
use crate::log_state::marks::{Essentials, Mark};
use crate::values::error::ErrorKind;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Isolation;
use crate::values::snapshot::error::SnapshotError;
use kraftlog_codecs::batch::BatchHeader;

impl MetadataLog {
    /// Refuses an id inside or directly before a transaction. Its offset is committed.
    pub(crate) async fn check_outside_transaction(&self, id: SnapshotId) -> Result<(), SnapshotError> {
        if self.may_end_snapshot(id.end_offset).await {
            return Ok(());
        }
        Err(SnapshotError::InsideTransaction { id, last_possible: self.last_possible(id.end_offset).await })
    }

    /// It reads the next batch only if the marks cannot decide.
    async fn may_end_snapshot(&self, end: Offset) -> bool {
        let (is_sure, is_outside) = self
            .shared()
            .log_state
            .with(|state| (state.may_end_snapshot(end), state.outside_transaction(end) == end));
        is_sure || (is_outside && matches!(self.is_begin_at(end).await, Ok(false)))
    }

    /// True if the batch at this offset has a Begin marker as its first record.
    pub(crate) async fn is_begin_at(&self, base: Offset) -> Result<bool, LogError> {
        let next = self.read(base, Isolation::Uncommitted, 1).await?;
        let first = next.records().next();
        Ok(matches!(first, Some(Ok(record)) if Mark::of_value(record.payload()) == Some(Mark::Begin)))
    }

    /// The highest id of a new snapshot up to this offset.
    async fn last_possible(&self, end: Offset) -> Option<SnapshotId> {
        let state = &self.shared().log_state;
        let outside = |end| state.with(|state| state.outside_transaction(end));

        let mut end_offset = outside(end);
        while !self.may_end_snapshot(end_offset).await {
            let before = self.read(end_offset - 1, Isolation::Uncommitted, 1).await.ok()?;
            end_offset = outside(Offset(BatchHeader::parse(&before.bytes).ok()?.base_offset));
        }
        let epoch = state
            .with(|state| state.epoch_before(end_offset).filter(|_| end_offset > state.replay_start()))?;
        Some(SnapshotId { end_offset, epoch })
    }

    /// What the state at `id` has, from the log and from the newest snapshot that can be read.
    pub(crate) async fn essentials_at(&self, id: SnapshotId) -> Result<Essentials, SnapshotError> {
        let shared = self.shared();
        let mut found = shared.log_state.with(|state| state.marks().essentials_at(id.end_offset));
        let remembered = *shared.snapshots.essentials().lock();
        if let Some((_, essentials)) = remembered {
            found = essentials.marks().fold(found, Essentials::with);
        }
        // The zero checkpoint is not state.
        let known_up_to = remembered.map_or(SnapshotId::ZERO, |(id, _)| id).end_offset;
        let mut unusable = Vec::new();
        // Listed each time, because a newer snapshot may have replaced the last one.
        while let Some((earlier, _)) = self.snapshots().into_iter().rfind(|(id, _)| !unusable.contains(id))
            && earlier.end_offset > known_up_to
        {
            match self.read_essentials(earlier, &mut found).await {
                Ok(()) => break,
                Err(SnapshotError::ClosedDuringRead) => return Err(SnapshotError::Closed),
                Err(error) if matches!(error.kind(), ErrorKind::Retry | ErrorKind::Fenced) => {
                    return Err(error);
                }
                // A damaged or lost snapshot must not prevent the one that replaces it.
                Err(_) => unusable.push(earlier),
            }
        }
        Ok(found)
    }

    async fn read_essentials(&self, id: SnapshotId, found: &mut Essentials) -> Result<(), SnapshotError> {
        let mut reader = self.open_snapshot(id).await?;
        while let Some(batch) = reader.next_batch().await? {
            *found =
                batch.view().with_decompressed(|batch| Mark::of_batch(batch).fold(*found, Essentials::with));
        }
        Ok(())
    }
}
