//! The files of a directory that has only a part of another one: a snapshot, and the log from there to its end.

use super::chain::Chain;
use super::directory::Directory;
use super::log_map::Run;
use super::report::NodeReport;
use super::walk::Walk;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::partition_metadata::PartitionMetadata;
use kraftlog_codecs::secrets::Length;
use kraftlog_codecs::{epochs, names};
use kraftlog_core::internal::{META_PROPERTIES_BYTES_MAX, checkpoint_path, epochs_from, file_changed_error};
use kraftlog_core::{Epoch, Offset, SnapshotId};
use kraftlog_io::disk::read_file;
use kraftlog_io::{Disk, IoError};
use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// What to copy, so that the result is a sound log directory. It has no indexes, which a start builds again.
#[derive(Debug, Clone)]
pub struct Excerpt {
    /// The end of its oldest snapshot, or zero. For a WAL or a Raft store, its log start.
    pub start: Offset,
    /// The time of the last record before `start`, in milliseconds since 1970. At offset zero, that of the first record.
    pub start_time_ms: Option<i64>,
    /// The offset after its last record.
    pub end: Offset,
    /// The epoch of that record.
    pub last_epoch: Epoch,
    /// The time of that record.
    pub end_time_ms: Option<i64>,
    /// Each file with its path in the new directory.
    pub files: Vec<(PathBuf, ExcerptFile)>,
    pub(super) lacks_state: bool,
}

impl Excerpt {
    /// Its start, if it is a WAL or a Raft store that has purged records without a snapshot. The application may keep one elsewhere.
    pub fn lacks_state_before(&self) -> Option<Offset> {
        self.lacks_state.then_some(self.start)
    }
}

/// The content of a file of an [`Excerpt`].
#[derive(Clone)]
pub enum ExcerptFile {
    /// These bytes.
    Bytes(Vec<u8>),
    /// A part of another file. A running node may change that file, so check the result.
    Part(PathBuf, Range<u64>),
}

impl fmt::Debug for ExcerptFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExcerptFile::Bytes(bytes) => f.debug_tuple("Bytes").field(&Length::of(bytes)).finish(),
            ExcerptFile::Part(path, range) => f.debug_tuple("Part").field(path).field(range).finish(),
        }
    }
}

impl Directory {
    /// Returns the offset below which its records are known to be committed. More may be.
    pub fn committed_end(&self) -> Offset {
        self.report.map.committed
    }

    /// Returns the header of the sound batch that has this offset.
    ///
    /// # Errors
    /// Those of the disk, also if a file has changed since it was read.
    pub async fn batch_at(&self, disk: &dyn Disk, offset: Offset) -> Result<Option<BatchHeader>, IoError> {
        let mut runs = self.report.kept_runs();
        let segment = runs.iter().map(|run| run.segment).filter(|base| *base <= offset).max();
        runs.retain(|run| Some(run.segment) == segment);
        let mut walk = Walk::new(disk, runs, &|_| {}).await?;
        while walk.header().is_some_and(|header| header.next_offset() <= offset.0) {
            walk.advance().await?;
        }
        Ok(walk.header().filter(|header| header.base_offset <= offset.0))
    }

    /// Visits the base offset and the time of each sound batch of the log, in milliseconds since 1970.
    ///
    /// # Errors
    /// Those of the disk, also if a file has changed since it was read.
    pub async fn batch_times(
        &self,
        disk: &dyn Disk,
        mut visit: impl FnMut(Offset, i64),
    ) -> Result<(), IoError> {
        let mut walk = Walk::new(disk, self.report.kept_runs(), &|_| {}).await?;
        while let Some(header) = walk.header() {
            visit(Offset(header.base_offset), header.max_timestamp);
            walk.advance().await?;
        }
        Ok(())
    }

    /// Plans a copy that has the state before the offset `reach`, and all later records that [`records`](Directory::records) visits. If the
    /// directory does not reach back that far without a gap, the copy begins with the oldest state that does.
    ///
    /// It has one snapshot, or none if it begins at zero. `adds_newest_snapshot` adds the one from which a node starts. A log with
    /// [other records](super::NodeReport::has_other_records) always gets that one, because its program may keep more in it than the log has.
    ///
    /// A WAL or a Raft store must be sound, and is always copied whole.
    ///
    /// # Errors
    /// Those of the disk, also if a file has changed since it was read.
    pub async fn excerpt(
        &self,
        disk: &dyn Disk,
        reach: Offset,
        adds_newest_snapshot: bool,
    ) -> Result<Excerpt, IoError> {
        if let Some(store) = &self.report.store {
            return self.excerpt_of_store(disk, store).await;
        }

        let newest = Chain::newest(disk, &self.report).await?;
        let chain = self.chain_back_to(disk, reach, &newest).await?;
        let (start, base) = (chain.start(), chain.snapshot.as_ref().map(|(id, _)| *id));
        let last = newest.snapshot.as_ref().map(|(id, _)| *id);
        let (last_epoch, end) = match newest.log_end.filter(|log| log.end_offset >= newest.start()) {
            Some(log) => (log.epoch, log.end_offset),
            None => (last.map_or(Epoch::ZERO, |id| id.epoch), newest.start()),
        };
        let adds_newest_snapshot = adds_newest_snapshot || self.report.has_other_records;
        let mut files = Vec::new();
        for id in base.into_iter().chain(last.filter(|id| adds_newest_snapshot && Some(*id) != base)) {
            files.push(self.snapshot_file(disk, id).await?);
        }
        files.extend(segments(disk, start, &chain.runs).await?);
        files.extend(epoch_files(&self.report, start..end));
        // It is read after the log, so that it knows the epoch of the last batch.
        let vote = read_file(disk, &self.report.part_dir.join(names::QUORUM_STATE), 1 << 20).await?;
        files.extend(vote.map(|bytes| (names::QUORUM_STATE.to_owned(), ExcerptFile::Bytes(bytes))));

        let (first_batch, last_batch) =
            (self.batch_at(disk, start).await?, self.batch_at(disk, end - 1).await?);
        Ok(Excerpt {
            start,
            start_time_ms: self.time_of(base).or(first_batch.map(|header| header.max_timestamp)),
            end,
            last_epoch,
            end_time_ms: last_batch.map(|header| header.max_timestamp).or(self.time_of(last)),
            files: self.with_identity(disk, files).await?,
            lacks_state: false,
        })
    }

    pub(super) async fn snapshot_file(
        &self,
        disk: &dyn Disk,
        id: SnapshotId,
    ) -> Result<(String, ExcerptFile), IoError> {
        let path = checkpoint_path(&self.report.part_dir, id);
        let len = disk.stat(&path).await?.ok_or_else(|| file_changed_error(&path))?.len;
        Ok((names::checkpoint_name(id.end_offset.0, id.epoch.0), ExcerptFile::Part(path, 0..len)))
    }

    /// Puts the files into the partition directory, and adds `meta.properties` if there is one.
    pub(super) async fn with_identity(
        &self,
        disk: &dyn Disk,
        files: Vec<(String, ExcerptFile)>,
    ) -> Result<Vec<(PathBuf, ExcerptFile)>, IoError> {
        let identity = self.place.home.join(names::META_PROPERTIES);
        let identity = read_file(disk, &identity, META_PROPERTIES_BYTES_MAX).await?;
        let identity = identity.map(|bytes| (names::META_PROPERTIES.into(), ExcerptFile::Bytes(bytes)));

        let in_part_dir = |(name, file)| (Path::new(names::METADATA_PARTITION_DIR).join(name), file);
        Ok(identity.into_iter().chain(files.into_iter().map(in_part_dir)).collect())
    }

    /// Of the chains that end as `newest` does: the last one that begins at or before `reach`, or else the first one.
    async fn chain_back_to(&self, disk: &dyn Disk, reach: Offset, newest: &Chain) -> Result<Chain, IoError> {
        if newest.start() <= reach || newest.log_end.is_none() {
            return Ok(newest.clone());
        }
        let bases = [None].into_iter().chain(self.report.map.snapshots.iter().copied().map(Some));
        let (earlier, later): (Vec<_>, Vec<_>) =
            bases.partition(|base| base.is_none_or(|id| id.end_offset <= reach));
        for base in earlier.into_iter().rev().chain(later) {
            let chain = Chain::after(disk, &self.report, base).await?;
            if chain.log_end == newest.log_end {
                return Ok(chain);
            }
        }
        Ok(newest.clone())
    }

    /// The time in the snapshot of format is not that of a record.
    pub(super) fn time_of(&self, snapshot: Option<SnapshotId>) -> Option<i64> {
        let id = snapshot.filter(|id| id.end_offset > Offset::ZERO)?;
        let found = self.details.snapshots.iter().find(|one| one.id == id)?;
        Some(found.content.as_ref().ok()?.last_contained_log_timestamp)
    }
}

/// `leader-epoch-checkpoint` and `partition.metadata` for a log with these offsets.
pub(super) fn epoch_files(report: &NodeReport, offsets: Range<Offset>) -> [(String, ExcerptFile); 2] {
    let mut entries = if offsets.is_empty() { Vec::new() } else { report.map.epochs.clone() };
    entries.retain(|entry| entry.start_offset < offsets.end.0);

    [
        (names::LEADER_EPOCH_CHECKPOINT, epochs::format(&epochs_from(entries, offsets.start)).into()),
        (names::PARTITION_METADATA, PartitionMetadata::CLUSTER_METADATA.format().into()),
    ]
    .map(|(name, bytes)| (name.to_owned(), ExcerptFile::Bytes(bytes)))
}

/// The batches of `runs` that have offsets from `start` on. An empty log has a segment, too.
pub(super) async fn segments(
    disk: &dyn Disk,
    start: Offset,
    runs: &[Run],
) -> Result<Vec<(String, ExcerptFile)>, IoError> {
    let mut walk = Walk::new(disk, runs.to_vec(), &|_| {}).await?;
    while walk.header().is_some_and(|header| header.next_offset() <= start.0) {
        walk.advance().await?;
    }
    let Some((batch, first)) = walk.current() else {
        return Ok(vec![(names::segment_name(start.0), ExcerptFile::Bytes(Vec::new()))]);
    };
    let base = batch.header().base_offset;
    let later = runs.iter().filter(|run| run.segment.0 > base).map(|run| (run.segment.0, run));
    let runs = [(base, first)].into_iter().chain(later);
    Ok(runs
        .map(|(base, run)| {
            (names::segment_name(base), ExcerptFile::Part(run.path.clone(), run.bytes.clone()))
        })
        .collect())
}
