//! Receives a snapshot from the leader, part by part.
//!
//! The bulk lane writes the parts in their order. At most two of them are in memory: one that the lane writes, and one that
//! waits. When the file is complete, the lane reads it again and verifies it. Then the log lane gives it its name, and may
//! replace the log by it: see `lane/log_lane/replace.rs`.
//!
//! A transfer continues only with the leader that it began with, because snapshots with the same id have other bytes on each
//! node. A receiver that is dropped removes its file, and a crash leaves a `.part` file, which the next open removes.

use crate::lane::bulk_lane;
use crate::lane::shared::order::Hold;
use crate::lane::shared::received::{check_received, is_ahead};
use crate::lane::shared::snapshot_ops::{BulkOp, WriterId};
use crate::log::handle::MetadataLog;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::values::ids::{Epoch, Leader, NodeId, Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::transfer::{SnapshotBytes, StoredSnapshot};
use crate::values::target::target;
use bytes::Bytes;
use std::fmt;

/// A log that continues after a snapshot needs offsets for at least one batch.
const OFFSETS_AFTER_MIN: i64 = 1 << 31;

/// Kafka's answer if it knows no leader.
const NO_LEADER: Leader = Leader { node: NodeId(-1), epoch: Epoch(-1) };

/// Receives one snapshot. It keeps the log open.
#[must_use = "a receiver that is dropped before `finish` stores nothing"]
pub struct SnapshotReceiver {
    log: MetadataLog,
    id: SnapshotId,
    leader: Option<Leader>,
    writer: WriterId,
    position: u64,
    /// Length of the file, after the first part that has named it.
    len: Option<u64>,
    /// The answer to the last operation of the lane.
    written: Option<Receiver<Result<(), SnapshotError>>>,
    is_handed_over: bool,
}

impl MetadataLog {
    /// Begins to store a snapshot that the leader offers instead of records. Nothing of it can be seen before
    /// [`SnapshotReceiver::finish`].
    ///
    /// If the snapshot is ahead of the log (its epoch is newer than the last one of the log, or the same, and it ends after
    /// the log), it will replace the log. If the log has all its records, it is only stored.
    ///
    /// With a `leader`, the transfer stops when `quorum-state` has a newer epoch. Pass `None`, also to each write, if your consensus decides
    /// itself whose snapshot counts. The call then removes uncommitted records of a newer epoch at once, if they contradict the snapshot.
    ///
    /// # Errors
    /// [`SnapshotError`]; no file was created.
    ///
    /// # Cancel safety
    /// If the future is dropped, no file is left.
    pub async fn store_snapshot(
        &self,
        id: SnapshotId,
        leader: impl Into<Option<Leader>>,
    ) -> Result<SnapshotReceiver, SnapshotError> {
        let has_space_after = id.end_offset.0.checked_add(OFFSETS_AFTER_MIN).is_some();
        if id.end_offset <= Offset::ZERO || id.epoch < Epoch::ZERO || !has_space_after {
            return Err(SnapshotError::InvalidId { id });
        }
        let (shared, leader) = (self.shared(), leader.into());
        let epoch = leader.map(|leader| leader.epoch);
        if leader.is_none() {
            self.remove_contradicting(id).await.map_err(|cause| cause.before_snapshot(id))?;
        }

        let mut checked = check_received(shared, id, epoch);
        if let Err(SnapshotError::AlreadyKnown { .. }) = &checked
            && !self.has_good_file(id).await
        {
            checked = check_received(shared, id, epoch);
        }
        checked?;
        shared.snapshots.start_bulk(|| bulk_lane::spawn(shared))?;
        let writer = shared.snapshots.next_writer();
        let (answer, created) = oneshot();
        let (node, epoch, bytes) =
            (leader.map(|leader| leader.node.0), epoch.map(|epoch| epoch.0), tracing::field::Empty);
        let span = tracing::info_span!(target: target!(), "kraftlog.snapshot_receive", %id, leader = node, epoch, bytes);
        shared.snapshots.bulk_queue().push(BulkOp::Create { writer, id, span, answer })?;
        // From here on, dropping the receiver removes the file, also if this future is dropped.
        let mut receiver = SnapshotReceiver {
            log: self.clone(),
            id,
            leader,
            writer,
            position: 0,
            len: None,
            written: Some(created),
            is_handed_over: false,
        };
        receiver.wait().await?;
        Ok(receiver)
    }

    /// A snapshot replaces only a log without a newer epoch. If the log lacks the last record of the snapshot, such records are from a leader
    /// whose log has lost, and can never be committed. With Kafka's fetches, a truncation has come first.
    async fn remove_contradicting(&self, id: SnapshotId) -> Result<(), LogError> {
        if self.last_epoch() <= id.epoch {
            return Ok(());
        }

        let end = self.end_offset_for_epoch(id.epoch).end_offset.max(self.start_offset());
        let is_accepted_then = self.committed_end() <= end.min(id.end_offset - 1)
            && is_ahead(id, self.epoch_at(end - 1).unwrap_or(Epoch::ZERO), end);
        if is_accepted_then {
            self.truncate_to(end).await?;
        }
        Ok(())
    }

    /// False if the file of a listed snapshot is lost or damaged. Then the log does not list it any more. The file is read only
    /// if this process has not checked it.
    async fn has_good_file(&self, id: SnapshotId) -> bool {
        let snapshots = &self.shared().snapshots;
        let read = async {
            let mut reader = self.open_snapshot(id).await?;
            while !snapshots.is_verified(id) && reader.next_batch().await?.is_some() {}
            Ok::<_, SnapshotError>(())
        };
        read.await.is_ok() || snapshots.len_of(id).is_some()
    }
}

impl SnapshotReceiver {
    /// The id of the snapshot.
    pub fn id(&self) -> SnapshotId {
        self.id
    }

    /// The leader from which it comes. Node and epoch are -1 if you have named none.
    pub fn leader(&self) -> Leader {
        self.leader.unwrap_or(NO_LEADER)
    }

    /// The position from which to fetch the next part. After a lost connection, the transfer continues here.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// True if all parts were received. False while no part has named the length of the file.
    pub fn is_complete(&self) -> bool {
        self.len == Some(self.position)
    }

    /// Writes the next part, which `leader` has sent. Waits until the part before it is written. Nothing is durable on
    /// return.
    ///
    /// # Errors
    /// After [`SnapshotError::OtherPart`] and [`SnapshotError::OtherLeader`] nothing has changed, and the
    /// transfer can continue. After any other error, drop the receiver and ask the leader with a fetch.
    ///
    /// # Cancel safety
    /// If the future is dropped, the part may be written or not: [`position`](Self::position) says it.
    pub async fn write(
        &mut self,
        leader: impl Into<Option<Leader>>,
        part: SnapshotBytes,
    ) -> Result<(), SnapshotError> {
        self.check_next(leader.into(), part.id, part.position)?;
        self.check_fits(part.bytes.len(), part.len)?;

        self.send(part.bytes).await?;
        self.len = Some(part.len);
        Ok(())
    }

    /// As [`write`](Self::write), for a caller that does not know the length of the file. The parts must come in order, and an
    /// empty one does nothing. Call [`finish`](Self::finish) after the last part: it refuses a file that does not end with its footer
    /// as damaged. [`is_complete`](Self::is_complete) stays false.
    ///
    /// # Errors
    /// Those of [`write`](Self::write).
    ///
    /// # Cancel safety
    /// As [`write`](Self::write).
    pub async fn write_at(
        &mut self,
        leader: impl Into<Option<Leader>>,
        position: u64,
        bytes: Bytes,
    ) -> Result<(), SnapshotError> {
        self.check_next(leader.into(), self.id, position)?;
        if let Some(len) = self.len {
            self.check_fits(bytes.len(), len)?;
        }

        self.send(bytes).await
    }

    /// Verifies the complete file, publishes it, and replaces the log by it if it is ahead of the log.
    ///
    /// On return, the snapshot is durable under its name. If it has replaced the log, the log is empty and starts at the end
    /// of the snapshot; epochs, voters, kraft.version, and the high watermark come from the snapshot; older snapshots are
    /// removed. Readers and watches see this as one step. From the call on, no append is accepted until the answer, and
    /// appends that wait fail with [`AppendError::Truncated`](crate::bare_log::AppendError::Truncated).
    ///
    /// # Errors
    /// [`SnapshotError::ReceivedDamaged`] says where the file is damaged, or `Damaged` without a leader. Unless `kind()` is `Fenced`, this snapshot does not
    /// exist, and nothing else has changed. After `Fenced`, the next open finds out whether it exists, and completes the
    /// replacement.
    ///
    /// # Cancel safety
    /// If the future is dropped while it waits for the last part, the snapshot is removed. If it is dropped later, the
    /// snapshot is still stored.
    pub async fn finish(mut self) -> Result<StoredSnapshot, SnapshotError> {
        let (id, position, len) = (self.id, self.position, self.len);
        if position == 0 || len.is_some_and(|len| len != position) {
            return Err(SnapshotError::Incomplete { id, position, len });
        }
        let hold = Hold::if_ahead(self.log.shared(), id);
        self.wait().await?;
        let shared = self.log.shared();
        let (answer, stored) = oneshot();
        let store = BulkOp::Store { writer: self.writer, leader: self.leader, hold, answer };
        shared.snapshots.bulk_queue().push(store)?;
        self.is_handed_over = true;
        shared.answer(stored).await?
    }

    /// Refuses a part that does not continue this transfer.
    fn check_next(
        &self,
        leader: Option<Leader>,
        given: SnapshotId,
        given_position: u64,
    ) -> Result<(), SnapshotError> {
        let SnapshotReceiver { id, position, .. } = *self;

        if leader != self.leader {
            return Err(SnapshotError::OtherLeader {
                id,
                expected: self.leader(),
                given: leader.unwrap_or(NO_LEADER),
            });
        }
        if given != id || given_position != position {
            return Err(SnapshotError::OtherPart { id, position, given, given_position });
        }
        Ok(())
    }

    /// Refuses a next part with this many bytes if a file of `len` bytes cannot have it.
    fn check_fits(&self, bytes: usize, len: u64) -> Result<(), SnapshotError> {
        let SnapshotReceiver { id, position, .. } = *self;

        let fits = bytes > 0 && len.checked_sub(position).is_some_and(|missing| bytes as u64 <= missing);
        if !fits || self.len.is_some_and(|known| known != len) {
            return Err(SnapshotError::BadPart { id, position, bytes, len });
        }
        Ok(())
    }

    /// Gives the next part to the lane, when it has written the one before.
    async fn send(&mut self, bytes: Bytes) -> Result<(), SnapshotError> {
        check_received(self.log.shared(), self.id, self.leader.map(|leader| leader.epoch))?;
        self.wait().await?;

        let end = self.position + bytes.len() as u64;
        let (answer, written) = oneshot();
        let write = BulkOp::Write { writer: self.writer, bytes, answer };
        self.log.shared().snapshots.bulk_queue().push(write)?;

        // The lane writes in order and repeats an earlier error, so only the last answer is needed.
        self.written = Some(written);
        self.position = end;
        Ok(())
    }

    /// Waits until the lane has done everything.
    async fn wait(&mut self) -> Result<(), SnapshotError> {
        let Some(written) = &self.written else { return Ok(()) };
        let answer = self.log.shared().ending.explain(written.get().await).await?;
        if answer.is_ok() {
            self.written = None;
        }
        answer
    }
}

impl fmt::Debug for SnapshotReceiver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotReceiver")
            .field("id", &self.id)
            .field("leader", &self.leader)
            .field("position", &self.position)
            .field("len", &self.len)
            .finish_non_exhaustive()
    }
}

impl Drop for SnapshotReceiver {
    fn drop(&mut self) {
        if !self.is_handed_over {
            let discard = BulkOp::Discard { writer: self.writer };
            // If the queue is closed, the lane removes the file when it ends.
            let _ = self.log.shared().snapshots.bulk_queue().push(discard);
        }
    }
}
