//! Reads as much of the log as open must, and decides where it starts and ends. Writes nothing.

use crate::files::snapshot::inspect::{inspect_all, verify_all, verify_by_id};
use crate::log_state::catalog::checkpoint_path;
use crate::log_state::log::StoreStart;
use crate::log_state::state::State;
use crate::recover::decide::log_scan::{ExplainedGaps, LogScan, TruncateAt};
use crate::recover::decide::lost_end::Sign;
use crate::recover::decide::snapshot_plan::SnapshotPlan;
use crate::recover::decide::store_start::{EMPTY_SNAPSHOT_BYTES, epoch_before, first_index, migrate};
use crate::recover::read::found_dir::{FoundDir, FoundSegment};
use crate::recover::read::known_segment::KnownSegment;
use crate::recover::read::log_extent::LogExtent;
use crate::recover::read::purged_prefix::after_purged_prefix;
use crate::recover::read::scan::{Gathered, NewerRecord};
use crate::recover::read::scan_start::{ScanStart, resume};
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::{Evidence, OpenError};
use crate::values::outcome::open_report::Scanned;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_io::disk::BoxFuture;
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// Where the log starts and ends, and which segments and snapshots stay.
pub(crate) struct ScanResult {
    /// The segments that stay, oldest first.
    pub(crate) segments: Vec<KnownSegment>,
    /// Segments below a gap that an unfinished delete left, and empty ones that a failed roll left.
    pub(crate) deleted: Vec<FoundSegment>,
    pub(crate) truncate_at: Option<TruncateAt>,
    /// The segments after `truncate_at`, which are removed.
    pub(crate) after_truncation: Vec<FoundSegment>,
    pub(crate) gathered: Gathered,
    pub(crate) plan: SnapshotPlan,
    pub(crate) inspected: Vec<Inspected>,
    pub(crate) scanned: Scanned,
    pub(crate) batches: u64,
    /// From this segment and position on, the bytes are written again; `None` after a clean close.
    pub(crate) rewrite_from: Option<(usize, u64)>,
}

impl ScanResult {
    pub(crate) fn extent(&self) -> LogExtent {
        self.gathered.extent(self.segments.first().map(|first| first.base))
    }

    /// Only for a store. If an earlier release wrote it, the files show these values.
    pub(crate) fn store_start(&self, found: &FoundDir) -> StoreStart {
        let (start, state) = (self.plan.start, found.store_state());
        let epoch = epoch_before(start, state, &self.inspected, &self.gathered.epochs);
        let inferred = first_index(SnapshotId { end_offset: start, epoch }, found.first_base() < start);
        StoreStart { epoch, first_index: state.map_or(inferred, |state| state.first_index) }
    }

    /// True if more than zeros is removed from the end of the log.
    pub(crate) fn is_torn(&self) -> bool {
        self.truncate_at.as_ref().is_some_and(|at| at.data_end > at.position)
            || !self.after_truncation.is_empty()
    }
}

/// Reads the directory and decides.
#[inline(never)]
pub(crate) fn scan_result<'a>(
    disk: &'a dyn Disk,
    part_dir: &'a Path,
    config: &'a LogConfig,
    found: &'a FoundDir,
) -> BoxFuture<'a, Result<ScanResult, OpenError>> {
    Box::pin(async move {
        let is_migration = config.kind.is_store() && found.store_state().is_none();
        let mut inspected = inspect_all(disk, part_dir, &found.catalog).await?;
        if config.is_salvage() {
            verify_all(disk, part_dir, &mut inspected).await?;
        } else if is_migration {
            verify_newest(disk, part_dir, &mut inspected).await?;
        }
        let resumed = resume_if_possible(disk, part_dir, config, found, &inspected).await?;
        let is_resumed = resumed.is_some();
        let begin = match resumed {
            Some(resumed) => resumed,
            None => after_purged_prefix(disk, part_dir, found).await?,
        };
        let begun_at = (begin.segment, begin.start.position);

        let mut scan = LogScan {
            disk,
            part_dir,
            config,
            found,
            // A scan resumes only if the state file knows all segments.
            explained_gaps: if is_resumed { ExplainedGaps::None } else { explained_gaps(found, &inspected) },
            segments: found.segments.clone(),
            deleted: Vec::new(),
            gathered: begin.gathered,
            known: begin.before,
            batches: 0,
        };
        let mut truncate_at = scan.run(begin.segment, begin.start).await?;
        // These refusals come before those of the snapshots, because they say best what is wrong.
        check_records(&scan)?;

        let extent = scan.gathered.extent(scan.segments.first().map(|first| first.base));
        let mut plan = found.choose_start(extent, &inspected, config.role)?;
        if is_migration {
            migrate(&mut plan, config.kind, &inspected);
        }
        let lacks_start = plan.start > extent.end || plan.start < extent.first_base;
        if config.is_salvage() && plan.truncate_fully_to.is_none() && lacks_start {
            // The record at the start is lost, so the log continues there.
            scan.deleted.append(&mut scan.segments);
            (scan.known, scan.gathered, truncate_at) = (Vec::new(), Gathered::new(plan.start), None);
        }
        if let Some(id) = plan.truncate_fully_to {
            check_replacement(&scan, id, extent).await?;
        }

        let is_clean = found.current_state().is_some_and(|state| state.clean) && truncate_at.is_none();
        let scanned = match (is_resumed, is_clean) {
            (false, _) => Scanned::All,
            (true, false) => Scanned::SinceDurable,
            (true, true) => Scanned::Tail,
        };
        let after_truncation = truncate_at.as_ref().map(|at| scan.segments.split_off(at.segment + 1));
        Ok(ScanResult {
            segments: scan.known,
            deleted: scan.deleted,
            truncate_at,
            after_truncation: after_truncation.unwrap_or_default(),
            gathered: scan.gathered,
            plan,
            inspected,
            scanned,
            batches: scan.batches,
            rewrite_from: (scanned != Scanned::Tail).then_some(begun_at),
        })
    })
}

/// The migration of a store deletes the older snapshots, so it first checks the one that takes their place.
async fn verify_newest(disk: &dyn Disk, part_dir: &Path, inspected: &mut [Inspected]) -> Result<(), IoError> {
    let mut with_records =
        Vec::from_iter(inspected.iter_mut().filter(|found| found.len > EMPTY_SNAPSHOT_BYTES));
    with_records.sort_by_key(|found| found.id.end_offset);

    for snapshot in with_records.into_iter().skip(1).rev() {
        verify_all(disk, part_dir, std::slice::from_mut(snapshot)).await?;
        if snapshot.content.is_ok() {
            break;
        }
    }
    Ok(())
}

/// The start of a scan at the last durable batch, if the state file allows that.
async fn resume_if_possible(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    found: &FoundDir,
    inspected: &[Inspected],
) -> Result<Option<ScanStart>, IoError> {
    let state = found.resumable_state().filter(|state| match found.store_state() {
        // A scan from there would begin among purged records.
        Some(newest) => state.durable_end >= newest.start,
        // The state file knows nothing of the records before its log start.
        None => !starts_before(state, &found.segments, inspected),
    });
    let Some(state) = state else { return Ok(None) };

    let snapshot_end = latest_snapshot_end(state, &found.segments, inspected);
    resume(disk, part_dir, config, state, &found.segments, snapshot_end).await
}

fn explained_gaps(found: &FoundDir, inspected: &[Inspected]) -> ExplainedGaps {
    if found.intent().is_some() {
        return ExplainedGaps::All;
    }

    let complete = inspected.iter().filter(|snapshot| snapshot.content.is_ok());
    complete.map(|snapshot| snapshot.id.end_offset).max().map_or(ExplainedGaps::None, ExplainedGaps::UpTo)
}

/// Refuses records that this build cannot continue, and a voter that lacks what its state file has recorded.
fn check_records(scan: &LogScan<'_>) -> Result<(), OpenError> {
    let LogScan { part_dir, config, found, gathered, known, .. } = scan;
    let is_replaced = found.intent().is_some();
    refuse_newer(part_dir, gathered)?;

    // A follower that copies the history of a migrated cluster passes through the states of the migration.
    let was_accepted = found.current_state().is_some_and(|state| state.checked_level > 0 || is_replaced);
    if !was_accepted {
        refuse_migration(gathered.migration)?;
    }

    if config.role == Role::Voter && !is_replaced {
        if let Some(proof) = Sign::of_state(found, gathered.end) {
            return Err(lost_records(&proof, part_dir, known, gathered.end));
        }
        gathered.check_last_durable()?;
    }
    Ok(())
}

/// The refusal of a log with these segments, which ends at `end`.
pub(super) fn lost_records(
    proof: &Sign,
    part_dir: &Path,
    segments: &[KnownSegment],
    end: Offset,
) -> OpenError {
    let (path, position) =
        segments.last().map_or((part_dir.to_path_buf(), 0), |last| (last.path.clone(), last.valid));
    OpenError::LostRecords { evidence: proof.evidence, offset: proof.reached, end, path, position }
}

/// Refuses a snapshot that replaces the log, if it lacks committed records or is damaged.
async fn check_replacement(scan: &LogScan<'_>, id: SnapshotId, log: LogExtent) -> Result<(), OpenError> {
    if let Some(state) = &scan.found.state
        && scan.config.role == Role::Voter
        && id.end_offset < state.committed
    {
        let path = checkpoint_path(scan.part_dir, id);
        let (evidence, offset) = (Evidence::HighWatermark, state.committed);
        return Err(OpenError::LostRecords { evidence, offset, end: id.end_offset, path, position: 0 });
    }

    // The CRCs of the complete snapshot are checked, because afterwards it is the only copy of its records.
    match verify_by_id(scan.disk, scan.part_dir, id, scan.found.catalog.len_of(id).unwrap_or(0)).await? {
        Ok(()) => Ok(()),
        Err(fault) => {
            let (log_start, log_end) = (log.first_base, log.end);
            Err(SnapshotRefusal::SnapshotInvalid { id, log_start, log_end, fault }.into())
        }
    }
}

/// True if the log will start before the start in the state file, because the snapshot there is lost or damaged. See
/// [`SnapshotPlan::start_at`].
fn starts_before(state: &State, segments: &[FoundSegment], inspected: &[Inspected]) -> bool {
    let base = segments.first().map_or(Offset::ZERO, |segment| segment.base);
    base < state.start && latest_snapshot_end(state, segments, inspected).is_none_or(|end| end < state.start)
}

/// The end of the newest usable snapshot that the durable part of the log continues.
fn latest_snapshot_end(state: &State, segments: &[FoundSegment], inspected: &[Inspected]) -> Option<Offset> {
    let base = segments.first().map_or(Offset::ZERO, |segment| segment.base);
    let usable = inspected.iter().filter(|snapshot| snapshot.content.is_ok());
    usable.map(|snapshot| snapshot.id.end_offset).filter(|end| (base..=state.durable_end).contains(end)).max()
}

/// Refuses a log with records that only a newer build understands.
fn refuse_newer(part_dir: &Path, gathered: &Gathered) -> Result<(), OpenError> {
    let path = part_dir.to_path_buf();
    match gathered.newer {
        Some(NewerRecord::Level { offset, level }) => {
            Err(OpenError::UnsupportedMetadataVersion { path, offset, level })
        }
        Some(NewerRecord::Type { offset, api_key, version }) => {
            Err(OpenError::UnknownRecordType { path, offset, api_key, version })
        }
        None => Ok(()),
    }
}

/// Refuses a log in which a migration from ZooKeeper is not finished.
pub fn refuse_migration(last_state: Option<(Offset, i8)>) -> Result<(), OpenError> {
    match last_state {
        // None, and post-migration: there is nothing to finish.
        None | Some((_, 0 | 3)) => Ok(()),
        Some((offset, state)) => Err(OpenError::MigrationUnfinished { offset, state }),
    }
}
