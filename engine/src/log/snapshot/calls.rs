//! The functions of [`MetadataLog`] for snapshots.
//!
//! The time in a snapshot's header is read from the log. A leader on Kafka 4.4.0 writes the time of a later batch instead, if
//! it has built that batch before the last record of the snapshot was committed.
//!
//! Unlike Kafka, the log refuses these new snapshots:
//! - One that is older than the newest one, because the log has forgotten the voter sets of that time.
//! - One with a later epoch than its last record, because followers compare their logs with that epoch.
//! - One that ends at the log start, because the log does not have its last record.

use crate::files::snapshot::encode::Head;
use crate::lane::shared::snapshot_ops::ServeOp;
use crate::lane::shared::snapshots::check_is_newer;
use crate::lane::snapshot_reader::SnapshotReader;
use crate::lane::{bulk_lane, serving_lane};
use crate::log::handle::MetadataLog;
use crate::log::snapshot::content::Content;
use crate::log::snapshot::write::SnapshotWriter;
use crate::sync::blocking::block_on;
use crate::sync::oneshot::oneshot;
use crate::values::config::ANSWER_BYTES_MAX;
use crate::values::ids::{Epoch, Offset, SnapshotEnd, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Isolation;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::transfer::SnapshotBytes;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_io::IoErrorKind;

impl MetadataLog {
    /// Starts a snapshot of the state below `end`, which is an [`Offset`] or a [`SnapshotId`].
    ///
    /// The snapshot must be newer than all others. The offset must be committed and the end of a batch. The epoch of an id must
    /// be that of this batch, as in the id of [`Replayed::CaughtUp`](crate::bare_log::Replayed::CaughtUp).
    /// The function waits until everything below the offset is durable here, so that a snapshot
    /// never contains more than the log.
    ///
    /// With [`check_records`](crate::LogConfig::check_records), the offset must not be inside or directly before a metadata transaction. If the newest
    /// snapshot was received or found at open, it is read to learn what [`freeze`](SnapshotWriter::freeze) must require.
    ///
    /// It writes the header batch itself: the append time of the last batch covered, and kraft.version and
    /// voters at that offset. Several writers may work at the same time, also on the same id. What the first
    /// one publishes stays.
    /// A follower may already be fetching that file.
    ///
    /// # Errors
    /// [`SnapshotError`]; no file was created.
    ///
    /// # Cancel safety
    /// If the future is dropped, no file is left.
    pub async fn create_snapshot(
        &self,
        end: impl Into<SnapshotEnd>,
    ) -> Result<SnapshotWriter, SnapshotError> {
        let SnapshotEnd { offset: end_offset, epoch } = end.into();
        // If the log has no epoch there, any will do: `plan_snapshot` refuses the offset.
        let found = || self.epoch_at(end_offset.max(Offset::ZERO) - 1).unwrap_or_else(|| self.last_epoch());
        let id = SnapshotId { end_offset, epoch: epoch.unwrap_or_else(found) };
        self.create_planned(id, self.plan_snapshot(id)).await
    }

    /// True if no snapshot has the records that a follower cannot get from the log: those before its start, and
    /// a batch that cannot be read.
    pub(crate) fn lacks_snapshot(&self) -> bool {
        let extent = self.shared().log_state.with(|state| state.extent());
        let needed_end = extent.start.max(self.shared().snapshots.unreadable_end());
        extent.latest_snapshot.map_or(Offset::ZERO, |id| id.end_offset) < needed_end
    }

    /// For the loader's image, if the log [lacks a snapshot](MetadataLog::lacks_snapshot). The next commit may
    /// need a follower that waits for this one. So it may also end directly before a transaction, or at the
    /// log start. The header gets the time of the image if the log has no last batch, or cannot read it.
    pub(crate) async fn create_lacking_snapshot(
        &self,
        id: SnapshotId,
        image_time_ms: i64,
    ) -> Result<SnapshotWriter, SnapshotError> {
        let plan = async {
            self.wait_durable(id.end_offset).await?;
            let is_at_start = id.end_offset == self.start_offset();
            let checked = if is_at_start { Ok(image_time_ms) } else { self.check_end(id).await };
            let timestamp = match checked {
                Err(SnapshotError::Read { cause, .. })
                    if cause.downcast_ref().is_some_and(LogError::is_unreadable) =>
                {
                    image_time_ms
                }
                checked => checked?,
            };
            Ok((self.head_of(id, timestamp)?, None))
        };
        self.create_planned(id, plan).await
    }

    async fn create_planned(
        &self,
        id: SnapshotId,
        plan: impl Future<Output = Result<(Head, Option<Content>), SnapshotError>>,
    ) -> Result<SnapshotWriter, SnapshotError> {
        let shared = self.shared();
        shared.check_open()?;
        if let Some(cause) = self.conflict() {
            return Err(SnapshotError::Conflict { id, cause: cause.clone() });
        }
        check_is_newer(&shared.snapshots, id)?;

        let planned = plan.await;
        // A snapshot from the leader may have replaced the records meanwhile. Then their absence is no fault.
        check_is_newer(&shared.snapshots, id)?;
        let (head, content) = planned?;

        let spawn = || bulk_lane::spawn(shared);
        shared.snapshots.start_bulk(spawn)?;
        SnapshotWriter::create(self.clone(), id, &head, content).await
    }

    /// As [`create_snapshot`](MetadataLog::create_snapshot), blocking this thread.
    ///
    /// # Errors
    /// Those of [`create_snapshot`](MetadataLog::create_snapshot).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn create_snapshot_blocking(
        &self,
        end: impl Into<SnapshotEnd>,
    ) -> Result<SnapshotWriter, SnapshotError> {
        block_on(&*self.shared().rt, self.create_snapshot(end))
    }

    /// The newest snapshot, which may be the zero checkpoint.
    pub fn latest_snapshot(&self) -> Option<SnapshotId> {
        self.shared().snapshots.latest()
    }

    /// The oldest snapshot, which may be the zero checkpoint.
    pub fn earliest_snapshot(&self) -> Option<SnapshotId> {
        self.shared().snapshots.earliest()
    }

    /// All snapshots with their lengths in bytes, oldest first.
    pub fn snapshots(&self) -> Vec<(SnapshotId, u64)> {
        self.shared().snapshots.all()
    }

    /// Opens a snapshot to read it from its first batch. The reader has its own lane.
    ///
    /// # Errors
    /// [`SnapshotError::Unknown`], also if the file does not exist any more; [`SnapshotError::Invalid`] if
    /// the file does not start with a header.
    ///
    /// # Cancel safety
    /// If the future is dropped, the lane ends.
    pub async fn open_snapshot(&self, id: SnapshotId) -> Result<SnapshotReader, SnapshotError> {
        let shared = self.shared();
        shared.check_open().map_err(SnapshotError::of_read)?;
        let len = shared.snapshots.len_of(id).ok_or(SnapshotError::Unknown { id })?;
        match SnapshotReader::open(shared, id, len).await {
            Err(SnapshotError::Io(cause)) if cause.kind() == IoErrorKind::NotFound => {
                Err(shared.snapshots.file_is_gone(id, &cause.path))
            }
            opened => opened,
        }
    }

    /// Reads up to `bytes_max` bytes, and at most 8 MiB, of a snapshot file from `position` on, for a follower that fetches it.
    /// The position may be inside a batch. For 60 seconds, [`clean`](MetadataLog::clean) does not remove the snapshot, unless
    /// followers have fetched it for an hour although there is a newer one.
    /// That hour begins with the first fetch after the newer one was written.
    ///
    /// # Errors
    /// [`SnapshotError::Unknown`], also for the zero checkpoint, which followers never get;
    /// [`SnapshotError::PositionOutOfRange`] if the file has no byte at `position`.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn snapshot_bytes(
        &self,
        id: SnapshotId,
        position: u64,
        bytes_max: usize,
    ) -> Result<SnapshotBytes, SnapshotError> {
        let shared = self.shared();
        shared.check_open().map_err(SnapshotError::of_read)?;
        if id == SnapshotId::ZERO {
            return Err(SnapshotError::Unknown { id });
        }
        let len = shared.snapshots.keep_for_follower(id, shared.rt.monotonic());
        let len = len.ok_or(SnapshotError::Unknown { id })?;
        if position >= len {
            return Err(SnapshotError::PositionOutOfRange { id, position, len });
        }
        shared.snapshots.start_serving(|| shared.spawn_lane("kraftlog-serve", serving_lane::run))?;
        let (answer, read) = oneshot();
        let want = bytes_max.min(ANSWER_BYTES_MAX).min(usize::try_from(len - position).unwrap_or(usize::MAX));
        let op = ServeOp { id, position, len: want, answer };
        shared.snapshots.serve_queue().push(op).map_err(SnapshotError::of_read)?;
        let bytes = shared.answer(read).await.map_err(SnapshotError::of_read)??;
        Ok(SnapshotBytes { id, len, position, bytes })
    }

    /// Checks the id against the log. Returns the header of the snapshot, and what its records must include.
    async fn plan_snapshot(&self, id: SnapshotId) -> Result<(Head, Option<Content>), SnapshotError> {
        let ends = self.ends();
        if id.end_offset <= ends.start {
            return Err(SnapshotError::BelowLogStart { id, log_start: ends.start });
        }
        if id.end_offset > ends.high_watermark {
            let high_watermark = ends.high_watermark;
            return Err(SnapshotError::AboveHighWatermark { id, high_watermark });
        }

        self.wait_durable(id.end_offset).await?;
        let last_contained_log_timestamp = self.check_end(id).await?;
        let content = if self.shared().config.check_records {
            self.check_outside_transaction(id).await?;
            Some(Content::new(self.essentials_at(id).await?))
        } else {
            None
        };
        let head = self.head_of(id, last_contained_log_timestamp)?;
        Ok((head, content))
    }

    /// Waits until everything below `end` is durable, or until the log is fenced or closed.
    async fn wait_durable(&self, end: Offset) -> Result<(), SnapshotError> {
        self.wait_unless_fenced(Offset::ZERO, |ends| ends.durable_end >= end).await
    }

    /// Compares the id with the batch before its end offset, which is durable. Returns the append time of
    /// this batch.
    async fn check_end(&self, id: SnapshotId) -> Result<i64, SnapshotError> {
        let last = Offset(id.end_offset.0 - 1);
        // A committed read would not return a batch that is committed in part.
        let fetched =
            self.read(last, Isolation::Uncommitted, 1).await.map_err(|cause| cause.before_snapshot(id))?;
        let Ok(header) = BatchHeader::parse(&fetched.bytes) else {
            unreachable!("a read below the durable end returns a batch, not {} bytes", fetched.bytes.len())
        };
        if header.next_offset() != id.end_offset.0 {
            let batch_end = Offset(header.next_offset());
            return Err(SnapshotError::NotBatchAligned { id, batch_end });
        }
        if header.leader_epoch != id.epoch.0 {
            return Err(SnapshotError::WrongEpoch { id, found: Epoch(header.leader_epoch) });
        }
        Ok(header.max_timestamp)
    }

    /// The contents of the header batch of snapshot `id`.
    fn head_of(&self, id: SnapshotId, timestamp: i64) -> Result<Head, SnapshotError> {
        let last = Offset(id.end_offset.0 - 1);
        let voters = |cause| SnapshotError::Voters { id, cause };
        self.shared().log_state.with(|state| {
            let control = state.control();
            Ok(Head {
                last_contained_log_timestamp: timestamp,
                kraft_version: control.kraft_version_at(last).map_err(voters)?,
                voters: control.voters_at(last).map_err(voters)?.cloned(),
            })
        })
    }
}
