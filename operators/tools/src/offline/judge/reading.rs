//! Reads the segments and snapshots of a log of any kind, and summarizes them.

use super::records::Records;
use super::segments::{self, Log};
use super::snapshots::{self, Snapshots};
use crate::offline::finding::Finding;
use crate::offline::history::History;
use crate::offline::progress::{Progress, Task};
use crate::offline::report::{LogSummary, NodeReport};
use crate::offline::request::Job;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::names::Name;
use kraftlog_codecs::quorum::QuorumState;
use kraftlog_core::bare_log::OpenError;
use kraftlog_core::internal::{Inspected, LogFiles};
use kraftlog_core::{Epoch, Offset, SnapshotId, VoterSet};
use kraftlog_io::rt::block_on;
use kraftlog_io::{Entry, IoError};
use std::path::PathBuf;
use std::thread::{self, Scope, ScopedJoinHandle};

/// What was read on the way, for the tools that use the log.
#[derive(Debug, Clone, Default)]
pub(crate) struct Details {
    /// Why recovery refuses a damaged or foreign small file.
    pub(crate) unusable: Option<OpenError>,
    /// Why this build cannot continue the log, although its bytes are intact: a newer kind of quorum, or a migration from ZooKeeper.
    pub(crate) cannot_continue: Option<OpenError>,
    /// The finding or note which says that the log is a program's, with records of its own.
    pub(crate) own_records: Option<Finding>,
    /// Why recovery refuses the first damage in the log, or a snapshot that it needs.
    pub(crate) damage: Option<OpenError>,
    /// File, position, and cause of the first record in the log that cannot be decoded, if that is damage.
    pub(crate) undecodable: Option<(PathBuf, u64, DecodeError)>,
    pub(crate) vote: Option<QuorumState>,
    /// The newest voter set in the log or a snapshot.
    pub(crate) voters: Option<VoterSet>,
    pub(crate) kraft_version: i16,
    /// The log start offset of a node, if it can start.
    pub(crate) start: Option<Offset>,
    pub(crate) snapshots: Vec<Inspected>,
    /// See [`log_files`]. They were listed before they were read.
    pub(crate) files: Vec<(String, u64)>,
    pub(super) is_bootstrapped: bool,
}

/// Names and lengths of the segments and snapshots in a listing, sorted.
pub(crate) fn log_files(entries: &[Entry]) -> Vec<(String, u64)> {
    let is_content =
        |entry: &&Entry| matches!(Name::parse(&entry.name), Name::Segment(_) | Name::Checkpoint { .. });
    let mut files =
        Vec::from_iter(entries.iter().filter(is_content).map(|entry| (entry.name.clone(), entry.len)));
    files.sort();
    files
}

/// Reads all segments and snapshots. Also returns their size.
pub(super) async fn read_files(
    job: Job<'_>,
    found: &LogFiles,
    report: &mut NodeReport,
) -> Result<(Log, Snapshots, u64), IoError> {
    let of_segments = found.segments().iter().map(|segment| segment.len);
    let lengths = of_segments.chain(snapshots::in_use(found).into_iter().map(|(_, len)| len));
    let bytes = lengths.fold(0, u64::saturating_add);
    (job.progress)(Progress::Begin(Task::Read, bytes));

    let of_snapshots = Records::new(report);
    let read_snapshots = || snapshots::read_all(job, found, of_snapshots.clone());
    let both = job.options.two_threads.then(|| {
        thread::scope(|scope| {
            // Without threads, the caller reads one after the other.
            let snapshots = spawn(scope, read_snapshots)?;
            let log = spawn(scope, || segments::read(job, found, report))?;
            Some((join(log), join(snapshots)))
        })
    });
    Ok(match both.flatten() {
        Some((log, snapshots)) => (log?, snapshots?, bytes),
        None => (segments::read(job, found, report).await?, read_snapshots().await?, bytes),
    })
}

fn spawn<'scope, F: Future<Output: Send + 'scope>>(
    scope: &'scope Scope<'scope, '_>,
    work: impl FnOnce() -> F + Send + 'scope,
) -> Option<ScopedJoinHandle<'scope, F::Output>> {
    thread::Builder::new().name("kraftlog-verify".into()).spawn_scoped(scope, || block_on(work())).ok()
}

fn join<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

pub(super) fn summarize(
    found: &LogFiles,
    log: &Log,
    replacement: Option<SnapshotId>,
    bytes: u64,
    report: &mut NodeReport,
) {
    let newest = report.map.snapshots.last().copied();
    let last = SnapshotId { end_offset: log.extent.end, epoch: log.extent.last_epoch };
    let last = replacement.or(newest.filter(|_| log.batches_end.is_none())).unwrap_or(last);
    report.log = Some(LogSummary {
        start: log.extent.first_base,
        end: last.end_offset,
        last_epoch: last.epoch,
        segments: found.segments().len(),
        snapshots: found.snapshots().known().map(|(id, _)| id).collect(),
        bytes,
    });
    report.voted_epoch = found.vote().map(|vote| Epoch(vote.leader_epoch));
    report.is_from_kraftlog = found.current_state().is_some();
    report.is_replaced = replacement.is_some();
    let starts = if replacement.is_some() { Vec::new() } else { log.starts.clone() };
    let of_records = log.batches_end.max(newest.map(|id| id.end_offset));
    let end = of_records.map_or(last.end_offset, |end| end.min(last.end_offset));
    report.history = History::new(starts, end, newest);
    report.map.epochs = log.read.epochs.clone();
    report.map.recorded = match found.current_state() {
        Some(state) => (state.epochs.to_vec(), state.durable_end),
        None => (found.epoch_checkpoint().unwrap_or_default().to_vec(), Offset(i64::MAX)),
    };
    let committed = found.state().map(|state| state.committed).max(newest.map(|id| id.end_offset));
    // A log that a snapshot replaces may have diverged before the end of that snapshot.
    report.map.committed = committed.filter(|_| replacement.is_none()).unwrap_or_default();
    let registered = log.records.registered_dirs.iter().flat_map(|dirs| &dirs.value);
    report.lost_directory_ids = registered.filter(|id| !report.directory_ids.contains(id)).copied().collect();
}
