//! The state of a cluster at an offset or a time: the newest snapshot up to that point, then the log.
//!
//! The state is the result of consecutive records: if one is missing, there is none. Only a damaged or lost end is accepted, and reported.
//! Whether the last records are committed is not known.

use super::chain::{Chain, Sequence, Stop};
use super::finding::Finding;
use super::kind::Kind;
use super::load::Load;
use super::progress::{Progress, Task};
use super::state_files::StateFiles;
use kraftlog_codecs::batch::Batch;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::inspect_snapshot;
use kraftlog_core::snapshot::SnapshotFault;
use kraftlog_core::{Epoch, EpochEnd, Offset, SnapshotId};
use kraftlog_image::{Image, ReplayError, Replayer};
use kraftlog_io::disk::BoxFuture;
use kraftlog_io::{Disk, IoError};
use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// A running node can delete or truncate a file while it is read.
const ATTEMPTS_MAX: usize = 3;

/// The last record to include.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Point {
    /// The last one that the files have.
    End,
    /// The one with this offset.
    Offset(Offset),
    /// The last one up to this time, in milliseconds since 1970.
    TimeMs(i64),
}

/// A state, and what it may lack.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct State {
    /// The result of the records.
    pub image: Image,
    /// The offset after the last record that was read.
    pub end: Offset,
    /// Where a transaction begins that has not ended. The image does not have its records.
    pub open_transaction: Option<Offset>,
    /// The point that was asked for.
    pub point: Point,
    /// False if the files end before the point.
    pub is_at_point: bool,
    /// The damage or the torn write at which the reading has ended.
    pub stopped_at: Option<Finding>,
    /// What else says that records of the directory are damaged or missing, or that it was not checked.
    pub doubts: Vec<Finding>,
    /// From `meta.properties`. A single file has none.
    pub cluster_id: Option<String>,
    /// The offsets of the batch, if the point is inside one. Such a state can have only a part of a request.
    pub split_batch: Option<Range<Offset>>,
}

impl State {
    /// The damaged batch at which the reading has ended, so that the state may lack committed records. A torn write is no such damage.
    pub fn damaged_end(&self) -> Option<&Finding> {
        self.stopped_at.as_ref().filter(|finding| may_hide_records(finding))
    }
}

/// Why there is no state.
#[derive(Debug, Clone, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum StateError {
    #[error("{} has no segment and no snapshot; name the metadata log directory of a node", dir.display())]
    NoFiles { dir: PathBuf, doubts: Vec<Finding> },
    #[error("the oldest state is at offset {last}; name a later point")]
    TooEarly { last: Offset, time_ms: i64 },
    #[error("its records end at offset {}; name an earlier point", *end - 1)]
    TooLate { end: Offset, stopped_at: Option<Box<Finding>> },
    /// `path` is the segment after the gap.
    #[error("{}: offsets {} to {} are missing", path.display(), offsets.start, offsets.end - 1)]
    Missing { path: PathBuf, offsets: Range<Offset>, damage: Option<Box<Finding>> },
    #[error("{}: the snapshot is {}", path.display(), if source.is_not_understood() { "of a newer Kafka" } else { "damaged or incomplete" })]
    Snapshot { path: PathBuf, source: SnapshotFault },
    #[error("{}: the snapshot is damaged or incomplete at byte {position}", path.display())]
    SnapshotGap { path: PathBuf, position: u64 },
    #[error("{}", path.display())]
    Replay { path: PathBuf, source: ReplayError },
    #[error(transparent)]
    Io(#[from] IoError),
    /// The files are those of a WAL or a Raft store.
    #[error(transparent)]
    WrongKind(Box<OpenError>),
}

/// Builds the state from a log directory, its partition directory, a folder with segments and snapshots, or one such file.
///
/// # Errors
/// [`StateError`].
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn state_at(
    disk: &dyn Disk,
    path: &Path,
    point: Point,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<State, StateError> {
    state_at_with_threads(disk, path, point, NonZeroUsize::MIN, progress).await
}

/// As [`state_at`], and loads the snapshot on up to this many threads. With more than one, the call blocks while it loads, and the disk
/// must work on any thread, as [`PortableDisk`](kraftlog_io::PortableDisk) does. In tokio, call it inside `spawn_blocking`.
///
/// # Errors
/// [`StateError`]. They do not depend on the number of threads.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn state_at_with_threads(
    disk: &dyn Disk,
    path: &Path,
    point: Point,
    threads: NonZeroUsize,
    progress: &(dyn Fn(Progress) + Sync),
) -> Result<State, StateError> {
    let mut attempts = 1;
    loop {
        let files = StateFiles::read(disk, path, progress).await?;
        match build(Load { disk, threads, progress }, &files, point).await {
            Err(StateError::Io(_) | StateError::Missing { .. } | StateError::Snapshot { .. })
                if files.is_in_use && attempts < ATTEMPTS_MAX =>
            {
                attempts += 1
            }
            built => return built,
        }
    }
}

/// Reads one snapshot file, and checks it while it builds the image. `id` becomes its provenance; [`state_at`] takes it from the name of the
/// file instead, but reads the file twice. `threads` is as for [`state_at_with_threads`].
///
/// # Errors
/// [`StateError`]. They do not depend on the number of threads.
///
/// # Cancel safety
/// Dropping the future has no effect.
pub async fn snapshot_image(
    disk: &dyn Disk,
    path: &Path,
    id: SnapshotId,
    threads: NonZeroUsize,
) -> Result<Image, StateError> {
    image_of(Load { disk, threads, progress: &|_| {} }, id, path).await
}

pub(super) async fn image_of(load: Load<'_>, id: SnapshotId, path: &Path) -> Result<Image, StateError> {
    let refused = |source| StateError::Replay { path: path.to_path_buf(), source };
    let mut next = 0;
    let loading = load.snapshot(id, path, |loader, position, header, batch| {
        if std::mem::replace(&mut next, header.next_offset()) != header.base_offset {
            return Err(StateError::SnapshotGap { path: path.to_path_buf(), position });
        }
        loader.apply_packed(batch).map_err(refused)
    });
    match loading.await {
        Ok(loaded) => loaded.map_err(refused),
        Err(Stop::Visitor(error)) => Err(error),
        Err(Stop::Snapshot(source)) => Err(StateError::Snapshot { path: path.to_path_buf(), source }),
        Err(Stop::Io(error)) => Err(error.into()),
    }
}

#[inline(never)]
fn build<'a>(
    load: Load<'a>,
    files: &'a StateFiles,
    point: Point,
) -> BoxFuture<'a, Result<State, StateError>> {
    Box::pin(async move {
        let report = &files.report;
        let mut doubts = files.doubts()?;
        let snapshot = choose_snapshot(load.disk, files, point).await?;
        let is_replaced =
            report.is_replaced && snapshot.as_ref().map(|(id, _)| id) == report.map.snapshots.last();
        let chain = Chain::new(snapshot, if is_replaced { Vec::new() } else { report.map.runs() });
        let mut log = Log {
            replayer: Replayer::default(),
            point,
            is_after_time: false,
            segment: PathBuf::new(),
            staged_epoch: i32::MIN,
            split_batch: None,
        };
        log.read(load, &chain).await.map_err(|error| match error {
            StateError::Missing { path, offsets, .. } => {
                StateError::Missing { path, damage: damage_at(files, offsets.start).map(Box::new), offsets }
            }
            other => other,
        })?;
        let (end, is_at_point) = (Offset(log.replayer.next_offset()), log.is_at_point());
        let stopped_at = damage_at(files, end).filter(|_| !is_at_point);
        let has_later_snapshot = files.snapshots.last().is_some_and(|(id, _)| id.end_offset > end);
        if !is_at_point && point != Point::End && (has_later_snapshot || matches!(point, Point::Offset(_))) {
            return Err(StateError::TooLate { end, stopped_at: stopped_at.map(Box::new) });
        }
        doubts.retain(|doubt| Some(doubt) != stopped_at.as_ref());
        let open_transaction = log.replayer.open_transaction().map(Offset);
        let (image, cluster_id) = (log.replayer.image().clone(), report.cluster_id.clone());
        Ok(State {
            image,
            end,
            point,
            open_transaction,
            is_at_point,
            stopped_at,
            doubts,
            cluster_id,
            split_batch: log.split_batch,
        })
    })
}

impl StateFiles {
    /// What says that records are damaged or missing, or were not checked. Fails if there are no files of a KRaft log.
    pub(super) fn doubts(&self) -> Result<Vec<Finding>, StateError> {
        if let Some(error) = &self.wrong_kind {
            return Err(StateError::WrongKind(Box::new(error.clone())));
        }

        let report = &self.report;
        let unchecked = report
            .notes
            .iter()
            .filter(|note| note.kind == Kind::NotChecked && report.log.is_none() && !self.is_empty);
        let doubts = Vec::from_iter(report.doubts().chain(unchecked).cloned());
        if self.is_empty { Err(StateError::NoFiles { dir: self.dir.clone(), doubts }) } else { Ok(doubts) }
    }
}

/// What is in the log in place of the batch at `offset`.
pub(super) fn damage_at(files: &StateFiles, offset: Offset) -> Option<Finding> {
    let kinds = [Kind::TornTail, Kind::CorruptBatch, Kind::MisplacedBatch, Kind::WrongEpoch];
    let mut all = files.report.findings.iter().chain(&files.report.notes);
    all.find(|finding| finding.offset == Some(offset) && kinds.contains(&finding.kind)).cloned()
}

/// For a result of [`damage_at`]. What a crash has torn was never acknowledged.
pub(super) fn may_hide_records(damage: &Finding) -> bool {
    damage.kind != Kind::TornTail
}

async fn choose_snapshot(
    disk: &dyn Disk,
    files: &StateFiles,
    point: Point,
) -> Result<Option<(SnapshotId, PathBuf)>, StateError> {
    for (id, path) in files.snapshots.iter().rev() {
        match point {
            Point::Offset(offset) if id.end_offset - 1 > offset => {}
            Point::TimeMs(time) if time_ms(disk, path).await? > time => {}
            _ => return Ok(Some((*id, path.clone()))),
        }
    }
    let starts_at_zero =
        files.report.map.segments.first().is_some_and(|(first, _)| first.base == Offset::ZERO);
    match files.snapshots.first().filter(|_| !starts_at_zero) {
        Some((id, path)) => {
            Err(StateError::TooEarly { last: id.end_offset - 1, time_ms: time_ms(disk, path).await? })
        }
        None => Ok(None),
    }
}

/// The time of the last log record in a snapshot.
pub(super) async fn time_ms(disk: &dyn Disk, path: &Path) -> Result<i64, StateError> {
    let head = inspect_snapshot(disk, path, disk.stat(path).await?.map_or(0, |entry| entry.len)).await?;
    Ok(head
        .map_err(|source| StateError::Snapshot { path: path.to_path_buf(), source })?
        .last_contained_log_timestamp)
}

struct Log {
    replayer: Replayer,
    point: Point,
    is_after_time: bool,
    /// The file with the staged batches.
    segment: PathBuf,
    /// The epoch of the last staged batch that ends outside a transaction.
    staged_epoch: i32,
    split_batch: Option<Range<Offset>>,
}

impl Log {
    fn is_at_point(&self) -> bool {
        self.is_after_time || self.replayer.next_offset() >= self.end_offset()
    }

    fn end_offset(&self) -> i64 {
        if let Point::Offset(offset) = self.point { offset.0.saturating_add(1) } else { i64::MAX }
    }

    async fn read(&mut self, load: Load<'_>, chain: &Chain) -> Result<(), StateError> {
        let Load { disk, progress, .. } = load;
        let mut bytes = chain.runs.iter().map(|run| run.bytes.end - run.bytes.start).sum();
        if let Some((_, path)) = &chain.snapshot {
            // The first and the last bytes show most incomplete files.
            time_ms(disk, path).await?;
            bytes += disk.stat(path).await?.map_or(0, |entry| entry.len);
        }
        progress(Progress::Begin(Task::Replay, bytes));
        if let Some((id, path)) = &chain.snapshot {
            self.replayer = Replayer::new(image_of(load, *id, path).await?);
        }
        // The visitor stops without an error at the point.
        let read = chain.read_log(disk, progress, |path, _, batch| {
            if self.is_at_point() { Err(None) } else { self.apply(path, batch).map_err(Some) }
        });
        let read = read.await;
        self.publish()?;
        match read {
            Ok(()) | Err(Stop::Visitor(None)) => Ok(()),
            Err(Stop::Visitor(Some(error))) => Err(error),
            Err(stop) => Err(stop.into_io(chain).into()),
        }
    }

    fn publish(&mut self) -> Result<(), StateError> {
        self.replayer
            .publish_staged()
            .map_err(|source| StateError::Replay { path: self.segment.clone(), source })
    }

    fn apply(&mut self, path: &Path, batch: &Batch<'_>) -> Result<(), StateError> {
        if path.as_os_str() != self.segment {
            self.publish()?;
            path.clone_into(&mut self.segment);
        }

        let header = batch.header();
        let epoch = Epoch(self.replayer.image().provenance().epoch.max(self.staged_epoch));
        match Sequence::of(header, EpochEnd { epoch, end_offset: Offset(self.replayer.next_offset()) }) {
            Sequence::Passed => return Ok(()),
            Sequence::Next => {}
            Sequence::AfterGap(offsets) => {
                return Err(StateError::Missing { path: path.to_path_buf(), offsets, damage: None });
            }
        }

        self.is_after_time = matches!(self.point, Point::TimeMs(time) if header.max_timestamp > time);
        if self.is_after_time {
            return Ok(());
        }
        if self.end_offset() < header.next_offset() {
            self.split_batch = Some(Offset(header.base_offset)..Offset(header.next_offset()));
        }
        let applied = self.replayer.stage_batch_before(batch, self.end_offset());
        if self.replayer.open_transaction().is_none() {
            self.staged_epoch = header.leader_epoch;
        }
        applied.map_err(|source| StateError::Replay { path: path.to_path_buf(), source })
    }
}
