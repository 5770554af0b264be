//! A snapshot, and then the log after it: the one way from files to the records of a state.

use super::kind::Kind;
use super::log_map::Run;
use super::progress::OnProgress;
use super::report::NodeReport;
use super::walk::Walk;
use kraftlog_codecs::batch::{Batch, BatchHeader};
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::{checkpoint_path, file_changed_error};
use kraftlog_core::snapshot::{SnapshotError, SnapshotFault, read_batches};
use kraftlog_core::{Epoch, EpochEnd, Offset, SnapshotId};
use kraftlog_io::{Disk, IoError};
use std::collections::HashMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The files with the records of one state.
#[derive(Debug, Clone, Default)]
pub(crate) struct Chain {
    pub(crate) snapshot: Option<(SnapshotId, PathBuf)>,
    /// The first one may begin before the end of the snapshot.
    pub(crate) runs: Vec<Run>,
    /// Where the last run ends, with the epoch of its last batch. [`Chain::new`] does not know it.
    pub(crate) log_end: Option<EpochEnd>,
}

/// Why a chain was not read to its end.
pub(crate) enum Stop<E> {
    Io(IoError),
    Snapshot(SnapshotFault),
    Visitor(E),
}

/// Where a batch is, seen from a state.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Sequence {
    /// It is no part of what follows the state.
    Passed,
    /// It has the next record.
    Next,
    /// The records at these offsets must come before it.
    AfterGap(Range<Offset>),
}

impl Sequence {
    /// `state` is the end of the state, with the epoch of its last record.
    #[inline]
    pub(super) fn of(header: &BatchHeader, state: EpochEnd) -> Sequence {
        // A lower epoch: a follower has fetched a snapshot, and has not yet removed the log that diverged from it.
        if Offset(header.last_offset()) < state.end_offset || Epoch(header.leader_epoch) < state.epoch {
            return Sequence::Passed;
        }

        let base = Offset(header.base_offset);
        if base > state.end_offset { Sequence::AfterGap(state.end_offset..base) } else { Sequence::Next }
    }
}

impl<E> Stop<E> {
    /// For a snapshot that was sound a moment ago.
    pub(crate) fn into_io(self, chain: &Chain) -> IoError {
        match self {
            Stop::Io(error) => error,
            _ => file_changed_error(chain.snapshot.as_ref().map_or(Path::new(""), |(_, path)| path)),
        }
    }
}

impl Chain {
    /// `runs` are those of the complete log.
    pub(crate) fn new(snapshot: Option<(SnapshotId, PathBuf)>, runs: Vec<Run>) -> Chain {
        let end = snapshot.as_ref().map_or(Offset::ZERO, |(id, _)| id.end_offset);
        Chain { snapshot, ..Chain::continuing(end, runs) }
    }

    /// The log after a state that the caller has, which ends at `end`.
    pub(super) fn continuing(end: Offset, mut runs: Vec<Run>) -> Chain {
        let first = runs.iter().map(|run| run.segment).filter(|base| *base <= end).max();
        runs.retain(|run| Some(run.segment) >= first);
        Chain { snapshot: None, runs, log_end: None }
    }

    /// The newest sound snapshot of a directory, and the sound batches that continue it without a gap.
    pub(crate) async fn newest(disk: &dyn Disk, report: &NodeReport) -> Result<Chain, IoError> {
        Chain::after(disk, report, report.map.snapshots.last().copied()).await
    }

    /// The same for another snapshot, or for the log from offset zero on.
    pub(super) async fn after(
        disk: &dyn Disk,
        report: &NodeReport,
        snapshot: Option<SnapshotId>,
    ) -> Result<Chain, IoError> {
        let snapshot = snapshot.map(|id| (id, checkpoint_path(&report.part_dir, id)));
        let runs = report.kept_runs();
        // Then the name of a segment does not say which offsets it has, and a later one may continue the log.
        let overlaps = report.findings.iter().any(|finding| finding.kind == Kind::SegmentOverlap);
        let mut chain =
            if overlaps { Chain { snapshot, runs, log_end: None } } else { Chain::new(snapshot, runs) };
        let start = chain.start();
        let (mut kept, mut end): (Vec<Run>, _) = (Vec::new(), start);
        let mut walk = Walk::new(disk, std::mem::take(&mut chain.runs), &|_| {}).await?;
        while let Some((batch, run)) = walk.current() {
            let (base, bytes_end) =
                (Offset(batch.header().base_offset), run.bytes.start + batch.header().size() as u64);
            if base != end || kept.is_empty() {
                let is_apart = base > start || end > start;
                if is_apart && overlaps {
                    walk.advance().await?;
                    continue;
                } else if is_apart {
                    break;
                }
                kept.clear();
            }
            match kept.last_mut().filter(|last| last.path == run.path && last.bytes.end == run.bytes.start) {
                Some(last) => last.bytes.end = bytes_end,
                None => kept.push(Run {
                    segment: base,
                    path: run.path.clone(),
                    bytes: run.bytes.start..bytes_end,
                }),
            }
            end = Offset(batch.header().next_offset());
            chain.log_end = Some(EpochEnd { epoch: Epoch(batch.header().leader_epoch), end_offset: end });
            walk.advance().await?;
        }
        Ok(if end >= start { Chain { runs: kept, ..chain } } else { Chain { log_end: None, ..chain } })
    }

    /// The end offset of the snapshot.
    pub(crate) fn start(&self) -> Offset {
        self.snapshot.as_ref().map_or(Offset::ZERO, |(id, _)| id.end_offset)
    }

    /// The topics that it knows by their ids, with the name of each that was not removed.
    pub(super) async fn topics(&self, disk: &dyn Disk) -> Result<HashMap<Uuid, Option<String>>, IoError> {
        let mut names = HashMap::new();
        let read = self.records(disk, |_, record| match record {
            MetadataRecord::Topic(topic) => drop(names.insert(topic.topic_id, Some(topic.name.to_owned()))),
            MetadataRecord::RemoveTopic(topic) => drop(names.insert(topic.topic_id, None)),
            _ => {}
        });
        read.await?;
        Ok(names)
    }

    /// Visits the batches of the log, without their compression and each with its file and position, until the visitor returns an
    /// error. Memory is that of one batch.
    pub(crate) async fn read_log<E>(
        &self,
        disk: &dyn Disk,
        progress: OnProgress<'_>,
        mut visit: impl FnMut(&Path, u64, &Batch<'_>) -> Result<(), E>,
    ) -> Result<(), Stop<E>> {
        let mut walk = Walk::new(disk, self.runs.clone(), progress).await.map_err(Stop::Io)?;
        while let Some((batch, run)) = walk.current() {
            let (path, position) = (&run.path, run.bytes.start);
            batch.with_decompressed(|batch| visit(path, position, batch)).map_err(Stop::Visitor)?;
            walk.advance().await.map_err(Stop::Io)?;
        }
        Ok(())
    }

    /// Visits the metadata records that can be decoded. Those of the log come with their batch and offset.
    pub(crate) async fn records(
        &self,
        disk: &dyn Disk,
        mut visit: impl FnMut(Option<(Offset, &Batch<'_>)>, MetadataRecord<'_>),
    ) -> Result<(), IoError> {
        let start = self.start();
        let mut visit_batch = |batch: &Batch<'_>, is_log: bool| {
            let records = batch.records().ok().filter(|_| !batch.header().is_control());
            for record in records.into_iter().flatten().map_while(Result::ok) {
                if let (true, Ok(framed)) =
                    (!is_log || record.offset >= start.0, MetadataRecord::decode(record.payload()))
                {
                    visit(is_log.then_some((Offset(record.offset), batch)), framed.record);
                }
            }
        };
        if let Some((_, path)) = &self.snapshot {
            let read = read_batches(disk, path, |_, batch| {
                batch.with_decompressed(|batch| visit_batch(batch, false))
            });
            content_of(read.await)?.map_err(|fault| Stop::<()>::Snapshot(fault).into_io(self))?;
        }
        let read = self.read_log::<()>(disk, &|_| {}, |_, _, batch| {
            visit_batch(batch, true);
            Ok(())
        });
        read.await.map_err(|stop| stop.into_io(self))
    }
}

/// Tells a fault in a snapshot from an error of the disk.
pub(super) fn content_of<T>(read: Result<T, SnapshotError>) -> Result<Result<T, SnapshotFault>, IoError> {
    match read {
        Ok(content) => Ok(Ok(content)),
        Err(SnapshotError::Invalid { fault, .. }) => Ok(Err(fault)),
        Err(SnapshotError::Io(error)) => Err(error),
        Err(other) => unreachable!("the file is read without a log: {other}"),
    }
}
