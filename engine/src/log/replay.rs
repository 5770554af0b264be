//! Everything that a metadata loader needs, as one stream: the bootstrap records or a snapshot, then the log,
//! then what becomes committed later.
//!
//! - The zero checkpoint is never state. Its records are returned as [`Replayed::Bootstrap`], and only if
//!   there is no newer snapshot.
//! - Only records below the high watermark are returned.
//! - Control batches are not returned. Ask the log for voters and kraft.version.
//! - Records of metadata transactions are returned like all others. The loader has to apply the records
//!   between Begin and End as one step.
//! - If a snapshot turns out to be damaged, the replay continues with an older one, or from the start of the
//!   log, if the log contains everything after it: [`Replayed::Restart`]. Open follows the same rule.
//!
//! Each internal step returns something, moves forward, or waits for a change of the log, so that a poll
//! always ends. A replay keeps one snapshot stream or one piece of the log in memory.

use crate::files::snapshot::batches::SnapshotBatch;
use crate::lane::snapshot_reader::SnapshotReader;
use crate::log::handle::MetadataLog;
use crate::log_state::log::Ends;
use crate::recover::decide::choose_snapshot::{Truncation, choose};
use crate::recover::read::log_extent::LogExtent;
use crate::sync::blocking::block_on;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::Isolation;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::fault::SnapshotFault;
use crate::values::snapshot::head::{Inspected, SnapshotHead};
use crate::values::target::target;
use bytes::Bytes;
use kraftlog_codecs::batch::{Batch, BatchHeader, Record};
use kraftlog_codecs::compress::Compression;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::secrets::Length;
use std::fmt;

/// Size of a read from the log. A larger batch is read completely.
const READ_BYTES: usize = 1 << 20;

/// One step of a [`Replay`].
#[non_exhaustive]
pub enum Replayed {
    /// The encoded records of the zero checkpoint, which the first leader has to write into the log. They are
    /// not state. There may be none.
    Bootstrap(Vec<Bytes>),
    /// A snapshot begins. Drop all state. The batches of the snapshot follow.
    Snapshot {
        /// The snapshot.
        id: SnapshotId,
        /// The contents of its header batch.
        head: SnapshotHead,
    },
    /// A batch with metadata records, from the snapshot or from the log.
    Batch(ReplayBatch),
    /// The snapshot has ended and was complete. The state is now that before `id.end_offset`.
    SnapshotEnd {
        /// The snapshot.
        id: SnapshotId,
    },
    /// All batches below the known high watermark were returned. The next step waits for more.
    ///
    /// After a restart, the high watermark is the end of the newest snapshot until the quorum tells more. So records that were
    /// acknowledged before the restart follow only after [`update_high_watermark`](MetadataLog::update_high_watermark).
    ///
    /// The state is now that of a snapshot with this id, which
    /// [`create_snapshot`](MetadataLog::create_snapshot) accepts if there are new records since the last one,
    /// and no metadata transaction is open.
    CaughtUp(SnapshotId),
    /// The current snapshot is damaged. Drop all state. The next steps start with an older snapshot, or with
    /// the first offset of the log.
    Restart {
        /// The damaged snapshot. The log does not list it any more.
        damaged: SnapshotId,
        /// What is wrong with it.
        fault: SnapshotFault,
        /// The snapshot that replaces it; `None` if the log is replayed from its start.
        from: Option<SnapshotId>,
    },
}

impl fmt::Debug for Replayed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Replayed::Bootstrap(records) => {
                let lengths = Vec::from_iter(records.iter().map(|record| Length::of(record)));
                f.debug_tuple("Bootstrap").field(&lengths).finish()
            }
            Replayed::Snapshot { id, head } => {
                f.debug_struct("Snapshot").field("id", id).field("head", head).finish()
            }
            Replayed::Batch(batch) => f.debug_tuple("Batch").field(batch).finish(),
            Replayed::SnapshotEnd { id } => f.debug_struct("SnapshotEnd").field("id", id).finish(),
            Replayed::CaughtUp(id) => f.debug_tuple("CaughtUp").field(id).finish(),
            Replayed::Restart { damaged, fault, from } => f
                .debug_struct("Restart")
                .field("damaged", damaged)
                .field("fault", fault)
                .field("from", from)
                .finish(),
        }
    }
}

/// A batch of metadata records.
#[derive(Clone)]
pub struct ReplayBatch {
    header: BatchHeader,
    bytes: Bytes,
    /// The batch without its compression, if it has one. That is rare, and the box keeps the other batches small.
    decompressed: Option<Box<Result<(BatchHeader, Bytes), DecodeError>>>,
    snapshot: Option<SnapshotId>,
    /// Records below this offset were returned before.
    from: Offset,
}

impl fmt::Debug for ReplayBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplayBatch")
            .field("header", &self.header)
            .field("bytes", &Length::of(&self.bytes))
            .field("snapshot", &self.snapshot)
            .field("from", &self.from)
            .finish_non_exhaustive()
    }
}

impl ReplayBatch {
    #[inline(always)]
    fn new(header: BatchHeader, bytes: Bytes, snapshot: Option<SnapshotId>, from: Offset) -> ReplayBatch {
        let is_plain = header.compression() == Ok(Compression::None);
        let decompressed = if is_plain { None } else { Some(Box::new(decompress(&bytes))) };
        ReplayBatch { header, bytes, decompressed, snapshot, from }
    }

    /// The header of the batch.
    #[inline]
    pub fn header(&self) -> &BatchHeader {
        &self.header
    }

    /// The complete batch, as it is stored. It shares the buffer of the read that has found it, and keeps all of that buffer. Copy what you
    /// keep for long.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The snapshot that contains the batch; `None` for a batch of the log.
    pub fn snapshot(&self) -> Option<SnapshotId> {
        self.snapshot
    }

    /// The records that were not returned before, borrowed. Offsets are log offsets, except in a snapshot,
    /// where they start at 0. A compressed batch is read, too, if it has at most 8 MiB without its compression.
    ///
    /// # Errors
    /// [`DecodeError`] if the batch is not one that KRaft writes. Each record may be an error too.
    #[inline]
    pub fn records(&self) -> Result<impl Iterator<Item = Result<Record<'_>, DecodeError>>, DecodeError> {
        let from = self.from.0;
        let records = self.plain()?.records()?;
        Ok(records.filter(move |record| !matches!(record, Ok(record) if record.offset < from)))
    }

    /// The offset of the first record that was not returned before.
    pub(crate) fn first_new_offset(&self) -> Offset {
        self.from
    }

    /// The bytes of [`plain`](Self::plain), if that is no error.
    pub(crate) fn plain_bytes(&self) -> &Bytes {
        match self.decompressed.as_deref() {
            Some(Ok((_, bytes))) => bytes,
            None | Some(Err(_)) => &self.bytes,
        }
    }

    /// The batch without its compression.
    #[inline]
    pub(crate) fn plain(&self) -> Result<Batch<'_>, DecodeError> {
        match self.decompressed.as_deref() {
            None => Ok(Batch::with_header(self.header, &self.bytes)),
            Some(Ok((header, bytes))) => Ok(Batch::with_header(*header, bytes)),
            Some(Err(cause)) => Err(*cause),
        }
    }
}

#[cold]
fn decompress(compressed: &[u8]) -> Result<(BatchHeader, Bytes), DecodeError> {
    let plain = Bytes::from(Batch::parse(compressed)?.decompressed()?.unwrap_or_else(|| compressed.to_vec()));
    Ok((BatchHeader::parse(&plain)?, plain))
}

enum State {
    /// Nothing is chosen yet.
    Begin,
    Snapshot(Box<SnapshotReader>),
    /// The caller reads this snapshot.
    Offered(SnapshotId),
    /// Batches of the log that were read and not returned yet.
    Log(Bytes),
}

/// Snapshot and log as one stream. It keeps the log open.
pub struct Replay {
    log: MetadataLog,
    /// The first offset that was not returned; `None` without any state.
    next: Option<Offset>,
    isolation: Isolation,
    state: State,
    caught_up: Option<Offset>,
    /// The snapshot of which the caller has only a part, after an error of the disk.
    interrupted: Option<SnapshotId>,
    /// Snapshots that were found damaged.
    damaged: Vec<(SnapshotId, SnapshotFault)>,
    /// The log start at the last choice of a snapshot.
    chosen_at: Offset,
    offers_snapshots: bool,
}

impl MetadataLog {
    /// Replays the state. `from` is the first offset that the caller has not applied; `None` means that the
    /// caller has no state. The replay starts with the newest snapshot if the caller has no state, or if
    /// `from` is below the log start.
    ///
    /// - Only records below the high watermark are returned, and no control records.
    /// - Apply the records of a metadata transaction, between Begin and End, as one step.
    /// - [`Replayed::Snapshot`] and [`Replayed::Restart`] mean: forget the state so far.
    pub fn replay(&self, from: Option<Offset>) -> Replay {
        Replay {
            log: self.clone(),
            next: from,
            isolation: Isolation::Committed,
            state: State::Begin,
            caught_up: None,
            interrupted: None,
            damaged: Vec::new(),
            chosen_at: Offset::ZERO,
            offers_snapshots: false,
        }
    }
}

impl Replay {
    /// The next step. Waits if all committed batches were returned.
    ///
    /// # Errors
    /// [`LogError`]. After an error of the disk, call again to repeat the step.
    ///
    /// # Cancel safety
    /// If the future is dropped, nothing is lost.
    pub async fn next(&mut self) -> Result<Replayed, LogError> {
        match self.next_in_memory() {
            Some(batch) => Ok(Replayed::Batch(batch)),
            None => self.next_step().await,
        }
    }

    /// The next step, if that is a batch of the last read. Most steps are, and this is all that they cost.
    // As a call, it would write the batch to memory, and its caller would wait for that to copy it.
    #[inline(always)]
    pub(crate) fn next_in_memory(&mut self) -> Option<ReplayBatch> {
        let (State::Log(read), Some(next)) = (&mut self.state, &mut self.next) else { return None };
        if self.log.shared().ending.get().is_some() {
            return None;
        }

        loop {
            let header = *Batch::parse(read).ok()?.header();
            let (bytes, from) = (read.split_to(header.size()), *next);
            *next = Offset(header.next_offset()).max(from);

            if !header.is_control() && *next > from {
                return Some(ReplayBatch::new(header, bytes, None, from));
            }
        }
    }

    async fn next_step(&mut self) -> Result<Replayed, LogError> {
        loop {
            self.log.shared().check_open()?;
            let step = match &mut self.state {
                State::Begin => self.begin().await?,
                State::Snapshot(_) => Some(self.snapshot_step().await?),
                State::Offered(id) => unreachable!("snapshot {id} has not ended"),
                State::Log(_) => self.log_step().await?,
            };
            if let Some(step) = step {
                return Ok(step);
            }
        }
    }

    /// As [`next`](Self::next), blocking this thread.
    ///
    /// # Errors
    /// Those of [`next`](Self::next).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn next_blocking(&mut self) -> Result<Replayed, LogError> {
        let log = self.log.clone();
        block_on(&*log.shared().rt, self.next())
    }

    /// The first offset that was not returned yet; `None` while the caller has no state.
    pub fn next_offset(&self) -> Option<Offset> {
        self.next
    }

    /// A second replay that continues at the same place. The last step must be a batch of the log.
    pub(crate) fn bookmark(&self) -> Replay {
        let State::Log(read) = &self.state else { unreachable!("the log is being read") };
        Replay { state: State::Log(read.clone()), ..self.log.replay(self.next) }
    }

    /// Also returns the records after the high watermark. It does not notice a truncation, so use it only up to [`Replayed::CaughtUp`], and
    /// build no state from it.
    pub(crate) fn with_uncommitted(self) -> Replay {
        Replay { isolation: Isolation::Uncommitted, ..self }
    }

    /// For a caller that reads snapshots itself. [`Replayed::Snapshot`] has an empty head, and the next call must be
    /// [`end_offered`](Self::end_offered).
    pub(crate) fn offering_snapshots(self) -> Replay {
        Replay { offers_snapshots: true, ..self }
    }

    /// The step that follows from the caller's read of the snapshot. `None` if the log does not list it any more.
    pub(crate) fn end_offered(
        &mut self,
        read: Result<(), SnapshotError>,
    ) -> Result<Option<Replayed>, LogError> {
        let State::Offered(id) = self.state else { unreachable!("a snapshot was offered") };
        match self.end_snapshot(id, read) {
            Err(LogError::Snapshot(SnapshotError::Unknown { .. })) => Ok(None),
            step => step.map(Some),
        }
    }

    async fn begin(&mut self) -> Result<Option<Replayed>, LogError> {
        let start = self.log.start_offset();
        if self.next.is_some_and(|next| next >= start) {
            self.state = State::Log(Bytes::new());
            return Ok(None);
        }
        let from = self.choose()?;
        // No other snapshot begins, which would tell the caller to drop its state.
        if let Some(damaged) = self.interrupted.take_if(|_| from.is_none_or(|id| id == SnapshotId::ZERO)) {
            return Ok(Some(Replayed::Restart { damaged, fault: SnapshotFault::Removed, from }));
        }
        let Some(id) = from else {
            self.next = Some(start);
            self.state = State::Log(Bytes::new());
            return Ok(None);
        };
        if self.offers_snapshots && id != SnapshotId::ZERO {
            self.drop_state(State::Offered(id));
            return Ok(Some(Replayed::Snapshot { id, head: SnapshotHead::default() }));
        }
        let reader = match self.log.open_snapshot(id).await {
            Ok(reader) => reader,
            Err(SnapshotError::Invalid { fault, .. }) => return self.restart(id, fault).map(Some),
            // The log does not list it any more, so the next choice is another one.
            Err(SnapshotError::Unknown { .. }) => return Ok(None),
            Err(error) => return Err(error.into()),
        };
        if id == SnapshotId::ZERO {
            return self.bootstrap(reader).await.map(Some);
        }
        let head = reader.head().clone();
        self.drop_state(State::Snapshot(Box::new(reader)));
        Ok(Some(Replayed::Snapshot { id, head }))
    }

    /// The newest snapshot that can be used, by the rules of open; `None` if the log is replayed from offset
    /// 0.
    fn choose(&mut self) -> Result<Option<SnapshotId>, LogError> {
        let mut found: Vec<Inspected> = Vec::new();
        // In one step: a received snapshot may replace the log.
        let (known, ends) = self.log.shared().log_state.with(|log_state| {
            let known: Vec<(SnapshotId, u64)> = log_state.snapshots().known().collect();
            (known, log_state.ends())
        });

        // A damaged snapshot can be written again with the same id, and the cleaning may then leave no other one.
        if std::mem::replace(&mut self.chosen_at, ends.start) != ends.start {
            self.damaged.clear();
        }

        let is_damaged = |id| self.damaged.iter().any(|(damaged, _)| *damaged == id);
        for (id, len) in known {
            if !is_damaged(id) {
                // Only the fact that there is no fault matters here.
                found.push(Inspected { id, len, content: Ok(SnapshotHead::default()) });
            }
        }
        for (id, fault) in &self.damaged {
            found.push(Inspected { id: *id, len: 0, content: Err(fault.clone()) });
        }
        // The epochs were compared at open.
        let log = LogExtent { first_base: ends.start, end: ends.end, last_epoch: Epoch(i32::MAX) };
        let plan = choose(log, &found, &[], Truncation::default()).map_err(LogError::NoUsableSnapshot)?;
        Ok(plan.latest)
    }

    async fn bootstrap(&mut self, mut reader: SnapshotReader) -> Result<Replayed, LogError> {
        let mut records = Vec::new();
        loop {
            match reader.next_batch().await {
                Ok(Some(batch)) if batch.is_control() => {}
                Ok(Some(batch)) => collect(&batch, &mut records)?,
                Ok(None) => break,
                Err(SnapshotError::Invalid { fault, .. }) => return self.restart(SnapshotId::ZERO, fault),
                Err(error) => return Err(error.into()),
            }
        }
        self.next = Some(Offset::ZERO);
        self.state = State::Log(Bytes::new());
        Ok(Replayed::Bootstrap(records))
    }

    async fn snapshot_step(&mut self) -> Result<Replayed, LogError> {
        loop {
            let State::Snapshot(reader) = &mut self.state else { unreachable!("a snapshot is being read") };
            let id = reader.id();
            match reader.next_batch().await {
                Ok(Some(batch)) if batch.is_control() => {}
                Ok(Some(batch)) => {
                    let (header, bytes) = (*batch.header(), batch.bytes().clone());
                    return Ok(Replayed::Batch(ReplayBatch::new(header, bytes, Some(id), Offset::ZERO)));
                }
                ended => return self.end_snapshot(id, ended.map(drop)),
            }
        }
    }

    fn end_snapshot(
        &mut self,
        id: SnapshotId,
        read: Result<(), SnapshotError>,
    ) -> Result<Replayed, LogError> {
        match read {
            Ok(()) => {
                self.next = Some(id.end_offset);
                self.state = State::Log(Bytes::new());
                Ok(Replayed::SnapshotEnd { id })
            }
            Err(SnapshotError::Invalid { fault, .. }) => self.restart(id, fault),
            Err(error) => {
                // A reader returns its error forever, so the next step needs a new one.
                self.drop_state(State::Begin);
                self.interrupted = Some(id);
                Err(error.into())
            }
        }
    }

    /// Replaces a damaged snapshot, if the log can be replayed without it.
    fn restart(&mut self, damaged: SnapshotId, fault: SnapshotFault) -> Result<Replayed, LogError> {
        tracing::error!(target: target!(), id = %damaged, %fault, "snapshot cannot be used");
        self.damaged.push((damaged, fault.clone()));
        self.drop_state(State::Begin);
        let from = self.choose()?;
        Ok(Replayed::Restart { damaged, fault, from })
    }

    /// The caller has no state from now on.
    fn drop_state(&mut self, state: State) {
        self.next = None;
        self.caught_up = None;
        self.interrupted = None;
        self.state = state;
    }

    async fn log_step(&mut self) -> Result<Option<Replayed>, LogError> {
        if let Some(batch) = self.next_in_memory() {
            return Ok(Some(Replayed::Batch(batch)));
        }

        let State::Log(read) = &self.state else { unreachable!("the log is being read") };
        let Some(next) = self.next else { unreachable!("the log is read from an offset") };
        if read.is_empty() {
            return self.read_log(next).await;
        }
        // The bytes are no batch, or else the log was closed, which the next step reports.
        Batch::parse(read).map(|_| None).map_err(|cause| LogError::BadBatch { offset: next, cause })
    }

    /// Reads batches from `next` on. If there are none, reports this once, then waits for a change.
    async fn read_log(&mut self, next: Offset) -> Result<Option<Replayed>, LogError> {
        let shared = self.log.shared();
        // Taken before the read, so that a change since then ends the wait.
        let (fenced, before) = (shared.fenced().cloned(), self.log.ends());
        if next < before.start {
            self.state = State::Begin;
            return Ok(None);
        }
        match self.log.read(next, self.isolation, READ_BYTES).await {
            Ok(fetched) if fetched.next > next => {
                self.state = State::Log(fetched.bytes);
                return Ok(None);
            }
            // Nothing is committed after `next`, or only part of a batch, or it is not durable in a fenced
            // log.
            Ok(_) => {}
            Err(LogError::OutOfRange { start, .. }) if next < start => return Ok(None),
            Err(error) => return Err(error),
        }
        let is_complete = shared.fenced().is_none() || next >= before.high_watermark;
        if is_complete && self.caught_up != Some(next) {
            self.caught_up = Some(next);
            return Ok(Some(Replayed::CaughtUp(self.id_at(next))));
        }
        if let Some(fenced) = fenced {
            return Err(fenced.into());
        }
        let changed = |now: Ends| {
            let has_moved = now.high_watermark > before.high_watermark || now.start > before.start;
            (has_moved || shared.fenced().is_some()).then_some(())
        };
        let next_commit = Offset(before.high_watermark.0.saturating_add(1));
        self.log.wait_from(next_commit, changed).await?;
        Ok(None)
    }

    /// The id of a snapshot of everything below `end`.
    fn id_at(&self, end: Offset) -> SnapshotId {
        SnapshotId { end_offset: end, epoch: self.log.epoch_at(end - 1).unwrap_or(Epoch::ZERO) }
    }
}

impl fmt::Debug for Replay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Replay")
            .field("next", &self.next)
            .field("caught_up", &self.caught_up)
            .field("damaged", &self.damaged)
            .finish_non_exhaustive()
    }
}

/// Adds the values of the records to `records`, without a copy.
fn collect(batch: &SnapshotBatch, records: &mut Vec<Bytes>) -> Result<(), LogError> {
    let bad = |cause| LogError::BadBatch { offset: Offset(batch.header().base_offset), cause };
    for record in batch.records().map_err(bad)? {
        let value = record.map_err(bad)?.value.unwrap_or_default();
        records.push(batch.bytes().slice_ref(value));
    }
    Ok(())
}
