//! What the log requires of a new snapshot: an end outside of transactions, and the essential records of its state.
//!
//! The marks of the log say nothing about a snapshot that was received or found at open. That one is read, until this log has
//! written a newer one.

use crate::contents::marks::{Essentials, Mark};
use crate::log::handle::MetadataLog;
use crate::values::decompress::with_decompressed;
use crate::values::ids::SnapshotId;
use crate::values::snapshot::fault::SnapshotError;
use crate::values::snapshot::write_error::SnapshotWriteError;
use kraftlog_codecs::batch::Batch;

impl MetadataLog {
    /// Refuses an id inside a transaction. Its offset is committed.
    pub(crate) fn check_outside_transaction(&self, id: SnapshotId) -> Result<(), SnapshotWriteError> {
        self.shared().contents.with(|contents| {
            let end_offset = contents.outside_transaction(id.end_offset);
            if end_offset == id.end_offset {
                return Ok(());
            }
            let epoch = contents.epoch_before(end_offset).filter(|_| end_offset > contents.replay_start());
            let last_possible = epoch.map(|epoch| SnapshotId { end_offset, epoch });
            Err(SnapshotWriteError::InsideTransaction { id, last_possible })
        })
    }

    /// What the state at `id` has, from the log and from the newest snapshot that can be read.
    pub(crate) async fn essentials_at(&self, id: SnapshotId) -> Result<Essentials, SnapshotWriteError> {
        let shared = self.shared();
        let mut found = shared.contents.with(|contents| contents.marks().essentials_at(id.end_offset));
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
                Err(SnapshotError::Io(cause)) => return Err(SnapshotWriteError::Io(cause)),
                Err(SnapshotError::Closed) => return Err(SnapshotWriteError::Closed),
                // A damaged or lost snapshot must not prevent the one that replaces it.
                Err(_) => unusable.push(earlier),
            }
        }
        Ok(found)
    }

    async fn read_essentials(&self, id: SnapshotId, found: &mut Essentials) -> Result<(), SnapshotError> {
        let mut reader = self.open_snapshot(id).await?;
        while let Some(batch) = reader.next_batch().await? {
            if let Ok(batch) = Batch::parse(batch.bytes()) {
                *found =
                    with_decompressed(&batch, |batch| Mark::of_batch(batch).fold(*found, Essentials::with));
            }
        }
        Ok(())
    }
}
