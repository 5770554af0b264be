//! Reads as much of the log as open must, and decides where it starts and ends. Writes nothing.

use crate::contents::catalog::checkpoint_path;
use crate::contents::state::State;
use crate::files::snapshot::inspect::{inspect_all, verify};
use crate::recover::begin::{Begin, from_scratch, resume};
use crate::recover::choose_snapshot::{LogExtent, SnapshotPlan, Truncation, choose};
use crate::recover::damage::Damage;
use crate::recover::found::{FoundDir, FoundSegment};
use crate::recover::index_files::IndexFiles;
use crate::recover::known_segment::KnownSegment;
use crate::recover::scan::{self, Expected, Fault, Gathered, NewerRecord, SegmentStart};
use crate::recover::signs::Sign;
use crate::values::config::{LogConfig, Role};
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::{Evidence, OpenError};
use crate::values::outcome::open_report::Scanned;
use crate::values::snapshot::head::Inspected;
use crate::values::snapshot::refusal::SnapshotRefusal;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, File, OpenHow};
use std::path::Path;

/// Where the log is truncated.
pub(crate) struct TruncateAt {
    /// Number of the segment. All later ones are removed.
    pub(crate) segment: usize,
    pub(crate) position: u64,
    pub(crate) reason: String,
    /// Where the data ends. The rest of the file was reserved in advance.
    pub(crate) data_end: u64,
}

/// Everything that was decided.
pub(crate) struct Survey {
    /// The segments that stay, oldest first.
    pub(crate) segments: Vec<KnownSegment>,
    /// Segments below a gap that an unfinished delete left, and empty ones that a failed roll left.
    pub(crate) deleted: Vec<FoundSegment>,
    pub(crate) truncate_at: Option<TruncateAt>,
    /// The segments after that place.
    pub(crate) after_truncation: Vec<FoundSegment>,
    pub(crate) gathered: Gathered,
    pub(crate) plan: SnapshotPlan,
    pub(crate) inspected: Vec<Inspected>,
    pub(crate) scanned: Scanned,
    pub(crate) batches: u64,
    /// From this segment and position on, the bytes are written again; `None` after a clean close.
    pub(crate) rewrite_from: Option<(usize, u64)>,
}

impl Survey {
    /// True if more than zeros is removed from the end of the log.
    pub(crate) fn is_torn(&self) -> bool {
        self.truncate_at.as_ref().is_some_and(|at| at.data_end > at.position)
            || !self.after_truncation.is_empty()
    }
}

/// Reads the directory and decides.
pub(crate) async fn survey(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    found: &FoundDir,
) -> Result<Survey, OpenError> {
    let inspected = inspect_all(disk, part_dir, &found.catalog).await?;
    let kafka_was_here = found.kafka_was_here();
    let state = found.current_state();
    let begin = match state {
        // The state file knows nothing of the records before its log start.
        Some(state) if starts_before(state, &found.segments, &inspected) => None,
        Some(state) => {
            let snapshot_end = latest_snapshot_end(state, &found.segments, &inspected);
            resume(disk, part_dir, config, state, &found.segments, snapshot_end).await?
        }
        None => None,
    };
    let resumed = begin.is_some();
    let begin = begin.unwrap_or_else(|| from_scratch(&found.segments));
    let begun_at = (begin.segment, begin.start.position);
    let intent = found.intent();
    let complete = inspected.iter().filter(|snapshot| snapshot.content.is_ok());
    let snapshot_end = match intent {
        // Everything before the snapshot is being removed, perhaps also by a cleaning that began earlier.
        Some(_) => Some(Offset(i64::MAX)),
        None => complete.map(|snapshot| snapshot.id.end_offset).max(),
    };
    let mut pass = Pass {
        disk,
        part_dir,
        config,
        found,
        state,
        snapshot_end: snapshot_end.filter(|_| !resumed),
        segments: found.segments.clone(),
        deleted: Vec::new(),
        gathered: begin.gathered,
        known: begin.before,
        batches: 0,
    };
    let truncate_at = pass.run(begin.segment, begin.start).await?;
    let Pass { mut segments, deleted, gathered, known, batches, .. } = pass;
    let after_truncation = truncate_at.as_ref().map(|at| segments.split_off(at.segment + 1));
    refuse_newer(part_dir, &gathered)?;
    // A follower that copies the history of a migrated cluster passes through the states of the migration.
    let was_accepted = state.is_some_and(|state| state.checked_level > 0 || intent.is_some());
    if !was_accepted {
        refuse_migration(gathered.migration)?;
    }
    if config.role == Role::Voter && intent.is_none() {
        // This proof comes before the snapshots are looked at, because it says best what is wrong.
        if let Some(proof) = Sign::of_state(found, gathered.end) {
            return Err(lost_records(&proof, part_dir, &known, gathered.end));
        }
        gathered.check_last_durable()?;
    }
    let extent = LogExtent {
        first_base: segments.first().map_or(Offset::ZERO, |segment| segment.base),
        end: gathered.end,
        last_epoch: gathered.last_epoch,
    };
    let truncation = Truncation { intent, kafka_was_here: kafka_was_here || config.role == Role::Observer };
    let mut plan = choose(extent, &inspected, found.catalog.deleted(), truncation)?;
    if let Some(state) = state {
        plan.start_at(state.start, &inspected);
    }
    if let (Some(id), Some(state)) = (plan.truncate_fully_to, &found.state)
        && config.role == Role::Voter
        && id.end_offset < state.committed
    {
        return Err(OpenError::LostRecords {
            evidence: Evidence::HighWatermark,
            offset: state.committed,
            end: id.end_offset,
            path: part_dir.join(names::checkpoint_name(id.end_offset.0, id.epoch.0)),
            position: 0,
        });
    }
    if let Some(id) = plan.truncate_fully_to {
        check_replacement(disk, part_dir, id, extent, found.catalog.len_of(id).unwrap_or(0)).await?;
    }
    let clean = resumed && state.is_some_and(|state| state.clean) && truncate_at.is_none();
    Ok(Survey {
        segments: known,
        deleted,
        truncate_at,
        after_truncation: after_truncation.unwrap_or_default(),
        gathered,
        plan,
        inspected,
        scanned: match (resumed, clean) {
            (false, _) => Scanned::All,
            (true, false) => Scanned::SinceDurable,
            (true, true) => Scanned::Tail,
        },
        batches,
        rewrite_from: (!clean).then_some(begun_at),
    })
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

/// Reads the complete snapshot that replaces the log: what it contains is nowhere else afterwards.
async fn check_replacement(
    disk: &dyn Disk,
    part_dir: &Path,
    id: SnapshotId,
    log: LogExtent,
    len: u64,
) -> Result<(), OpenError> {
    let file = disk.open(&checkpoint_path(part_dir, id), OpenHow::Read).await?;
    match verify(&*file, len).await? {
        Ok(_) => Ok(()),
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

/// The pass over the segments.
struct Pass<'a> {
    disk: &'a dyn Disk,
    part_dir: &'a Path,
    config: &'a LogConfig,
    found: &'a FoundDir,
    /// The state file, unless Kafka has used the directory since it was written.
    state: Option<&'a State>,
    /// A gap below the newest complete snapshot is an unfinished delete. `None` if the state file knows all
    /// segments, so that there is no gap.
    snapshot_end: Option<Offset>,
    /// Those that stay, read or not.
    segments: Vec<FoundSegment>,
    deleted: Vec<FoundSegment>,
    gathered: Gathered,
    /// Those that were read, and those before.
    known: Vec<KnownSegment>,
    batches: u64,
}

/// How a segment continues the log.
enum Join {
    /// It begins at the end.
    Continues,
    /// See [`FoundSegment::is_failed_roll`].
    FailedRoll,
    /// Offsets are missing, and a snapshot has them: an unfinished delete.
    UnfinishedDelete,
    /// Offsets are missing or repeated.
    Broken,
}

impl Pass<'_> {
    /// Reads the segments from number `at` on, the first of them from `start`. Stops where the log must be
    /// truncated.
    async fn run(&mut self, mut at: usize, start: SegmentStart) -> Result<Option<TruncateAt>, OpenError> {
        let mut start = Some(start);
        while at < self.segments.len() {
            let segment = self.segments[at].clone();
            match self.join(&segment, start.as_ref()) {
                Join::Continues => {}
                Join::FailedRoll => {
                    self.deleted.push(self.segments.remove(at));
                    continue;
                }
                Join::UnfinishedDelete => {
                    self.deleted.extend(self.segments.drain(..at));
                    let Begin { gathered, before, .. } = from_scratch(&self.segments);
                    (self.gathered, self.known, at) = (gathered, before, 0);
                    continue;
                }
                Join::Broken if self.config.role == Role::Observer && at > 0 => {
                    let position = self.known.last().map_or(0, |known| known.valid);
                    let reason = "the next segment does not begin where this one ends".to_string();
                    return Ok(Some(TruncateAt { segment: at - 1, position, reason, data_end: position }));
                }
                Join::Broken => {
                    let (path, expected) = (segment.path, self.gathered.end);
                    return Err(OpenError::SegmentsDoNotMeet { path, expected, found: segment.base });
                }
            }
            let start = start.take().unwrap_or_else(|| SegmentStart::front(segment.base));
            let file = self.disk.open(&segment.path, OpenHow::Read).await?;
            if let Some(fault) = self.scan(&*file, &segment, start).await? {
                return Ok(Some(self.judge(fault, &*file, at).await?));
            }
            at += 1;
        }
        Ok(None)
    }

    fn join(&self, segment: &FoundSegment, start: Option<&SegmentStart>) -> Join {
        let end = self.gathered.end;
        // A pass that begins with the last durable batch begins inside of its segment.
        if segment.base == end || start.is_some_and(|start| start.position > 0) {
            return Join::Continues;
        }
        if segment.is_failed_roll(end) {
            return Join::FailedRoll;
        }
        match segment.base > end && self.snapshot_end.is_some_and(|covered| covered >= segment.base) {
            true => Join::UnfinishedDelete,
            false => Join::Broken,
        }
    }

    /// Reads one segment and adds it to what is known. Returns the fault that ended the scan, if any.
    async fn scan(
        &mut self,
        file: &dyn File,
        segment: &FoundSegment,
        start: SegmentStart,
    ) -> Result<Option<Fault>, OpenError> {
        let files = IndexFiles::read(self.disk, self.part_dir, segment.base).await?;
        let expected = Expected {
            base: segment.base,
            index_file: files.offsets.as_deref().unwrap_or_default(),
            check_records: self.config.check_records,
            state: self.state,
        };
        let scanned = scan::scan(file, start, &expected, &mut self.gathered, |_, _| {}).await?;
        self.batches += scanned.batches;
        let fault = scanned.fault;
        self.known.push(KnownSegment::scanned(segment, scanned, files, self.gathered.end));
        Ok(fault)
    }

    /// Truncates the log at the fault in segment number `at`, or refuses it.
    async fn judge(&self, fault: Fault, file: &dyn File, at: usize) -> Result<TruncateAt, OpenError> {
        let Some(known) = self.known.last() else {
            unreachable!("a fault comes from a segment that was read")
        };
        let damage = Damage {
            fault,
            disk: self.disk,
            part_dir: self.part_dir,
            role: self.config.role,
            path: &known.path,
            file,
            file_len: known.file_len,
            later: &self.segments[at + 1..],
            position: known.valid,
            gathered: &self.gathered,
            state: self.state,
            epochs: self.found.epochs.as_deref().unwrap_or_default(),
        };
        let data_end = damage.judge().await?.last_sector;
        Ok(TruncateAt { segment: at, position: known.valid, reason: fault.describe(), data_end })
    }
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
pub(crate) fn refuse_migration(last_state: Option<(Offset, i8)>) -> Result<(), OpenError> {
    match last_state {
        // None, and post-migration: there is nothing to finish.
        None | Some((_, 0 | 3)) => Ok(()),
        Some((offset, state)) => Err(OpenError::MigrationUnfinished { offset, state }),
    }
}
