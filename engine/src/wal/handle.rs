//! The handle of a WAL.

use crate::files::dir::MetadataDir;
use crate::lane::shared::ops::PurgeTo;
use crate::metrics::Metrics;
use crate::store::handle::{Store, bound, check_count, translate_append_error};
use crate::store::open::lock_dir;
use crate::store::snapshot::{SnapshotReader, SnapshotWriter};
use crate::store::ticket::Ticket;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, SnapshotId};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::open_report::OpenReport;
use crate::values::outcome::store_error::StoreError;
use crate::wal::options::WalOptions;
use crate::wal::records::Records;
use bytes::Bytes;
use kraftlog_codecs::batch::data_record_bytes;
use std::ops::Range;
use std::path::Path;

/// A write-ahead log with group commit. A *record* is any bytes, or none, and its *offset* counts from 0.
///
/// ```
/// # let folder = tempfile::tempdir()?;
/// # let dir = folder.path().join("jobs");
/// # kraftlog::io::rt::block_on(async {
/// let wal = kraftlog::Wal::open(dir).await?; // creates the directory, or recovers from any crash
/// let first = wal.append(["a", "b"]).await?; // durable on return
///
/// let mut records = wal.records_from(first); // follows the end of the log
/// let job = records.next().await.expect("the WAL is open")?;
/// assert_eq!((job.offset, &job.bytes[..]), (0, &b"a"[..]));
///
/// let position = job.offset + 1; // without a saved state, a consumer begins at `wal.offsets().start`
/// wal.save_state(position.to_be_bytes()).await?; // `state` returns it after a restart
/// wal.purge_before(position).await?;
/// wal.close().await
/// # })?;
/// # Ok::<(), std::io::Error>(())
/// ```
///
/// Clones share the log, and any task or thread may use them at the same time. The log has its own threads, so
/// its futures run on any executor, or in [`block_on`](crate::io::rt::block_on). Dropping the last clone closes it
/// in the background; [`close`](Wal::close) also waits, and reports errors.
///
/// Each error converts to an [`io::Error`](std::io::Error). After a failed fsync, all writes fail with the kind
/// [`Fenced`](crate::ErrorKind::Fenced) until you close the WAL and open it again.
///
/// # A state with snapshots
///
/// To rebuild a state, load the snapshot, and apply the records after it:
///
/// ```
/// use kraftlog::{EngineError, Wal};
///
/// /// Here, the state is all records joined together.
/// async fn load(wal: &Wal) -> Result<Vec<u8>, EngineError> {
///     let (mut state, from) = match wal.open_snapshot().await? {
///         Some(snapshot) => (snapshot.reader.read_to_end().await?, snapshot.end),
///         None => (Vec::new(), 0),
///     };
///     let mut records = wal.records_from(from).until(wal.offsets().end);
///     while let Some(record) = records.next().await {
///         state.extend_from_slice(&record?.bytes);
///     }
///     Ok(state)
/// }
///
/// /// `state` includes exactly the records below `end`.
/// async fn compact(wal: &Wal, state: &[u8], end: u64) -> Result<(), EngineError> {
///     let mut snapshot = wal.create_snapshot(end).await?;
///     snapshot.write_all(state).await?;
///     snapshot.freeze().await?;
///     wal.purge_to_snapshot().await?;
///     Ok(())
/// }
/// # let folder = tempfile::tempdir()?;
/// # kraftlog::io::rt::block_on(async {
/// # let wal = Wal::open(folder.path()).await?;
/// # wal.append(["a", "b"]).await?;
/// # compact(&wal, b"a", 1).await?;
/// # assert_eq!(load(&wal).await?, b"ab");
/// # wal.close().await
/// # })?;
/// # Ok::<(), std::io::Error>(())
/// ```
///
/// # A full disk
///
/// Appends then fail with the kind [`Retry`](crate::ErrorKind::Retry). Reads, `save_state`, and purges still work.
/// So does a snapshot of almost 1 MiB, for which the WAL reserves space.
#[derive(Debug, Clone)]
#[doc(alias("write-ahead log", "journal", "queue"))]
pub struct Wal {
    pub(crate) store: Store,
    /// The epoch of all new batches. It is 1, unless an earlier release began one at each open.
    epoch: Epoch,
}

/// The snapshot of a [`Wal`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Snapshot {
    /// The snapshot includes the records below this offset. Continue with [`Wal::records_from`] here.
    pub end: u64,
    /// Its bytes.
    pub reader: SnapshotReader,
}

impl WalOptions {
    /// As [`Wal::open`], with these options.
    ///
    /// # Errors
    /// The same as for [`Wal::open`].
    pub async fn open(&self, path: impl AsRef<Path>) -> Result<Wal, EngineError> {
        let dir = lock_dir(path.as_ref().to_path_buf(), self.backend).await?;
        Ok(self.open_in(dir).await?.0)
    }

    /// Opens a directory that you have locked already, for example on a [`LocalExecutor`](crate::io::LocalExecutor)
    /// or a simulated machine. `dir` determines the back end. Also returns what the recovery found.
    ///
    /// # Errors
    /// The same as for [`Wal::open`].
    pub async fn open_in(&self, dir: MetadataDir) -> Result<(Wal, OpenReport), EngineError> {
        let (store, report) = Store::open(dir, self.config().with_salvage(self.salvage)).await?;
        Ok((Wal::new(store), report))
    }
}

impl Wal {
    /// Opens the WAL in the directory `path`, and recovers it from any crash. Creates the directory and its parents
    /// if they are missing. [`WalOptions`] has the settings.
    ///
    /// # Errors
    /// The kind [`Locked`](crate::ErrorKind::Locked) if the directory is in use, [`Refused`](crate::ErrorKind::Refused)
    /// if it contains another kind of log, and [`Corrupt`](crate::ErrorKind::Corrupt) if acknowledged data is
    /// damaged or missing. These change nothing.
    pub async fn open(path: impl AsRef<Path>) -> Result<Wal, EngineError> {
        WalOptions::default().open(path).await
    }

    pub(crate) fn new(store: Store) -> Wal {
        let epoch = store.log.last_epoch().max(Epoch(1));
        store.log.lead_without_quorum(epoch);
        Wal { store, epoch }
    }

    /// Appends the records, waits until they are durable, and returns the offset of the first one. The others have
    /// the following offsets. They survive a crash together, or not at all.
    ///
    /// Concurrent appends share one fsync. To keep many in flight from one task, use [`submit`](Wal::submit).
    ///
    /// # Errors
    /// The same as for [`submit`](Wal::submit) and [`Ticket::durable`].
    ///
    /// # Cancel safety
    /// The records may be appended anyway.
    pub async fn append<R: AsRef<[u8]>>(
        &self,
        records: impl IntoIterator<Item = R>,
    ) -> Result<u64, EngineError> {
        let ticket = self.submit(records).await?;
        ticket.durable().await?;
        Ok(ticket.range().start)
    }

    /// Queues the records after those of all earlier calls, and returns a ticket without waiting for the disk. It
    /// waits only while the [queue](WalOptions::queue_bytes_max) is full. An append without records does nothing.
    ///
    /// # Errors
    /// [`StoreError::AppendTooLarge`] above 2 GiB. If an earlier append was lost, and nobody has received that
    /// error yet, this call returns it. Nothing is queued after an error.
    ///
    /// # Cancel safety
    /// Dropping the future appends nothing.
    #[doc(alias("pipeline", "enqueue"))]
    pub async fn submit<R: AsRef<[u8]>>(
        &self,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Ticket, EngineError> {
        let queued = self.store.log.append_records_when_possible(self.epoch, within_limit(records)?);
        match queued.await {
            Ok(ticket) => Ok(Ticket::new(ticket)),
            Err(error) => self.end_if_empty(error).map(Ticket::empty),
        }
    }

    /// As [`append`](Wal::append), but blocks this thread. That is faster than `block_on`: if the log is idle,
    /// this thread writes the records itself.
    ///
    /// # Errors
    /// The same as for [`append`](Wal::append).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](crate::io::LocalExecutor), if it has one.
    pub fn append_blocking<R: AsRef<[u8]>>(
        &self,
        records: impl IntoIterator<Item = R>,
    ) -> Result<u64, EngineError> {
        match self.store.log.append_records_and_wait(self.epoch, within_limit(records)?) {
            Ok(appended) => Ok(appended.first.position()),
            Err(error) => self.end_if_empty(error),
        }
    }

    fn end_if_empty(&self, error: AppendError) -> Result<u64, EngineError> {
        if !matches!(error, AppendError::Empty) {
            return Err(translate_append_error(error));
        }
        self.store.log.check_writable()?;
        Ok(self.store.queued_range().end.position())
    }

    /// The durable records from `offset` on, in order. The stream waits for new records, and ends after the last
    /// one when the WAL is closed. To stop earlier, use [`Records::until`].
    ///
    /// A stream that needs a purged record fails with the kind [`Purged`](crate::ErrorKind::Purged); it never
    /// skips one. An `offset` beyond the end of the log is an error, too.
    #[doc(alias("read", "replay", "subscribe", "tail", "iter"))]
    pub fn records_from(&self, offset: u64) -> Records {
        Records::new(&self.store, bound(offset))
    }

    /// The offsets of the records that can be read: from the first one that is not purged, to the end of the
    /// durable ones. It is `0..0` in a new WAL.
    pub fn offsets(&self) -> Range<u64> {
        let ends = self.store.log.ends();
        ends.start.position()..ends.durable_end.position()
    }

    /// Replaces a small state of yours, such as the position of a consumer, with one fsync. On return it is
    /// durable. A crash leaves the old state or the new one.
    ///
    /// It is written after all earlier appends, but also if one of them has failed. If the state depends on queued
    /// records, [`flush`](Wal::flush) first.
    ///
    /// # Errors
    /// [`StoreError::StateTooLarge`] above 1 MiB. After an error of the disk, the next open finds either state.
    ///
    /// # Cancel safety
    /// The state may be saved anyway.
    #[doc(alias("cursor", "position"))]
    pub async fn save_state(&self, state: impl AsRef<[u8]>) -> Result<(), EngineError> {
        self.store.save_hard_state(state.as_ref()).await
    }

    /// The bytes of the last [`save_state`](Wal::save_state), also from before a restart. `None` if there was none.
    pub fn state(&self) -> Option<Bytes> {
        self.store.hard_state()
    }

    /// Begins a snapshot of a state that includes exactly the records below `end`. It purges nothing. The WAL keeps
    /// only its newest snapshot.
    ///
    /// # Errors
    /// [`StoreError::Purged`] or [`StoreError::BeyondEnd`] if `end` is outside of the log; errors of the disk.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no file.
    #[doc(alias("checkpoint"))]
    pub async fn create_snapshot(&self, end: u64) -> Result<SnapshotWriter, EngineError> {
        let (log, end_offset) = (&self.store.log, bound(end));
        if end_offset > log.durable_end() {
            log.wait_for_queue().await?;
        }

        let Range { start, end: log_end } = self.offsets();
        if end < start {
            return Err(StoreError::Purged { position: end, start }.into());
        }
        if end > log_end {
            return Err(StoreError::BeyondEnd { position: end, end: log_end }.into());
        }

        let epoch = log.epoch_at(end_offset - 1).unwrap_or(self.epoch);
        self.store.create_snapshot(SnapshotId { end_offset, epoch }).await
    }

    /// Opens the newest snapshot. `None` if there is none, or if it is lost but no record was ever purged. Then
    /// read from offset 0, so that missing records are an error.
    ///
    /// # Errors
    /// The kind [`Corrupt`](crate::ErrorKind::Corrupt) if it is damaged or missing.
    pub async fn open_snapshot(&self) -> Result<Option<Snapshot>, EngineError> {
        let reader = self.store.open_snapshot().await?;
        Ok(reader.map(|reader| Snapshot { end: reader.id().end_offset.position(), reader }))
    }

    /// Purges exactly the records below `offset`, and returns the new first offset. It is durable on return, after
    /// one fsync; the files are deleted in the background. An `offset` that is purged already changes nothing.
    ///
    /// Use it for records that you no longer need, as in a queue. If the WAL has a snapshot, the purge stops at the
    /// end of that snapshot, because your state needs the later records. If you rebuild a state from this WAL, call
    /// [`purge_to_snapshot`](Wal::purge_to_snapshot) instead, which is also safe before the first snapshot. While you
    /// write the first snapshot, a purge stops at the end of that one.
    ///
    /// Two cases take longer. The first purge after an open reads the snapshot, to check that it is intact. With
    /// less than 64 MiB of free space, a purge waits until its files are deleted.
    ///
    /// # Errors
    /// [`StoreError::BeyondEnd`]. The kind [`Corrupt`](crate::ErrorKind::Corrupt) if the snapshot is damaged.
    ///
    /// # Cancel safety
    /// The records may be purged anyway.
    #[doc(alias("free_before", "truncate", "trim"))]
    pub async fn purge_before(&self, offset: u64) -> Result<u64, EngineError> {
        self.store.purge(PurgeTo::Offset(bound(offset))).await
    }

    /// Purges the records that the newest snapshot includes, and returns the new first offset. Without a snapshot,
    /// it purges nothing. Otherwise it is like [`purge_before`](Wal::purge_before).
    ///
    /// # Errors
    /// The kind [`Corrupt`](crate::ErrorKind::Corrupt) if the snapshot is damaged.
    #[doc(alias("compact"))]
    pub async fn purge_to_snapshot(&self) -> Result<u64, EngineError> {
        self.store.purge_to_snapshot().await
    }

    /// Waits until all earlier appends are durable.
    ///
    /// # Errors
    /// [`LogError::AppendLost`] if an append has failed, and no caller had received that error yet.
    #[doc(alias("sync", "fsync"))]
    pub async fn flush(&self) -> Result<(), EngineError> {
        self.store.log.flush().await.map_err(LogError::into)
    }

    /// Makes the queued appends durable, closes the WAL for all clones, and unlocks the directory. Later calls
    /// fail with the kind [`Fenced`](crate::ErrorKind::Fenced), except that a second `close` repeats the result of
    /// the first. A process that ends without it loses nothing that was durable.
    ///
    /// # Errors
    /// The same as for [`flush`](Wal::flush). The WAL is closed anyway.
    pub async fn close(&self) -> Result<(), EngineError> {
        self.store.close().await
    }

    /// Counters and latencies since the open.
    pub fn metrics(&self) -> &Metrics {
        self.store.log.metrics()
    }

    /// Gives the [`metrics`](Wal::metrics) to the recorder of the `metrics` crate, with these labels on each series.
    /// Call it before each scrape.
    #[cfg(feature = "metrics")]
    pub fn publish_metrics(&self, labels: &[(&str, &str)]) {
        self.store.log.publish_metrics_with(labels);
    }
}

fn within_limit<I: IntoIterator>(records: I) -> Result<I::IntoIter, StoreError> {
    let records = records.into_iter();
    check_count(&records, data_record_bytes(0, 0) as u64)?;
    Ok(records)
}
