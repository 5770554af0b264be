//! Moves the log start to an offset that the program chooses.
//!
//! As in Kafka, a log starts only at the end of a snapshot. If the records are the program's own, and it keeps no state in snapshots here, an empty
//! snapshot takes their place. It is published first, and then what is before it is removed. A crash between these two steps leaves the old
//! records in the log. Ahead of the log, the empty snapshot is stored like one from a leader (`lane/log_lane/replace.rs`).
//!
//! Each call runs on a lane of its own, and they take turns. A step that finds the disk full is repeated with the space of the spare file (`lane/log_lane/spare.rs`).

use crate::files::snapshot::encode::{Head, SnapshotEncoder};
use crate::lane::shared::ops::{Lend, LogOp};
use crate::log::handle::MetadataLog;
use crate::log::loan::Loan;
use crate::sync::oneshot::oneshot;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Isolation;
use crate::values::snapshot::error::SnapshotError;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_io::IoErrorKind;

/// What a call asks for.
#[derive(Clone, Copy)]
enum Removal {
    Before(Offset),
    /// All that this snapshot of the program has.
    UpTo(SnapshotId),
}

impl MetadataLog {
    /// Removes committed records before `offset`, and returns the new log start. On return, the removal is durable. Exception: if the disk could not
    /// store the new start, a restart can bring back records whose segment still exists.
    ///
    /// The records of one batch stay or go together. So the log may start below `offset`.
    /// A file is removed when all its records are. The last segment stays, unless it is larger than the free space.
    ///
    /// With Kafka's records, or if you keep a state in [snapshots](Self::create_snapshot), this frees only up to the newest one at or before `offset`,
    /// also while you write your first one. Otherwise an empty snapshot takes the place of [your own records](crate::LogConfig::for_own_records):
    /// **begin your first snapshot before your first call**.
    ///
    /// With your own records, it works on a full disk, too: the log keeps 1 MiB for that, and for a snapshot of yours.
    ///
    /// # Errors
    /// Those of [`read`](Self::read), [`create_snapshot`](Self::create_snapshot), and [`delete_before`](Self::delete_before).
    ///
    /// # Cancel safety
    /// The removal continues.
    #[doc(alias("compact"))]
    pub async fn free_before(&self, offset: Offset) -> Result<Offset, EngineError> {
        let offset = offset.min(self.ends().committed());
        self.remove_on_lane(Removal::Before(offset)).await
    }

    /// Moves the start of a log of [your own records](crate::LogConfig::for_own_records) to the end of the snapshot `id`, which you keep elsewhere. Make that
    /// snapshot durable first. Everything before its end then counts as committed. Returns the new log start.
    ///
    /// As Raft demands, the later entries stay if the log has the last entry of the snapshot, with the same epoch. This is then
    /// [`free_before`](Self::free_before). Otherwise the log begins again, empty and durably, at `id.end_offset`. At or below the log start, nothing changes.
    ///
    /// A crash leaves the new log or the old one. The old one may lack entries that contradict the snapshot, and so can never be committed.
    ///
    /// # Errors
    /// [`LogError::NotOwnRecords`]. [`SnapshotError::Committed`] if the snapshot contradicts committed entries.
    /// [`SnapshotError::WouldLoseState`] if a log with a snapshot of your state would begin again; use [`store_snapshot`](Self::store_snapshot) then.
    /// Those of `store_snapshot` and `free_before`.
    ///
    /// # Cancel safety
    /// The call continues, and the next one waits for it. Append only after one has returned.
    #[doc(alias("purge", "reset", "apply_snapshot"))]
    pub async fn start_at(&self, id: SnapshotId) -> Result<Offset, EngineError> {
        if !self.shared().config.has_own_records {
            return Err(LogError::NotOwnRecords.into());
        }
        self.remove_on_lane(Removal::UpTo(id)).await
    }

    /// A removal has many steps, and later ones wait for it. So it must not depend on a task of the caller, which can be dropped or blocked.
    async fn remove_on_lane(&self, removal: Removal) -> Result<Offset, EngineError> {
        self.shared().check_open().map_err(LogError::from)?;
        let (log, (answer, removed)) = (self.for_lane(), oneshot());
        let lane = async move |_, _| answer.send(log.remove_in_turn(removal).await);
        self.shared().spawn_lane("kraftlog-free", lane).map_err(LogError::NotCleaned)?;
        self.shared().answer(removed).await.map_err(LogError::from)?
    }

    async fn remove_in_turn(&self, removal: Removal) -> Result<Offset, EngineError> {
        let _turn = self.shared().snapshots.freeing.lock().await;

        let mut freed = self.remove(removal).await;
        if freed.as_ref().is_err_and(lacks_space_for_snapshot) {
            let _loan = Loan::begin(self, Lend::Always).await;
            freed = self.remove(removal).await;
        }

        self.refill_spare().await;
        freed
    }

    async fn remove(&self, removal: Removal) -> Result<Offset, EngineError> {
        let id = match removal {
            Removal::Before(offset) => return self.free_up_to(offset).await,
            Removal::UpTo(id) if id.end_offset <= self.start_offset() => return Ok(self.start_offset()),
            Removal::UpTo(id) => id,
        };

        // The last entry of the snapshot may still be queued.
        self.flush().await?;
        if self.epoch_at(id.end_offset - 1) != Some(id.epoch) {
            return self.begin_again(id).await;
        }
        self.update_high_watermark(id.end_offset);
        self.free_up_to(id.end_offset).await
    }

    /// Replaces the log, which does not have the last entry of the snapshot.
    async fn begin_again(&self, id: SnapshotId) -> Result<Offset, EngineError> {
        if let Some(state) = self.shared().own_snapshot() {
            return Err(SnapshotError::WouldLoseState { id, state }.into());
        }
        let committed = self.committed_end();
        if id.end_offset <= committed || self.epoch_at(committed - 1) > Some(id.epoch) {
            return Err(SnapshotError::Committed { id, committed }.into());
        }

        let (now, mut file) = (self.now_ms(), Vec::new());
        let head = Head { last_contained_log_timestamp: now, kraft_version: 0, voters: None };
        let footer = SnapshotEncoder::new(id.epoch, &head, now, &mut file).finish(now);
        file.extend(footer);

        let mut receiver = self.store_snapshot(id, None).await?;
        receiver.write_at(None, 0, file.into()).await?;
        receiver.finish().await?;
        Ok(self.start_offset())
    }

    /// Takes free space before another program does. If the log is closed or fenced, its next call says so.
    pub(crate) async fn refill_spare(&self) {
        let _ = self.shared().log_queue.push(LogOp::RefillSpare);
        let _ = self.flush().await;
    }

    async fn free_up_to(&self, offset: Offset) -> Result<Offset, EngineError> {
        loop {
            let start = self.start_offset();
            match self.replace_by_snapshot(offset).await {
                // A cleaning may have removed what this one was using. If the error has another cause, the next attempt returns it.
                Err(_) if self.start_offset() > start => {}
                freed => return freed,
            }
        }
    }

    async fn replace_by_snapshot(&self, offset: Offset) -> Result<Offset, EngineError> {
        let may_be_empty = self.shared().config.has_own_records && self.shared().own_snapshot().is_none();
        if may_be_empty && let Some(end) = self.last_batch_end(offset).await? {
            let written = async { self.create_snapshot(end).await?.freeze().await };
            match written.await {
                Ok(_)
                | Err(
                    SnapshotError::AlreadyKnown { .. }
                    | SnapshotError::Outdated { .. }
                    | SnapshotError::WouldLoseState { .. },
                ) => {}
                Err(error) => return Err(error.into()),
            }
        }

        // Also if the log starts there already: an earlier call may have left files.
        let can_be_start =
            |id: SnapshotId| id.end_offset <= offset && self.shared().state_before(id).is_none();
        match self.snapshots().into_iter().rfind(|(id, _)| can_be_start(*id)) {
            Some((id, _)) => Ok(self.delete_before(id).await?),
            None => Ok(self.start_offset()),
        }
    }

    /// The end of the last batch that is completely below `offset`. `None` if the log has no such batch.
    async fn last_batch_end(&self, offset: Offset) -> Result<Option<Offset>, EngineError> {
        if offset <= self.start_offset() {
            return Ok(None);
        }

        let last = self.read(offset - 1, Isolation::Uncommitted, 1).await?;
        let header = BatchHeader::parse(&last.bytes)?;
        let end = if header.next_offset() == offset.0 { offset } else { Offset(header.base_offset) };
        Ok((end > self.start_offset()).then_some(end))
    }
}

fn lacks_space_for_snapshot(error: &EngineError) -> bool {
    matches!(error.downcast_ref(), Some(SnapshotError::Io(cause)) if cause.kind() == IoErrorKind::NoSpace)
}
