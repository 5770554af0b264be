//! Writes a snapshot of the state at one offset of the log.
//!
//! The writer encodes records into batches in the caller's task and sends complete batches to the bulk lane,
//! which owns the file. At most three batches are in memory: one incomplete, and up to two that the lane writes. A
//! caller that is faster than the disk waits. No reader sees the snapshot before [`SnapshotWriter::freeze`].
//! A writer that is dropped earlier removes its file.

use crate::files::snapshot::complete::SnapshotSummary;
use crate::files::snapshot::encode::{Head, SnapshotEncoder};
use crate::files::steps::now_ms;
use crate::lane::shared::snapshot_ops::{BulkOp, WriterId};
use crate::log::handle::MetadataLog;
use crate::log::loan::Loan;
use crate::log::snapshot::content::Content;
use crate::sync::blocking::block_on;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::values::ids::SnapshotId;
use crate::values::snapshot::encode_refusal::EncodeRefusal;
use crate::values::snapshot::error::SnapshotError;
use crate::values::target::target;
use bytes::Bytes;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::error::DecodeError;
use std::fmt;
use std::sync::Arc;

/// A published snapshot, which is durable under its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Frozen {
    /// The snapshot.
    pub id: SnapshotId,
    /// Length of the file.
    pub bytes: u64,
    /// Records in the file, including those of header and footer.
    pub records: u64,
}

/// Writes one snapshot. It keeps the log open.
#[must_use = "a writer that is dropped before `freeze` publishes nothing"]
pub struct SnapshotWriter {
    log: MetadataLog,
    id: SnapshotId,
    writer: WriterId,
    /// `None` after `freeze`.
    encoder: Option<SnapshotEncoder>,
    /// `None` in a log with opaque records.
    content: Option<Content>,
    /// The answer to the last write.
    written: Option<Receiver<Result<(), SnapshotError>>>,
    failed: Option<SnapshotError>,
    /// A call of `write_all` has begun, and has not added all its bytes.
    is_interrupted: bool,
    /// On a full disk, a store needs this snapshot before it can purge.
    _loan: Option<Loan>,
}

impl SnapshotWriter {
    /// Creates the `.part` file and writes the header batch. The caller has checked the id.
    pub(crate) async fn create(
        log: MetadataLog,
        id: SnapshotId,
        head: &Head,
        content: Option<Content>,
    ) -> Result<SnapshotWriter, SnapshotError> {
        let shared = log.shared();
        let loan = if shared.config.kind.is_store() { Some(Loan::begin(&log).await) } else { None };

        let writer = shared.snapshots.next_writer();
        let mut header = Vec::new();
        let encoder = SnapshotEncoder::new(id.epoch, head, now_ms(&*shared.rt), &mut header);
        let (answer, created) = oneshot();
        let span = tracing::info_span!(target: target!(), "kraftlog.snapshot_write", %id, bytes = tracing::field::Empty);
        shared.snapshots.bulk_queue().push(BulkOp::Create { writer, id, span, answer })?;
        shared.snapshots.begun().begin(id, shared.rt.monotonic());
        // From here on, dropping the writer removes the file, also if this future is dropped.
        let mut new = SnapshotWriter {
            log,
            id,
            writer,
            encoder: Some(encoder),
            content,
            written: Some(created),
            failed: None,
            is_interrupted: false,
            _loan: loan,
        };
        new.wait().await?;
        new.send(header)?;
        Ok(new)
    }

    /// The id of the snapshot.
    pub fn id(&self) -> SnapshotId {
        self.id
    }

    /// Adds encoded metadata records (frame version, type, version, and body of each), or records of your own.
    ///
    /// The records of one call are in one batch, if they fit into 8 MiB. Pass about 1,000 records at once, as Kafka does. Nothing is
    /// durable on return.
    ///
    /// Kafka cannot load transaction markers from a snapshot. With [`check_records`](crate::LogConfig::check_records), a Begin
    /// marker and its End marker are left out, also in different calls. An Abort marker is refused: do not pass any record of an aborted
    /// transaction. If the log has a metadata.version, records that an append would refuse are refused, too.
    ///
    /// # Errors
    /// After [`SnapshotError::Records`] none of the records was added, and the writer is still usable.
    /// After any other error the snapshot is lost, and all later calls return the same error.
    ///
    /// # Cancel safety
    /// If the future is dropped before it resolves, none of the records was added.
    pub async fn append<R: AsRef<[u8]>>(&mut self, records: &[R]) -> Result<(), SnapshotError> {
        self.check_usable()?;
        let Some(mut content) = self.content else { return self.encode(records).await };
        match content.add(records)? {
            Some(kept) => self.encode(&kept).await?,
            None => self.encode(records).await?,
        }
        self.content = Some(content);
        Ok(())
    }

    /// Adds bytes of your own, of any size, as the next part of one stream. It keeps a few MiB in memory. The snapshot has them as records, which
    /// [`SnapshotReader::next_bytes`](crate::snapshot::SnapshotReader::next_bytes) and a replay return in their order. Nothing is durable on return.
    ///
    /// # Errors
    /// Those of [`append`](Self::append). With [`check_records`](crate::LogConfig::check_records), the bytes must be one metadata record.
    ///
    /// # Cancel safety
    /// If the future is dropped, the snapshot is lost: later calls return [`SnapshotError::Interrupted`].
    pub async fn write_all(&mut self, mut bytes: &[u8]) -> Result<(), SnapshotError> {
        if self.content.is_some() {
            return self.append(&[bytes]).await;
        }
        self.check_usable()?;
        self.is_interrupted = true;

        let rt = Arc::clone(&self.log.shared().rt);
        while !bytes.is_empty() {
            let Some(batch) = self.encoder().append_bytes(&mut bytes, || now_ms(&*rt)) else { break };
            // The lane writes this batch while the next one is filled.
            let earlier = self.written.take();
            self.send(batch)?;
            if let Some(earlier) = earlier
                && !matches!(earlier.into_answer().await, Some(Ok(())))
            {
                // The lane repeats the error.
                self.wait().await?;
            }
        }
        self.is_interrupted = false;
        Ok(())
    }

    async fn encode<R: AsRef<[u8]>>(&mut self, records: &[R]) -> Result<(), SnapshotError> {
        if self.encoder().completes_batch(records) {
            self.wait().await?;
        }
        let rt = Arc::clone(&self.log.shared().rt);
        if let Some(batch) = self.encoder().append(records, || now_ms(&*rt))? {
            self.send(batch)?;
        }
        Ok(())
    }

    /// As [`append`](Self::append), blocking this thread.
    ///
    /// # Errors
    /// Those of [`append`](Self::append).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn append_blocking<R: AsRef<[u8]>>(&mut self, records: &[R]) -> Result<(), SnapshotError> {
        let rt = Arc::clone(&self.log.shared().rt);
        block_on(&*rt, self.append(records))
    }

    /// As [`append`](Self::append), with the records in one complete data batch. It is checked, and written without a copy unless
    /// it has markers of a transaction. Its base offset, which must not be negative, and its epoch are replaced. Pass no control batches:
    /// the writer makes header and footer itself.
    ///
    /// # Errors
    /// Those of [`append`](Self::append). [`EncodeRefusal::BadBatch`] and [`EncodeRefusal::ControlBatch`] leave the writer usable.
    ///
    /// # Cancel safety
    /// As [`append`](Self::append).
    pub async fn append_batch(&mut self, mut batch: Vec<u8>) -> Result<(), SnapshotError> {
        self.check_usable()?;
        let records = records_of(&batch)?;

        let mut content = self.content;
        let without_markers = match &mut content {
            Some(content) => content.add(&records)?,
            None => None,
        };

        if let Some(kept) = without_markers {
            self.encode(&kept).await?;
        } else {
            let count = records.len();
            self.wait().await?;
            if let Some(earlier) = self.encoder().place_batch(&mut batch, count) {
                self.send(earlier)?;
            }
            self.send(batch)?;
        }
        self.content = content;
        Ok(())
    }

    /// Writes the footer, verifies the file, and publishes it under its name.
    ///
    /// On return, the bytes and the name are durable, the file is read-only, and the log lists the snapshot.
    ///
    /// # Errors
    /// With [`check_records`](crate::LogConfig::check_records): [`SnapshotError::NoMetadataVersion`],
    /// [`SnapshotError::NoClusterId`], or [`SnapshotError::UnfinishedTransaction`] if records are missing.
    ///
    /// [`SnapshotError::AlreadyKnown`] or [`SnapshotError::Outdated`] if another writer has
    /// published the same snapshot or a newer one in the meantime. After any error except `Fenced`, this
    /// snapshot does not exist. After `Fenced`, the next open finds out whether it exists.
    ///
    /// # Cancel safety
    /// If the future is dropped while it waits for earlier writes, the snapshot is removed. If it is dropped
    /// later, the snapshot is still published.
    pub async fn freeze(mut self) -> Result<Frozen, SnapshotError> {
        self.check_usable()?;
        if let Some(content) = &self.content {
            content.check_complete(self.id)?;
        }
        self.wait().await?;
        let now = now_ms(&*self.log.shared().rt);
        let Some(encoder) = self.encoder.take() else { unreachable!("`freeze` consumes the writer") };
        self.send(encoder.finish(now))?;
        let (answer, frozen) = oneshot();
        let freeze = BulkOp::Freeze { writer: self.writer, answer };
        self.log.shared().snapshots.bulk_queue().push(freeze)?;
        let frozen = self.log.shared().answer(frozen).await?;
        let SnapshotSummary { bytes, records, .. } = frozen?;
        *self.log.shared().snapshots.essentials().lock() =
            self.content.map(|content| (self.id, content.written));
        Ok(Frozen { id: self.id, bytes, records })
    }

    /// As [`freeze`](Self::freeze), blocking this thread.
    ///
    /// # Errors
    /// Those of [`freeze`](Self::freeze).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn freeze_blocking(self) -> Result<Frozen, SnapshotError> {
        let rt = Arc::clone(&self.log.shared().rt);
        block_on(&*rt, self.freeze())
    }

    fn encoder(&mut self) -> &mut SnapshotEncoder {
        let Some(encoder) = &mut self.encoder else { unreachable!("`freeze` consumes the writer") };
        encoder
    }

    fn check_usable(&self) -> Result<(), SnapshotError> {
        self.failed.clone().map_or(Ok(()), Err)?;
        self.log.shared().check_open()?;
        if self.is_interrupted { Err(SnapshotError::Interrupted { id: self.id }) } else { Ok(()) }
    }

    /// Sends a batch to the lane.
    fn send(&mut self, batch: Vec<u8>) -> Result<(), SnapshotError> {
        let (answer, written) = oneshot();
        let write = BulkOp::Write { writer: self.writer, bytes: Bytes::from(batch), answer };
        if let Err(closed) = self.log.shared().snapshots.bulk_queue().push(write) {
            self.failed = Some(closed.into());
            return self.check_usable();
        }
        // The lane writes in order and repeats an earlier error, so only the last answer is needed.
        self.written = Some(written);
        Ok(())
    }

    /// Waits until the lane has written everything.
    async fn wait(&mut self) -> Result<(), SnapshotError> {
        let Some(written) = &self.written else { return Ok(()) };
        let answer = self.log.shared().ending.explain(written.get().await).await?;
        self.written = None;
        self.failed = answer.err();
        self.check_usable()
    }
}

/// The records of a batch that every reader of a snapshot accepts.
fn records_of(bytes: &[u8]) -> Result<Vec<&[u8]>, EncodeRefusal> {
    let bad = |cause| EncodeRefusal::BadBatch { cause };
    let batch = Batch::check(bytes).map_err(bad)?;
    if batch.bytes().len() != bytes.len() {
        return Err(bad(DecodeError::TrailingBytes));
    }
    if batch.header().is_control() {
        return Err(EncodeRefusal::ControlBatch);
    }

    batch.records().map_err(bad)?.map(|record| Ok(record.map_err(bad)?.payload())).collect()
}

impl fmt::Debug for SnapshotWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotWriter")
            .field("id", &self.id)
            .field("failed", &self.failed)
            .finish_non_exhaustive()
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        self.log.shared().snapshots.begun().done();
        if self.encoder.is_some() {
            let discard = BulkOp::Discard { writer: self.writer };
            // If the queue is closed, the lane removes the file when it ends.
            let _ = self.log.shared().snapshots.bulk_queue().push(discard);
        }
    }
}
