//! The scan of all segments: how they continue each other, and where the log ends. Writes nothing.

use crate::recover::decide::damage::Damage;
use crate::recover::read::found_dir::{FoundDir, FoundSegment};
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::known_segment::KnownSegment;
use crate::recover::read::scan::{self, Expected, Fault, Gathered, SegmentStart};
use crate::recover::read::scan_start::{ScanStart, from_scratch};
use crate::values::config::{LogConfig, Role};
use crate::values::ids::Offset;
use crate::values::outcome::open_error::OpenError;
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

/// The gaps between segments that an unfinished delete explains.
#[derive(Clone, Copy)]
pub(super) enum ExplainedGaps {
    None,
    /// The gaps that end at or before this offset, because a snapshot has their records.
    UpTo(Offset),
    /// A snapshot is replacing the log. All segments are being removed, perhaps also by a cleaning that began earlier.
    All,
}

impl ExplainedGaps {
    fn include_gap_before(self, base: Offset) -> bool {
        match self {
            ExplainedGaps::None => false,
            ExplainedGaps::UpTo(snapshot_end) => base <= snapshot_end,
            ExplainedGaps::All => true,
        }
    }
}

/// The state of the scan.
pub(super) struct LogScan<'a> {
    pub(super) disk: &'a dyn Disk,
    pub(super) part_dir: &'a Path,
    pub(super) config: &'a LogConfig,
    pub(super) found: &'a FoundDir,
    pub(super) explained_gaps: ExplainedGaps,
    /// The segments that stay in the log, whether they are read or not.
    pub(super) segments: Vec<FoundSegment>,
    pub(super) deleted: Vec<FoundSegment>,
    pub(super) gathered: Gathered,
    /// The segments that were read so far, and those before the start of the scan.
    pub(super) known: Vec<KnownSegment>,
    pub(super) batches: u64,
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

impl LogScan<'_> {
    /// Reads the segments from number `at` on, the first of them from `start`. Stops where the log must be
    /// truncated.
    pub(super) async fn run(
        &mut self,
        mut at: usize,
        start: SegmentStart,
    ) -> Result<Option<TruncateAt>, OpenError> {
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
                    let ScanStart { gathered, before, .. } = from_scratch(segment.base);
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
        // A scan that begins with the last durable batch begins inside of its segment.
        if segment.base == end || start.is_some_and(|start| start.position > 0) {
            return Join::Continues;
        }
        if segment.is_failed_roll(end) {
            return Join::FailedRoll;
        }
        if segment.base > end && self.explained_gaps.include_gap_before(segment.base) {
            return Join::UnfinishedDelete;
        }
        Join::Broken
    }

    /// Reads one segment and adds it to what is known. Returns the fault that ended the scan, if any.
    async fn scan(
        &mut self,
        file: &dyn File,
        segment: &FoundSegment,
        start: SegmentStart,
    ) -> Result<Option<Fault>, OpenError> {
        let files =
            IndexFiles::read_of(self.disk, self.part_dir, segment.base, self.found.is_store()).await?;
        let expected = Expected {
            base: segment.base,
            index_file: files.offsets.as_deref().unwrap_or_default(),
            check_records: self.config.check_records,
            is_live: false,
            found: self.found,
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
            state: self.found.current_state(),
            epochs: self.found.epochs.as_deref().unwrap_or_default(),
        };
        let data_end = damage.judge().await?.last_sector;
        Ok(TruncateAt { segment: at, position: known.valid, reason: fault.describe(), data_end })
    }
}
