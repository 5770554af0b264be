//! The bulk lane writes, verifies, and publishes snapshots while the log lane appends.
//!
//! It owns the `.part` files of the snapshot writers. It writes complete batches in pieces, and each piece to the
//! disk before the next one, because many dirty pages would delay the small syncs of the log. Before each piece goes to the disk,
//! it waits until the current group of appends is durable, but not for later groups, so that a busy log slows a
//! snapshot down and never stops it. `pace.rs` says how large a piece is, and how long the next one waits.
//!
//! Snapshots leave some free space to the log (`LogConfig::disk_free_bytes_min`).
//!
//! `files/snapshot/publish.rs` has the steps that turn a `.part` file into a snapshot. After a failed write, for
//! example on a full disk, the lane removes the file, and only this snapshot is lost. A failed sync fences
//! the directory, as everywhere.

use crate::files::snapshot::complete::SnapshotSummary;
use crate::files::snapshot::inspect::inspect;
use crate::files::snapshot::publish::{Prepared, prepare, publish};
use crate::files::steps::SNAPSHOT_MODE;
use crate::lane::cleaning_lane::start_cleaning_if_needed;
use crate::lane::pace::{PIECE_BYTES_MAX, Pace};
use crate::lane::shared::ops::{InstallOp, LogOp, VerifiedSnapshot};
use crate::lane::shared::order::Hold;
use crate::lane::shared::received::is_ahead;
use crate::lane::shared::snapshot_ops::{BulkOp, WriterId};
use crate::lane::shared::snapshots::check_is_newer;
use crate::lane::shared::state::Shared;
use crate::log_state::log::LogState;
use crate::sync::oneshot::oneshot;
use crate::values::error::{fences, reason};
use crate::values::ids::{Leader, SnapshotId};
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::transfer::StoredSnapshot;
use crate::values::target::target;
use bytes::Bytes;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::collections::{HashMap, VecDeque};
use std::future::{Future, poll_fn};
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tracing::{Instrument, Span};

/// After this many bytes, the lane asks again for the free space of the disk.
const SPACE_CHECKED_BYTES: u64 = 4 << 20;
/// What the small files of the log need at least.
const SMALL_FILES_BYTES: u64 = 1 << 20;
/// Longest wait for a group of appends, in case the log does not progress.
const YIELD_MAX: Duration = Duration::from_millis(50);

struct Part {
    id: SnapshotId,
    path: PathBuf,
    file: Arc<dyn File>,
    len: u64,
    dirty: usize,
    failed: Option<SnapshotError>,
    /// The file was removed.
    removed: bool,
    /// From the creation of the file until its end.
    span: Span,
}

/// Starts the lane.
pub(crate) fn spawn(shared: &Arc<Shared>) -> Result<(), IoError> {
    shared.spawn_busy_lane("kraftlog-bulk", run)
}

/// Serves the bulk queue until it is closed and empty. Then it removes the remaining `.part` files.
async fn run(shared: Arc<Shared>, disk: Arc<dyn Disk>) {
    let mut lane = BulkLane { shared, disk, parts: HashMap::new(), pace: Pace::new(), space: 0 };
    let mut ops = VecDeque::new();
    while lane.shared.snapshots.bulk_queue().take(&mut ops).await {
        for op in ops.drain(..) {
            let span = match &op {
                BulkOp::Create { span, .. } => span.clone(),
                other => lane.parts.get(&other.writer()).map_or_else(Span::none, |part| part.span.clone()),
            };
            lane.serve(op).instrument(span).await;
        }
    }
    let left: Vec<WriterId> = lane.parts.keys().copied().collect();
    for writer in left {
        lane.discard(writer).await;
    }
}

struct BulkLane {
    shared: Arc<Shared>,
    disk: Arc<dyn Disk>,
    parts: HashMap<WriterId, Part>,
    pace: Pace,
    /// What may be written before the lane asks again for the free space of the disk.
    space: u64,
}

impl BulkLane {
    async fn serve(&mut self, op: BulkOp) {
        match op {
            BulkOp::Create { writer, id, span, answer } => answer.send(self.create(writer, id, span).await),
            BulkOp::Write { writer, bytes, answer } => answer.send(self.write(writer, bytes).await),
            BulkOp::Freeze { writer, answer } => answer.send(self.freeze(writer).await),
            BulkOp::Store { writer, leader, hold, answer } => {
                answer.send(self.store(writer, leader, hold).await);
            }
            BulkOp::Discard { writer } => self.discard(writer).await,
        }
    }

    async fn create(&mut self, writer: WriterId, id: SnapshotId, span: Span) -> Result<(), SnapshotError> {
        self.check_fence()?;
        // A store compares the snapshots when it publishes one, and refuses none.
        if !self.shared.config.kind.is_store() {
            check_is_newer(&self.shared.snapshots, id)?;
        }
        self.disk.keep_dir(&self.shared.part_dir).await?;
        self.space = 0;
        // Earlier commits do not say that the log is used now.
        let _ = self.shared.fastest_commit.take();
        // Kafka reads this number as a positive `long`.
        let random = self.shared.rt.random() >> 1;
        let name = names::checkpoint_part_name(id.end_offset.0, id.epoch.0, random);
        let path = self.shared.part_dir.join(name);
        let how = OpenHow::CreateNew { mode: SNAPSHOT_MODE };
        let file = self.disk.open(&path, how).await.map_err(|cause| self.failed(cause))?;
        let part = Part { id, path, file, len: 0, dirty: 0, failed: None, removed: false, span };
        self.parts.insert(writer, part);
        Ok(())
    }

    async fn write(&mut self, writer: WriterId, mut bytes: Bytes) -> Result<(), SnapshotError> {
        while !bytes.is_empty() {
            self.check_fence()?;
            if let Some(failed) = &self.part(writer).failed {
                return Err(failed.clone());
            }
            // Each piece ends at a multiple of its size. If it ended inside a memory page, this page would be written twice.
            let most = self.pace.piece_bytes();
            let piece = bytes.split_to(bytes.len().min(most - self.part(writer).len as usize % most));
            if let Err(failed) = self.write_piece(writer, piece).await {
                self.part(writer).failed = Some(failed.clone());
                // Free the space on a full disk before the caller gets the error.
                if !matches!(failed, SnapshotError::Fenced(_)) {
                    self.remove_file(writer).await;
                }
                return Err(failed);
            }
        }
        Ok(())
    }

    async fn write_piece(&mut self, writer: WriterId, piece: Bytes) -> Result<(), SnapshotError> {
        let len = piece.len();
        assert!(len <= PIECE_BYTES_MAX, "a piece of {len} bytes");
        self.check_space(writer, len as u64).await?;
        if self.part(writer).dirty + len > self.pace.piece_bytes() {
            self.write_out(writer).await?;
        }
        let (file, position) = (Arc::clone(&self.part(writer).file), self.part(writer).len);
        file.write_at(position, vec![piece]).await.map_err(|cause| self.failed(cause))?;
        let part = self.part(writer);
        part.len += len as u64;
        part.dirty += len;
        Ok(())
    }

    /// Writes what is in the page cache to the disk, and leaves the disk to the log for a while.
    async fn write_out(&mut self, writer: WriterId) -> Result<(), SnapshotError> {
        self.yield_to_log().await;
        let rt = Arc::clone(&self.shared.rt);
        let part = self.part(writer);
        let (file, dirty) = (Arc::clone(&part.file), part.len - part.dirty as u64..part.len);
        let begun = rt.monotonic();
        file.write_out(dirty).await.map_err(|cause| self.failed(cause))?;
        self.part(writer).dirty = 0;
        let now = rt.monotonic();
        let fastest = self.shared.fastest_commit.take();
        let pause = self.pace.wrote_out(now.saturating_sub(begun), fastest, now);
        if pause > Duration::ZERO {
            rt.sleep(pause).await;
        }
        Ok(())
    }

    /// Refuses to write bytes into the space that belongs to the log, except as much as the log can remove after this
    /// snapshot. Otherwise a full disk would stay full.
    async fn check_space(&mut self, writer: WriterId, bytes: u64) -> Result<(), SnapshotError> {
        let reserved = self.shared.config.disk_free_bytes_min;
        if reserved == 0 {
            return Ok(());
        }
        if self.space < bytes {
            let part = self.part(writer);
            let (id, len) = (part.id, part.len);
            let (covered, replaces_log) = self.shared.log_state.with(|log| {
                (bytes_freed_after(log, id), is_ahead(id, log.last_written_epoch(), log.ends().end))
            });
            // A follower cannot append before it has this snapshot, so space for appends would not help it.
            let reserved = if replaces_log { reserved.min(SMALL_FILES_BYTES) } else { reserved };

            let path = &self.shared.part_dir;
            let free = self.disk.free_bytes(path).await?;
            let given_back = covered.saturating_sub(len).min(free.saturating_sub(SMALL_FILES_BYTES));
            self.space = free.saturating_sub(reserved).max(given_back).min(SPACE_CHECKED_BYTES);
            if self.space < bytes {
                return Err(SnapshotError::NoSpace { path: path.clone(), free, reserved });
            }
        }
        self.space -= bytes;
        Ok(())
    }

    async fn freeze(&mut self, writer: WriterId) -> Result<SnapshotSummary, SnapshotError> {
        let frozen = match self.prepare(writer, false).await {
            Ok(prepared) if self.shared.config.kind.is_store() => {
                self.replace_snapshot(writer, prepared).await
            }
            Ok(prepared) => self.publish(&prepared).await.map(|()| prepared.summary()),
            Err(error) => Err(error),
        };
        match &frozen {
            // After a failed sync, the next open finds out which name the file has.
            Ok(_) | Err(SnapshotError::Fenced(_)) => drop(self.parts.remove(&writer)),
            Err(_) => self.discard(writer).await,
        }
        frozen
    }

    /// The log lane publishes the snapshot of a store, because the state record names it.
    async fn replace_snapshot(
        &mut self,
        writer: WriterId,
        prepared: Prepared,
    ) -> Result<SnapshotSummary, SnapshotError> {
        let (summary, (answer, replaced)) = (prepared.summary(), oneshot());
        self.shared.log_queue.push(LogOp::ReplaceSnapshot { prepared, answer })?;

        let is_newest = self.shared.answer(replaced).await??;
        if !is_newest {
            self.remove_file(writer).await;
        }
        Ok(summary)
    }

    /// Verifies a snapshot from the leader, and waits until the log lane has published it.
    async fn store(
        &mut self,
        writer: WriterId,
        leader: Option<Leader>,
        hold: Option<Hold>,
    ) -> Result<StoredSnapshot, SnapshotError> {
        // What the log cannot read must not replace it.
        let check_records = self.shared.config.check_records;
        let stored = match self.prepare(writer, check_records).await {
            Ok(prepared) => install_received(&*self.disk, &self.shared, prepared, leader, hold).await,
            Err(error) => Err(error),
        };
        let stored = stored.map_err(|error| match (error, leader) {
            (SnapshotError::Damaged { id, fault }, Some(leader)) => {
                SnapshotError::ReceivedDamaged { id, leader, fault }
            }
            (error, _) => error,
        });
        match &stored {
            Err(error) if !matches!(error, SnapshotError::Fenced(_)) => self.discard(writer).await,
            // After a failed sync, the next open finds out which name the file has.
            _ => drop(self.parts.remove(&writer)),
        }
        stored
    }

    async fn prepare(&mut self, writer: WriterId, check_records: bool) -> Result<Prepared, SnapshotError> {
        self.check_fence()?;
        let part = self.part(writer);
        if let Some(failed) = &part.failed {
            return Err(failed.clone());
        }
        let (id, file, len) = (part.id, Arc::clone(&part.file), part.len);
        part.span.record("bytes", len);
        let prepared = prepare(&*file, id, len, check_records).await.map_err(|cause| self.failed(cause))?;
        prepared.map_err(|fault| SnapshotError::Damaged { id, fault })
    }

    async fn publish(&self, prepared: &Prepared) -> Result<(), SnapshotError> {
        let (shared, id) = (&self.shared, prepared.id());
        self.check_fence()?;
        // It may have been reported after the writer began.
        if let Some(cause) = shared.conflict.get() {
            return Err(SnapshotError::Conflict { id, cause: cause.clone() });
        }
        check_is_newer(&shared.snapshots, id)?;
        publish(&*self.disk, &shared.part_dir, prepared).await.map_err(|cause| self.failed(cause))?;
        shared.snapshots.published(id, prepared.summary().bytes);
        start_cleaning_if_needed(shared);
        tracing::info!(target: target!(), %id, bytes = prepared.summary().bytes, "snapshot published");
        Ok(())
    }

    async fn discard(&mut self, writer: WriterId) {
        self.remove_file(writer).await;
        self.parts.remove(&writer);
    }

    /// Removes the file of a writer, unless it was removed.
    async fn remove_file(&mut self, writer: WriterId) {
        let Some(part) = self.parts.get_mut(&writer) else { return };
        if !std::mem::replace(&mut part.removed, true)
            && let Err(cause) = self.disk.remove(&part.path).await
        {
            let path = part.path.display();
            tracing::warn!(target: target!(), %cause, reason = reason(&cause), %path, "cannot remove the file of an unfinished snapshot; the next open removes it");
            if fences(&cause) {
                self.shared.fence(cause);
            }
        }
    }

    fn failed(&self, cause: IoError) -> SnapshotError {
        if fences(&cause) { self.shared.fence(cause).into() } else { SnapshotError::Io(cause) }
    }

    fn check_fence(&self) -> Result<(), SnapshotError> {
        self.shared.fenced().map_or(Ok(()), |fenced| Err(fenced.clone().into()))
    }

    fn part(&mut self, writer: WriterId) -> &mut Part {
        let part = self.parts.get_mut(&writer);
        part.unwrap_or_else(|| panic!("snapshot writer {} has no file", writer.0))
    }

    /// Waits until the current group of appends is durable, at most [`YIELD_MAX`].
    async fn yield_to_log(&self) {
        let ends = self.shared.log_state.view();
        if ends.durable_end >= ends.end {
            return;
        }
        let group = ends.end;
        let mut durable = pin!(self.shared.log_state.wait(|now| (now.durable_end >= group).then_some(())));
        let mut timeout = self.shared.rt.sleep(YIELD_MAX);
        poll_fn(|context| match (durable.as_mut().poll(context), timeout.as_mut().poll(context)) {
            (Poll::Pending, Poll::Pending) => Poll::Pending,
            _ => Poll::Ready(()),
        })
        .await;
    }
}

/// Bytes of the log that can be removed after this snapshot, but not already after an older one.
fn bytes_freed_after(log: &LogState, id: SnapshotId) -> u64 {
    let ends = log.ends();
    let from = log.snapshots().latest().map_or(ends.start, |older| older.end_offset.max(ends.start));
    log.bytes_between(from, id.end_offset)
}

/// Hands a verified snapshot to the log lane, and waits until it is published.
async fn install_received(
    disk: &dyn Disk,
    shared: &Shared,
    part: Prepared,
    leader: Option<Leader>,
    hold: Option<Hold>,
) -> Result<StoredSnapshot, SnapshotError> {
    let (id, bytes) = (part.id(), part.summary().bytes);
    let head = inspect(disk, part.path(), bytes).await?;
    let head = head.map_err(|fault| SnapshotError::Damaged { id, fault })?;
    let (answer, installed) = oneshot();
    let snapshot =
        VerifiedSnapshot { id, bytes, head, received: Some((part, leader.map(|leader| leader.epoch))) };
    shared.log_queue.push(LogOp::InstallSnapshot(InstallOp { snapshot, hold, answer }))?;
    let has_replaced_log = shared.answer(installed).await??;
    Ok(StoredSnapshot { id, bytes, has_replaced_log })
}
