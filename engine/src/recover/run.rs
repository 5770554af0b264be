//! One recovery from its first step to its report.

use crate::files::dir::MetadataDir;
use crate::files::record_file::RecordFile;
use crate::log_state::catalog::Catalog;
use crate::log_state::state_record::DecodedFile;
use crate::log_state::vote::OwnId;
use crate::recover::apply::full_disk::{BLOCK_BYTES, needs_space};
use crate::recover::apply::lost_end_hints;
use crate::recover::apply::partition_dir::Apply;
use crate::recover::apply::steps::Applied;
use crate::recover::decide::decision::{Accepted, Decision, decide};
use crate::recover::decide::outdated_vote::outdated_vote;
use crate::recover::decide::scan_result::ScanResult;
use crate::recover::read::found_dir::FoundDir;
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::{OpenReport, Scanned};
use kraftlog_codecs::names;
use kraftlog_io::disk::BoxFuture;
use kraftlog_io::{Disk, IoError, Op, atomic};
use std::path::{Path, PathBuf};
use tracing::{Span, field, instrument};

/// What was found in the partition directory, and what was done about it.
pub(crate) struct Recovery {
    pub(crate) found: FoundDir,
    pub(crate) scan_result: ScanResult,
    pub(crate) report: OpenReport,
    pub(crate) applied: Applied,
    pub(crate) record_file: RecordFile,
    /// The id by which the log checks its elections.
    pub(crate) own_id: OwnId,
}

/// Reads the partition directory, decides, and repairs the log.
#[instrument(
    name = "kraftlog.recover",
    target = "kraftlog::recover::run",
    skip_all,
    fields(scanned, batches, end)
)]
#[inline(never)]
pub(crate) fn recover<'a>(
    disk: &'a dyn Disk,
    dir: &'a MetadataDir,
    part_dir: &'a Path,
    config: &'a LogConfig,
) -> BoxFuture<'a, Result<Recovery, OpenError>> {
    Box::pin(async move {
        let Decision { mut found, mut scan_result, accepted } = decide(disk, part_dir, config).await?;
        let Accepted { lost_end, own_id } = accepted;
        if config.role == Role::Voter {
            dir.inner().check_log_is_back(Some(scan_result.gathered.end))?;
        }

        let mut report = OpenReport { lost_end, ..report(dir, part_dir, &found, &scan_result) };
        let span = Span::current();
        span.record("scanned", field::debug(report.scanned)).record("batches", report.batches);

        let record_file = sync_state_record(disk, part_dir, &found).await?;
        lost_end_hints::correct(disk, part_dir, &mut found, &scan_result).await?;
        let mut apply =
            Apply { disk, rt: &**dir.rt(), part_dir, kind: config.kind, found: &found, report: &mut report };
        let applied = apply.apply(&mut scan_result).await?;
        span.record("end", scan_result.gathered.end.0);
        Ok(Recovery { found, scan_result, report, applied, record_file, own_id })
    })
}

/// Makes the state record of a store durable before any step relies on it: the process that wrote it may have been
/// killed before the fsync.
async fn sync_state_record(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
) -> Result<RecordFile, OpenError> {
    let Some(DecodedFile::Version2(newest)) = &found.record else { return Ok(RecordFile::default()) };
    let file = RecordFile::open(disk, part_dir, &newest.encoded).await?;

    // `kraftlog.state` is written only after the record that it names is durable.
    if found.is_state_file_outdated || !newest.has_both_copies {
        file.rewrite(&newest.encoded).await.map_err(needs_space(2 * BLOCK_BYTES))?;
        disk.sync_dir(part_dir).await?;
    }
    Ok(file)
}

/// The partition directory, which is created if it is missing. On return its name is durable, also if it existed: the
/// process that created it may have been killed before the sync, and Kafka never syncs it.
pub(crate) async fn part_dir(disk: &dyn Disk, dir: &Path) -> Result<PathBuf, IoError> {
    let path = dir.join(names::METADATA_PARTITION_DIR);
    if let Some(entry) = disk.stat(&path).await?
        && entry.kind != kraftlog_io::EntryKind::Dir
    {
        let cause = std::io::Error::from(std::io::ErrorKind::NotADirectory);
        return Err(IoError::new(Op::Open, path, cause));
    }
    atomic::create_dir_durably(disk, &path).await?;
    Ok(path)
}

fn report(dir: &MetadataDir, part_dir: &Path, found: &FoundDir, scan_result: &ScanResult) -> OpenReport {
    let last = SnapshotId { end_offset: scan_result.gathered.end, epoch: scan_result.gathered.last_epoch };
    let newest = scan_result.plan.latest.map_or(last, |snapshot| snapshot.max(last));
    let outdated_vote =
        outdated_vote(found.quorum.as_ref(), newest.epoch, newest.end_offset).filter(|_| !found.is_store());

    OpenReport {
        path: part_dir.to_path_buf(),
        backend: dir.backend().clone(),
        start: scan_result.plan.start,
        end: scan_result.gathered.end,
        last_epoch: scan_result.gathered.last_epoch,
        segments: scan_result.segments.len(),
        scanned: if scan_result.gathered.end == Offset::ZERO { Scanned::All } else { scan_result.scanned },
        batches: scan_result.batches,
        snapshot: scan_result.plan.latest,
        kafka_was_here: found.state.is_some() && found.kafka_was_here(),
        torn_tail: None,
        zero_tail_bytes: 0,
        rewritten_bytes: 0,
        indexes_rebuilt: Vec::new(),
        epochs_rebuilt: None,
        state_fault: found.state_fault.clone(),
        quorum_state_missing: found.quorum.is_none()
            && scan_result.gathered.end > Offset::ZERO
            && !found.is_store(),
        outdated_vote,
        lost_end: None,
        vote_without_log: vote_without_log(found, scan_result),
        truncated_to: None,
        set_aside: Vec::new(),
        removed: Vec::new(),
        malformed: found.malformed.clone(),
        no_space: None,
    }
}

fn vote_without_log(found: &FoundDir, scan_result: &ScanResult) -> Option<Epoch> {
    let is_empty = scan_result.gathered.end == Offset::ZERO && scan_result.plan.start == Offset::ZERO;
    let epoch = found.quorum.as_ref().map(|state| Epoch(state.leader_epoch));
    epoch.filter(|epoch| is_empty && *epoch > Epoch::ZERO)
}

/// The snapshots that the open log offers: those in `found`, without those that recovery removes or renames.
pub(crate) fn offered(found: &Catalog, scan_result: &ScanResult) -> Catalog {
    let mut catalog = found.clone();
    for id in scan_result.plan.stale.iter().chain(scan_result.plan.set_aside.iter().map(|(id, _)| id)) {
        catalog.remove(*id);
    }
    catalog
}
