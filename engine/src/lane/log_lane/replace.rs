//! Replaces the log by a snapshot from the leader, which has already removed the records that this node needs next.
//!
//! The caller has verified the snapshot. Order:
//! 1. the content of the snapshot, also of one that another program has copied there;
//! 2. `kraftlog.state`, with the intent to replace the log by this snapshot, and with everything that it says about the old
//!    log;
//! 3. the name of the snapshot;
//! 4. the log in memory, in one step, so that no reader looks for records that are being removed;
//! 5. the old segments, the oldest first, and then the new, empty one;
//! 6. `leader-epoch-checkpoint`; `kraftlog.state` without the intent; then the older snapshots are removed.
//!
//! The old segments go oldest first, so that what is left of the old log still ends with its last epoch. Open compares that with the
//! epoch of the snapshot. No append comes before `kraftlog.state` has lost the intent, so open never removes a new record because of it.
//!
//! A crash before the name is durable leaves the old log. After it, open finds the snapshot and the intent, and completes the
//! replacement. A failure up to the rename changes nothing, and a later one fences the log, except for a small file that is not
//! written.
//!
//! From the call until the answer, no append is accepted, and appends that wait fail.
//!
//! After a crash between steps 3 and 6, the old log may be partly removed, or end before the snapshot. Without the intent, a
//! voter would refuse such a log as too short. After a crash before step 3, the received snapshot does not have its final name.
//! Open then keeps the old log, and replaces `kraftlog.state` with one that has no intent. On a full disk, the next append does
//! that before it writes.

use crate::files::active_segment::ActiveSegment;
use crate::files::snapshot::publish::{publish, sync_copied};
use crate::files::steps::remove_segment;
use crate::lane::cleaning_lane::start_cleaning_if_needed;
use crate::lane::shared::ops::{InstallOp, VerifiedSnapshot};
use crate::lane::shared::order::Hold;
use crate::lane::shared::quorum_events::VoterSource;
use crate::lane::shared::received::{Belongs, check_received, is_ahead};
use crate::lane::shared::snapshots::check_is_newer;
use crate::lane::shared::state::LogLane;
use crate::log_state::catalog::checkpoint_path;
use crate::log_state::removal::replace;
use crate::log_state::state::STATE_FILE;
use crate::values::error::reason;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use kraftlog_io::IoError;
use kraftlog_io::disk::remove_if_exists;

impl LogLane {
    /// Publishes a snapshot, replaces the log by it if it is ahead, and accepts appends again.
    pub(crate) async fn install_snapshot(&mut self, op: InstallOp) {
        let InstallOp { snapshot, mut hold, answer } = op;
        let installed = self.install(&snapshot, &mut hold).await;
        if hold.is_some() {
            self.continue_at_end(|order| {
                if let Ok(true) = installed {
                    // Without this, a vote that fails now would restore the leadership of the old log.
                    order.end_leadership();
                }
            });
        }
        drop(hold);
        answer.send(installed);
    }

    /// True if the snapshot has replaced the log.
    async fn install(
        &mut self,
        snapshot: &VerifiedSnapshot,
        hold: &mut Option<Hold>,
    ) -> Result<bool, SnapshotError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.clone().into());
        }
        // Everything may have changed since the call.
        let belongs = match &snapshot.received {
            Some((_, epoch)) => {
                let belongs = check_received(&self.shared, snapshot.id, *epoch)?;
                check_is_newer(&self.shared.snapshots, snapshot.id)?;
                belongs
            }
            None => self.check_latest(snapshot.id)?,
        };
        if belongs == Belongs::InLog {
            self.check_end(snapshot.id).await?;
            self.store(snapshot).await?;
            return Ok(false);
        }
        if hold.is_none() {
            *hold = Some(Hold::new(&self.shared));
            // They were accepted because the log seemed to have the records of the snapshot.
            self.take_queued();
            self.fail_pending_appends();
        }
        self.replace_log(snapshot).await?;
        Ok(true)
    }

    /// As [`belongs`], for a snapshot that the log lists.
    fn check_latest(&self, id: SnapshotId) -> Result<Belongs, SnapshotError> {
        if let Some(leading) = self.shared.log_queue.with(|order, _| order.leading) {
            return Err(SnapshotError::IsLeader { epoch: leading.epoch });
        }
        self.shared.log_state.with(|log_state| {
            let is_latest = log_state.snapshots().latest() == Some(id);
            if !is_latest || !is_ahead(id, log_state.last_written_epoch(), log_state.ends().end) {
                return Ok(Belongs::InLog);
            }
            let committed = log_state.lowest_end();
            if id.end_offset < committed {
                Err(SnapshotError::Committed { id, committed })
            } else {
                Ok(Belongs::AheadOfLog)
            }
        })
    }

    /// A log cannot start inside of a batch, as it would when the records before the snapshot's end are removed.
    async fn check_end(&mut self, id: SnapshotId) -> Result<(), SnapshotError> {
        if id.end_offset == self.shared.log_state.view().start {
            return Ok(());
        }
        let found = self.find_end(id.end_offset).await;
        let found = found.map_err(|cause| cause.before_snapshot(id))?;
        let batch = found.offset;
        if batch < id.end_offset { Err(SnapshotError::InsideBatch { id, batch }) } else { Ok(()) }
    }

    /// Publishes a snapshot whose records the log has.
    async fn store(&mut self, snapshot: &VerifiedSnapshot) -> Result<(), SnapshotError> {
        let Some((part, _)) = &snapshot.received else { return Ok(()) };
        let published = publish(&*self.disk, &self.shared.part_dir, part).await;
        published.map_err(|cause| self.step_failed::<SnapshotError>(cause))?;
        self.shared.snapshots.verified(snapshot.id);
        self.shared.log_state.change(|log_state| {
            log_state.add_snapshot(snapshot.id, snapshot.bytes);
            // A leader has only snapshots of committed records.
            log_state.raise_high_watermark(snapshot.id.end_offset);
        });
        start_cleaning_if_needed(&self.shared);
        tracing::info!(target: target!(), id = %snapshot.id, bytes = snapshot.bytes, "snapshot received");
        Ok(())
    }

    async fn replace_log(&mut self, snapshot: &VerifiedSnapshot) -> Result<(), SnapshotError> {
        let (id, was) = (snapshot.id, self.shared.log_state.view());
        let spare = self.active.spare_handles(&*self.disk).await;
        let spare = spare.map_err(|cause| self.step_failed::<SnapshotError>(cause))?;
        // From now on, no record becomes committed that the snapshot does not contain.
        let end = id.end_offset.min(was.end);
        let prepared = self.shared.log_state.change_quietly(|log_state| log_state.prepare_truncation(end));
        prepared.map_err(|committed| SnapshotError::Committed { id, committed })?;
        if let Err(cause) = self.publish_with_intent(snapshot).await {
            self.shared.log_state.change_quietly(|log_state| log_state.keep_end());
            return Err(self.step_failed::<SnapshotError>(cause));
        }
        self.shared.snapshots.verified(id);
        let removed =
            self.shared.log_state.change(|log_state| replace(log_state, id, &snapshot.head, snapshot.bytes));
        self.shared.report_voters(VoterSource::Snapshot);
        self.is_shortened = true;
        removed.snapshots.iter().for_each(|older| self.shared.snapshots.forgotten(*older));
        self.shared.close_removed_files();
        drop(spare);
        let began = self.begin_segment(&removed.segments, id.end_offset).await;
        began.map_err(|cause| self.shared.fence(cause))?;
        self.follow_replacement(&removed.snapshots).await;
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.clone().into());
        }
        tracing::info!(target: target!(), node = self.shared.node(), %id, start = %was.start, end = %was.end, "a snapshot has replaced the log");
        Ok(())
    }

    /// The steps that can fail without a change. If they succeed, open completes the replacement.
    async fn publish_with_intent(&mut self, snapshot: &VerifiedSnapshot) -> Result<(), IoError> {
        self.fence_if_segment_changed().await?;
        if snapshot.received.is_none() {
            sync_copied(&*self.disk, &self.shared.part_dir, snapshot.id).await?;
        }
        self.write_intent(snapshot.id).await?;
        match &snapshot.received {
            // If this fails, the intent has no effect without the snapshot.
            Some((part, _)) => publish(&*self.disk, &self.shared.part_dir, part).await,
            None => Ok(()),
        }
    }

    /// Replaces `kraftlog.state` by one with the intent.
    async fn write_intent(&mut self, id: SnapshotId) -> Result<(), IoError> {
        let state = self.state_text(|_, state| state.intent = Some(id));
        self.replace_or_free(STATE_FILE, state.as_bytes()).await?;
        // The next append replaces the file first, whatever happens now: an intent that stays could hide lost records.
        self.state_file.announced.withdraw();
        Ok(())
    }

    /// Removes the segments of the old log, and creates the first one of the new log.
    async fn begin_segment(&mut self, old: &[Offset], base: Offset) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        for old in old {
            remove_segment(disk, part_dir, *old).await?;
        }
        self.create_first_segment(base).await
    }

    /// Begins an empty log at `base`. On return, the name of its segment is durable.
    pub(super) async fn create_first_segment(&mut self, base: Offset) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        self.active = ActiveSegment::create(disk, part_dir, base, self.shared.config.kind).await?;
        disk.sync_dir(part_dir).await
    }

    /// Writes the small files, and removes older snapshots. What fails is done later: by the next append, or by open.
    async fn follow_replacement(&mut self, older: &[SnapshotId]) {
        if self.write_epochs_and_state().await.is_err() {
            // An older snapshot may be needed to open the directory again.
            return;
        }
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        let removed = async {
            for id in older {
                remove_if_exists(disk, &checkpoint_path(part_dir, *id)).await?;
            }
            disk.sync_dir(part_dir).await
        };
        if let Err(cause) = removed.await {
            tracing::warn!(target: target!(), %cause, reason = reason(&cause), "an old snapshot is removed by the next open");
            self.fence_if_unknown(&cause);
        }
    }
}
