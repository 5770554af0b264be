//! The changes of recovery that come before `kraftlog.state`, in their order.
//!
//! `lost_end_hints` has already run. The order is:
//!
//! 1. Close the folder to other users, and remove temporary files.
//! 2. Truncate a torn write.
//! 3. Finish an interrupted delete, or the replacement of the log by a snapshot.
//! 4. Write the bytes again that may not be on the disk.
//! 5. Write index files, `leader-epoch-checkpoint`, and `partition.metadata`.
//!
//! The caller then writes the state file, and calls [`Apply::clean_up`].
//!
//! On a full disk, `full_disk` decides which files can wait.

use crate::files::active_segment::ActiveSegment;
use crate::files::snapshot::publish::sync_copied;
use crate::files::steps::{check_len_max, protect_records, remove_segment};
use crate::log_state::segment::Segment;
use crate::log_state::state::{STATE_FILE, State};
use crate::recover::apply::cut_copies::{self, End, Held};
use crate::recover::apply::derived_files::{IndexesWritten, SegmentKind};
use crate::recover::apply::full_disk::{BLOCK_BYTES, needs_space};
use crate::recover::apply::partition_dir::Apply;
use crate::recover::apply::unused_snapshots::remove_left_overs;
use crate::recover::decide::log_scan::TruncateAt;
use crate::recover::decide::scan_result::ScanResult;
use crate::recover::read::kafka_signs::KafkaSign;
use crate::recover::read::known_segment::KnownSegment;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::{Scanned, TornTail};
use bytes::{Bytes, BytesMut};
use kraftlog_codecs::epochs::EpochEntry;
use kraftlog_codecs::names;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{File, IoError, IoErrorKind, Op, OpenHow};
use std::ops::Range;
use std::path::PathBuf;

const CHUNK_BYTES: u64 = 1 << 20;

/// The files of the log after recovery, for the log lane.
pub(crate) struct Applied {
    pub(crate) active: ActiveSegment,
    /// All segments, the active one last.
    pub(crate) segments: Vec<Segment>,
    pub(crate) epochs: Vec<EpochEntry>,
}

impl Apply<'_> {
    /// Does everything that comes before the state file.
    pub(crate) async fn apply(&mut self, scan_result: &mut ScanResult) -> Result<Applied, OpenError> {
        protect_records(self.disk, self.part_dir).await;
        protect_records(self.disk, &self.part_dir.with_file_name(names::BOOTSTRAP_CHECKPOINT)).await;

        self.remove_temporary_files().await?;
        if let Some(at) = scan_result.truncate_at.take() {
            self.truncate(scan_result, at).await?;
        }
        for segment in std::mem::take(&mut scan_result.deleted) {
            self.remove_segment(segment.base).await?;
        }
        if let Some(id) = scan_result.plan.truncate_fully_to {
            return self.truncate_fully(scan_result, id).await;
        }
        self.rewrite(scan_result).await?;
        if let (Some(KafkaSign::PreallocatedIndex), Some(old)) = (self.found.kafka_sign, &self.found.state) {
            // The next step replaces the preallocated index of Kafka, which is the only sign that the state
            // file is outdated. So the state file is replaced first, and that cannot wait for space.
            let state = State { committed: old.committed, ..State::blank() };
            self.replace(STATE_FILE, state.encode().as_bytes()).await.map_err(needs_space(BLOCK_BYTES))?;
        }
        let mut segments = Vec::new();
        let mut known = std::mem::take(&mut scan_result.segments);
        let newest = known.pop();
        for mut known in known {
            segments.push(self.write_index_files(&mut known, SegmentKind::Sealed).await?.segment);
        }
        let active = match newest {
            Some(known) => self.open_active(known, &mut segments).await?,
            None => self.create_active(scan_result.gathered.end, &mut segments).await?,
        };
        let epochs = self.write_epochs(scan_result).await?;
        self.write_partition_metadata().await?;
        Ok(Applied { active, segments, epochs })
    }

    async fn open_active(
        &mut self,
        mut known: KnownSegment,
        segments: &mut Vec<Segment>,
    ) -> Result<ActiveSegment, OpenError> {
        let written = self.write_index_files(&mut known, SegmentKind::Active).await?;
        let IndexesWritten { segment, offsets, times } = written;
        let opened = ActiveSegment::open(self.disk, self.part_dir, &segment, offsets, times, self.kind).await;
        segments.push(segment);
        // It creates missing index files.
        opened.map_err(needs_space(2 * BLOCK_BYTES))
    }

    async fn create_active(
        &self,
        base: Offset,
        segments: &mut Vec<Segment>,
    ) -> Result<ActiveSegment, OpenError> {
        let created = ActiveSegment::create(self.disk, self.part_dir, base, self.kind).await;
        let active = created.map_err(needs_space(3 * BLOCK_BYTES))?;
        self.disk.sync_dir(self.part_dir).await?;
        segments.push(Segment::new(base));
        Ok(active)
    }

    /// Copies what is removed into `kraftlog.cut/`, then removes it: later segments first, the newest of them
    /// first.
    async fn truncate(&mut self, scan_result: &mut ScanResult, at: TruncateAt) -> Result<(), OpenError> {
        let known = &mut scan_result.segments[at.segment];
        let mut ends = vec![End { segment: known.base, path: &known.path, bytes: at.position..at.data_end }];
        for later in &scan_result.after_truncation {
            ends.push(End { segment: later.base, path: &later.path, bytes: 0..later.len });
        }
        ends.retain(|end| !end.bytes.is_empty());
        let bytes = ends.iter().map(End::len_bytes).sum();
        let file = self.disk.open(&known.path, OpenHow::Write).await?;
        let (mut kept, held) = self.keep(&ends, &*file, at.data_end).await?;
        for later in scan_result.after_truncation.iter().rev() {
            self.remove_segment(later.base).await?;
        }
        file.set_len(at.position).await?;
        file.sync_all().await?;
        self.disk.sync_dir(self.part_dir).await?;
        kept.extend(cut_copies::write_held(self.disk, self.part_dir, held).await?);
        self.report.zero_tail_bytes = known.file_len - at.data_end;
        known.file_len = at.position;
        if bytes > 0 || !scan_result.after_truncation.is_empty() {
            self.report.torn_tail = Some(TornTail {
                path: known.path.clone(),
                position: at.position,
                bytes,
                end: scan_result.gathered.end,
                reason: at.reason,
                kept,
            });
        }
        Ok(())
    }

    /// Copies the ends of segments. On a full disk, it first frees the space that was reserved after `data_end`, and that of
    /// earlier copies. If that is not enough, the copies are held in memory until the truncation has made space.
    async fn keep(
        &self,
        ends: &[End<'_>],
        file: &dyn File,
        data_end: u64,
    ) -> Result<(Vec<PathBuf>, Vec<Held>), IoError> {
        let now = self.rt.now().as_millis();
        match cut_copies::keep(self.disk, self.part_dir, ends, now).await {
            Err(cause) if cause.kind() == IoErrorKind::NoSpace => {}
            kept => return Ok((kept?, Vec::new())),
        }
        file.set_len(data_end).await?;
        file.sync_all().await?;
        cut_copies::empty_cut_dir(self.disk, self.part_dir).await?;
        match cut_copies::keep(self.disk, self.part_dir, ends, now).await {
            Err(cause) if cause.kind() == IoErrorKind::NoSpace => {
                // Copies of a part of the bytes.
                cut_copies::empty_cut_dir(self.disk, self.part_dir).await?;
                Ok((Vec::new(), cut_copies::hold(self.disk, ends, now).await?))
            }
            kept => Ok((kept?, Vec::new())),
        }
    }

    /// Removes a segment, and reports it.
    async fn remove_segment(&mut self, base: Offset) -> Result<(), IoError> {
        remove_segment(self.disk, self.part_dir, base).await?;
        self.report.removed.push(names::segment_name(base.0));
        Ok(())
    }

    /// Replaces the log by a snapshot: records the intent, removes the old segments, oldest first, and
    /// creates one at the end of the snapshot.
    async fn truncate_fully(
        &mut self,
        scan_result: &mut ScanResult,
        id: SnapshotId,
    ) -> Result<Applied, OpenError> {
        let intent = State { intent: Some(id), ..State::blank() };
        sync_copied(self.disk, self.part_dir, id).await?;
        let replaced = self.replace(STATE_FILE, intent.encode().as_bytes()).await;
        replaced.map_err(needs_space(BLOCK_BYTES))?;
        for segment in scan_result.segments.drain(..) {
            self.remove_segment(segment.base).await?;
        }
        let mut segments = Vec::new();
        let active = self.create_active(id.end_offset, &mut segments).await?;
        scan_result.gathered.end = id.end_offset;
        scan_result.gathered.epochs.clear();
        scan_result.gathered.control.clear();
        scan_result.gathered.marks.truncate_to(Offset::ZERO);
        scan_result.gathered.last = None;
        self.report.truncated_to = Some(id);
        let epochs = self.write_epochs(scan_result).await?;
        self.write_partition_metadata().await?;
        Ok(Applied { active, segments, epochs })
    }

    /// Writes the bytes again that the page cache may have and the disk may not. A sync alone is not enough:
    /// after a failed sync, the next one returns success without having written them.
    ///
    /// The log writes a group only after the sync of the one before it. So if `kraftlog.state` has announced the groups, only
    /// the last one needs this.
    async fn rewrite(&mut self, scan_result: &ScanResult) -> Result<(), OpenError> {
        let Some((first, from)) = scan_result.rewrite_from else { return Ok(()) };
        let state = self.found.current_state().filter(|_| scan_result.scanned == Scanned::SinceDurable);
        let group_bytes_max = state.and_then(State::announced_group_bytes).unwrap_or(u64::MAX);

        for (at, known) in scan_result.segments.iter().enumerate().skip(first) {
            let from = if at == first { from } else { 0 }.max(known.valid.saturating_sub(group_bytes_max));
            let file = self.disk.open(&known.path, OpenHow::Write).await?;
            if from < known.valid {
                check_len_max(&*file, known.valid)?;
            }
            let rewritten = match rewrite_range(&*file, from..known.valid, u64::MAX).await {
                Err(cause) if cause.kind() == IoErrorKind::NoSpace => {
                    // btrfs and zfs write every change to a new place, and free the old one after a sync.
                    file.set_len(known.valid).await?;
                    file.sync_all().await?;
                    rewrite_range(&*file, from..known.valid, CHUNK_BYTES).await
                }
                rewritten => rewritten,
            };
            rewritten.map_err(needs_space(CHUNK_BYTES.min(known.valid - from)))?;
            // The length is set again too, even if it is right: the failed sync may be the one of a
            // truncation, and zeros at the end of a segment are damage when another segment follows.
            file.set_len(known.valid).await?;
            file.sync_all().await?;
            self.report.rewritten_bytes += known.valid - from;
        }
        Ok(self.disk.sync_dir(self.part_dir).await?)
    }

    /// Removes what an interrupted write or delete left. First of all, because it may be what filled the
    /// disk.
    async fn remove_temporary_files(&mut self) -> Result<(), IoError> {
        for name in &self.found.temporary {
            remove_if_exists(self.disk, &self.part_dir.join(name)).await?;
        }
        if !self.found.temporary.is_empty() {
            self.disk.sync_dir(self.part_dir).await?;
        }
        let of_snapshots = self.found.catalog.left_overs();
        if !of_snapshots.is_empty() {
            remove_left_overs(self.disk, self.part_dir, of_snapshots).await?;
        }
        self.report.removed.extend(self.found.temporary.iter().chain(of_snapshots).cloned());
        Ok(())
    }
}

/// Reads the bytes and writes them again. It syncs them after each `sync_every` bytes, but not the last ones.
async fn rewrite_range(file: &dyn File, range: Range<u64>, sync_every: u64) -> Result<(), IoError> {
    let (mut position, mut synced) = (range.start, range.start);
    while position < range.end {
        if position - synced >= sync_every {
            file.sync_data().await?;
            synced = position;
        }
        let want = usize::try_from((range.end - position).min(CHUNK_BYTES)).unwrap_or(usize::MAX);
        let buf = file.read_at(position, want, BytesMut::new()).await?;
        if buf.is_empty() {
            let cause = std::io::Error::from(std::io::ErrorKind::UnexpectedEof);
            return Err(IoError::new(Op::Read, file.path(), cause));
        }
        let read = buf.len() as u64;
        file.write_at(position, vec![Bytes::from(buf)]).await?;
        position += read;
    }
    Ok(())
}
