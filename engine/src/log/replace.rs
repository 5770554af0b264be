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
//! A crash before the name is durable leaves the old log. After it, open finds the snapshot and the intent, and completes the
//! replacement. A failure up to the rename changes nothing, and a later one fences the log.
//!
//! From the call until the answer, no append is accepted, and appends that wait fail.

use crate::blocking::block_on;
use crate::files::{remove_if_exists, remove_segment};
use crate::handle::MetadataLog;
use crate::lane::log_lane::LogLane;
use crate::lane::oneshot::oneshot;
use crate::lane::ops::{InstallOp, LogOp};
use crate::log::active::ActiveSegment;
use crate::log::contents::Contents;
use crate::log::delete::Removed;
use crate::outcome::truncate::TruncateError;
use crate::shared::Shared;
use crate::snapshot::{
    Prepared, SnapshotHead, SnapshotReceiveError, SnapshotWriteError, StoredSnapshot, check_is_newer,
    checkpoint_path, inspect, publish, sync_copied,
};
use crate::state::STATE_FILE;
use crate::types::{Epoch, Leader, Offset, SnapshotId};
use kraftlog_io::{Disk, IoError};
use std::sync::Arc;

/// A verified snapshot. The log lane gives it its name if it has none yet, and replaces the log by it if it is ahead.
pub(crate) struct VerifiedSnapshot {
    id: SnapshotId,
    bytes: u64,
    head: SnapshotHead,
    /// Its file, if it has no name yet, and the epoch of the leader that sent it.
    received: Option<(Prepared, Epoch)>,
}

/// No append is accepted while this exists.
pub(crate) struct Hold {
    shared: Arc<Shared>,
}

impl Hold {
    fn new(shared: &Arc<Shared>) -> Hold {
        shared.log_queue.with(|order, _| order.holds += 1);
        Hold { shared: Arc::clone(shared) }
    }

    /// For a snapshot that is ahead of the log, with all that is queued. `None` for others, and in a leader.
    pub(crate) fn if_ahead(shared: &Arc<Shared>, id: SnapshotId) -> Option<Hold> {
        let is_held = shared.log_queue.with(|order, _| {
            let (end, epoch) =
                shared.contents.with(|contents| (contents.ends().end, contents.last_written_epoch()));
            // An epoch that was begun and has no batch does not count.
            let last_epoch = if order.next == end { epoch } else { order.last_epoch };
            let is_held = order.leading.is_none() && is_ahead(id, last_epoch, order.next);
            order.holds += usize::from(is_held);
            is_held
        });
        is_held.then(|| Hold { shared: Arc::clone(shared) })
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.shared.log_queue.with(|order, _| order.holds -= 1);
    }
}

/// Where a snapshot from the leader belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Belongs {
    /// The log has all its records.
    InLog,
    /// It replaces the log.
    AheadOfLog,
}

/// Kafka's rule: the epochs are compared first.
fn is_ahead(id: SnapshotId, last_epoch: Epoch, end: Offset) -> bool {
    id.epoch > last_epoch || (id.epoch == last_epoch && id.end_offset > end)
}

/// Whether this log accepts a snapshot from the leader of `epoch`, and where it belongs.
pub(crate) fn check_received(
    shared: &Shared,
    id: SnapshotId,
    epoch: Epoch,
) -> Result<Belongs, SnapshotReceiveError> {
    let has_node_id = shared.config.node_id.is_some();
    shared.log_queue.with(|order, _| match order.leading {
        Some(leading) => Err(SnapshotReceiveError::IsLeader { epoch: leading.epoch }),
        None if order.follows(epoch, has_node_id) => Ok(()),
        None => Err(SnapshotReceiveError::NotFollowing { epoch, recorded: order.epoch_for(epoch) }),
    })?;
    // Appends of that leader would be refused afterwards: the epoch of a log never goes down.
    if id.epoch > epoch {
        return Err(SnapshotReceiveError::InvalidId { id });
    }
    shared.contents.with(|contents| belongs(contents, id))
}

fn belongs(contents: &Contents, id: SnapshotId) -> Result<Belongs, SnapshotReceiveError> {
    let known = contents.snapshots();
    if known.len_of(id).is_some() {
        return Err(SnapshotWriteError::AlreadyKnown { id }.into());
    }
    let (ends, last_epoch) = (contents.ends(), contents.last_written_epoch());
    if !is_ahead(id, last_epoch, ends.end) {
        // A log that starts at the end of the snapshot has lost its file.
        let is_in_log = (ends.start..=ends.end).contains(&id.end_offset)
            && contents.epoch_before(id.end_offset) == Some(id.epoch);
        return if is_in_log {
            Ok(Belongs::InLog)
        } else {
            Err(SnapshotReceiveError::Diverged { id, log_end: ends.end, last_epoch })
        };
    }
    // The last record of the snapshot has an epoch or an offset that the log does not have. So a leader that has all
    // committed records has it after them.
    let committed = contents.lowest_end();
    if id.end_offset <= committed {
        return Err(SnapshotReceiveError::Committed { id, committed });
    }
    // Open completes the replacement only with the newest snapshot.
    match known.latest().filter(|newest| *newest > id) {
        Some(newest) => Err(SnapshotWriteError::Outdated { id, newest }.into()),
        None => Ok(Belongs::AheadOfLog),
    }
}

/// For the bulk lane: hands a verified snapshot to the log lane, and waits until it is published.
pub(crate) async fn install_received(
    disk: &dyn Disk,
    shared: &Shared,
    part: Prepared,
    leader: Leader,
    hold: Option<Hold>,
) -> Result<StoredSnapshot, SnapshotReceiveError> {
    let (id, bytes) = (part.id(), part.summary().bytes);
    let head = inspect(disk, part.path(), bytes).await?;
    let head = head.map_err(|fault| SnapshotReceiveError::Damaged { id, leader, fault })?;
    let (answer, installed) = oneshot();
    let snapshot = VerifiedSnapshot { id, bytes, head, received: Some((part, leader.epoch)) };
    shared.log_queue.push(LogOp::InstallSnapshot(InstallOp { snapshot, hold, answer }))?;
    let has_replaced_log = installed.into_answer().await.unwrap_or(Err(SnapshotWriteError::Closed.into()))?;
    Ok(StoredSnapshot { id, bytes, has_replaced_log })
}

impl MetadataLog {
    /// Replaces the log by its newest snapshot, if the snapshot is ahead: its epoch is newer than the last one of the log, or
    /// the same, and it ends after the log. True if this call or an earlier one has replaced the log, and no epoch has begun
    /// since.
    ///
    /// [`SnapshotReceiver::finish`](crate::snapshot::SnapshotReceiver::finish) and open do this themselves. It is needed only
    /// for a snapshot that another program has put into the directory.
    ///
    /// # Errors
    /// [`TruncateError`]. The complete snapshot is verified before anything is removed.
    ///
    /// # Cancel safety
    /// The log may be replaced anyway.
    pub async fn truncate_to_latest_snapshot(&self) -> Result<bool, TruncateError> {
        let shared = self.shared();
        if let Some(leading) = shared.log_queue.with(|order, _| order.leading) {
            return Err(TruncateError::IsLeader { epoch: leading.epoch });
        }
        let Some(id) = self.latest_snapshot() else { return Ok(false) };
        // Kafka gives this answer each time until the next epoch begins, also if an earlier call has replaced the log.
        let begins_there = || {
            let (ends, has_epoch) =
                shared.contents.with(|contents| (contents.ends(), contents.epochs().last().is_some()));
            id != SnapshotId::ZERO && ends.start == id.end_offset && ends.end == id.end_offset && !has_epoch
        };
        let Some(hold) = Hold::if_ahead(shared, id) else { return Ok(begins_there()) };
        let mut reader = self.open_snapshot(id).await.map_err(TruncateError::DamagedSnapshot)?;
        while reader.next_batch().await.map_err(TruncateError::DamagedSnapshot)?.is_some() {}
        let snapshot =
            VerifiedSnapshot { id, bytes: reader.len(), head: reader.head().clone(), received: None };
        let (answer, installed) = oneshot();
        shared.log_queue.push(LogOp::InstallSnapshot(InstallOp { snapshot, hold: Some(hold), answer }))?;
        let installed = installed.into_answer().await.unwrap_or(Err(SnapshotWriteError::Closed.into()));
        installed.map(|replaced| replaced || begins_there()).map_err(|error| match error {
            SnapshotReceiveError::IsLeader { epoch } => TruncateError::IsLeader { epoch },
            SnapshotReceiveError::Committed { id, committed } => {
                TruncateError::Committed { given: id.end_offset, committed }
            }
            SnapshotReceiveError::Write(SnapshotWriteError::Io(cause)) => TruncateError::Io(cause),
            SnapshotReceiveError::Write(SnapshotWriteError::Fenced(fenced)) => TruncateError::Fenced(fenced),
            SnapshotReceiveError::Write(SnapshotWriteError::Closed) => TruncateError::Closed,
            other => TruncateError::Snapshot(Box::new(other)),
        })
    }

    /// As [`truncate_to_latest_snapshot`](MetadataLog::truncate_to_latest_snapshot), blocking this thread.
    ///
    /// # Errors
    /// Those of [`truncate_to_latest_snapshot`](MetadataLog::truncate_to_latest_snapshot).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn truncate_to_latest_snapshot_blocking(&self) -> Result<bool, TruncateError> {
        block_on(&*self.shared().rt, self.truncate_to_latest_snapshot())
    }
}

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
    ) -> Result<bool, SnapshotReceiveError> {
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
    fn check_latest(&self, id: SnapshotId) -> Result<Belongs, SnapshotReceiveError> {
        if let Some(leading) = self.shared.log_queue.with(|order, _| order.leading) {
            return Err(SnapshotReceiveError::IsLeader { epoch: leading.epoch });
        }
        self.shared.contents.with(|contents| {
            let is_latest = contents.snapshots().latest() == Some(id);
            if !is_latest || !is_ahead(id, contents.last_written_epoch(), contents.ends().end) {
                return Ok(Belongs::InLog);
            }
            let committed = contents.lowest_end();
            if id.end_offset < committed {
                Err(SnapshotReceiveError::Committed { id, committed })
            } else {
                Ok(Belongs::AheadOfLog)
            }
        })
    }

    /// A log cannot start inside of a batch, as it would when the records before the snapshot's end are removed.
    async fn check_end(&mut self, id: SnapshotId) -> Result<(), SnapshotReceiveError> {
        if id.end_offset == self.shared.contents.view().start {
            return Ok(());
        }
        let found = self.find_end(id.end_offset).await;
        let found = found.map_err(|cause| SnapshotWriteError::Read { id, cause: Box::new(cause) })?;
        let batch = found.offset;
        if batch < id.end_offset { Err(SnapshotReceiveError::InsideBatch { id, batch }) } else { Ok(()) }
    }

    /// Publishes a snapshot whose records the log has.
    async fn store(&mut self, snapshot: &VerifiedSnapshot) -> Result<(), SnapshotReceiveError> {
        let Some((part, _)) = &snapshot.received else { return Ok(()) };
        let published = publish(&*self.disk, &self.shared.part_dir, part).await;
        published.map_err(|cause| self.failed_to_install(cause))?;
        self.shared.contents.change(|contents| {
            contents.add_snapshot(snapshot.id, snapshot.bytes);
            // A leader has only snapshots of committed records.
            contents.raise_high_watermark(snapshot.id.end_offset);
        });
        self.shared.snapshots.verified(snapshot.id);
        self.shared.cleaning.start_if_needed(&self.shared);
        tracing::info!(id = %snapshot.id, bytes = snapshot.bytes, "snapshot received");
        Ok(())
    }

    async fn replace_log(&mut self, snapshot: &VerifiedSnapshot) -> Result<(), SnapshotReceiveError> {
        let (id, was) = (snapshot.id, self.shared.contents.view());
        let spare = self.active.spare_handles(&*self.disk).await;
        let spare = spare.map_err(|cause| self.failed_to_install(cause))?;
        // From now on, no record becomes committed that the snapshot does not contain.
        let end = id.end_offset.min(was.end);
        let prepared = self.shared.contents.change_quietly(|contents| contents.prepare_truncation(end));
        prepared.map_err(|committed| SnapshotReceiveError::Committed { id, committed })?;
        if let Err(cause) = self.publish_with_intent(snapshot).await {
            self.shared.contents.change_quietly(|contents| contents.keep_end());
            return Err(self.failed_to_install(cause));
        }
        let removed = self.shared.contents.change(|contents| replace(contents, snapshot));
        self.shared.snapshots.verified(id);
        removed.snapshots.iter().for_each(|older| self.shared.snapshots.forgotten(*older));
        self.shared.close_removed_files();
        drop(spare);
        let began = self.begin_segment(&removed.segments, id.end_offset).await;
        began.map_err(|cause| self.shared.fence(cause))?;
        self.follow_replacement(&removed.snapshots).await;
        if let Some(fenced) = self.shared.fenced() {
            return Err(fenced.clone().into());
        }
        tracing::info!(%id, start = %was.start, end = %was.end, "a snapshot has replaced the log");
        Ok(())
    }

    /// The steps that can fail without a change. If they succeed, open completes the replacement.
    async fn publish_with_intent(&mut self, snapshot: &VerifiedSnapshot) -> Result<(), IoError> {
        self.fence_if_other_writer().await?;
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
        let state = self.state(false, |_, state| state.intent = Some(id));
        self.replace_or_free(STATE_FILE, &state).await?;
        // The next append replaces the file first, whatever happens now: an intent that stays could hide lost records.
        self.state_file.group_bytes_max = 0;
        Ok(())
    }

    /// Removes the segments of the old log, and creates the first one of the new log.
    async fn begin_segment(&mut self, old: &[Offset], base: Offset) -> Result<(), IoError> {
        let (disk, part_dir) = (&*self.disk, &self.shared.part_dir);
        for old in old {
            remove_segment(disk, part_dir, *old).await?;
        }
        self.active = ActiveSegment::create(disk, part_dir, base).await?;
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
            tracing::warn!(%cause, path = %cause.path.display(), "an old snapshot is removed by the next open");
            self.fence_if_unknown(&cause);
        }
    }

    /// The error for a step that failed. A failed sync fences the log.
    fn failed_to_install(&self, cause: IoError) -> SnapshotReceiveError {
        self.fence_if_unknown(&cause);
        match self.shared.fenced() {
            Some(fenced) => fenced.clone().into(),
            None => cause.into(),
        }
    }
}

/// The log begins again at the end of the snapshot.
fn replace(contents: &mut Contents, snapshot: &VerifiedSnapshot) -> Removed {
    let (id, head) = (snapshot.id, &snapshot.head);
    let segments = contents.segments().map(|segment| segment.base).collect();
    let known = contents.snapshots().known().map(|(known, _)| known);
    let snapshots: Vec<SnapshotId> = known.filter(|known| *known != id).collect();
    if let Err(error) = contents.replace_by(id, head.kraft_version, head.voters.clone()) {
        unreachable!("the head of snapshot {id} was checked: {error}");
    }
    snapshots.iter().for_each(|older| contents.remove_snapshot(*older));
    contents.add_snapshot(id, snapshot.bytes);
    Removed { segments, snapshots }
}
