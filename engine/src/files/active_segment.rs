//! The files of the active segment, which receives all appends. The log lane owns them.
//!
//! What the segment contains is in [`LogState`](crate::log_state::log::LogState). Bytes after the data are zeros
//! (preallocation) or do not exist. After a crash, the bytes after the durable end may have any value; `recover` keeps
//! complete batches and truncates the rest.
//!
//! With [`Preallocation::Zeroed`], a group finds blocks to which zeros were written. `lane/log_lane/zeros.rs` writes them while nothing is
//! queued. If none are left, a small group writes some itself, in the same sync. A larger one gets reserved blocks instead, because
//! to write zeros would cost it more time than they save.

use crate::files::batch_start::shorten_segment;
use crate::files::foreign_change::{ForeignChange, LastBytes, SegmentCheck};
use crate::files::steps::{FILE_MODE, RECORDS_MODE, SECTOR_BYTES, check_len_max};
use crate::log_state::log::LogState;
use crate::log_state::segment::{Segment, encode_time_index};
use crate::sync::observed::Observed;
use crate::values::config::{LogConfig, Preallocation};
use crate::values::error::{fences, reason};
use crate::values::ids::Offset;
use crate::values::kind::LogKind;
use crate::values::target::target;
use bytes::Bytes;
use kraftlog_codecs::index::{OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES};
use kraftlog_codecs::names;
use kraftlog_io::{Allocate, Disk, File, IoError, IoErrorKind, OpenHow};
use std::path::Path;
use std::sync::Arc;

/// Index entries that may wait to be written to the index file.
const INDEX_ENTRIES_WAITING_MAX: usize = 512;
/// The next sizes are parts of the limit in [`Preallocation::Zeroed`]. With the default of 16 MiB, a group without zeros reserves steps of
/// 4 MiB. After a kill, open reads what was reserved.
const RESERVE_PART: u64 = 4;
/// The largest group for which zeros are kept ahead has 512 KiB.
const GROUP_PART: u64 = 32;
/// Zeros are written in steps of 256 KiB.
const STEP_PART: u64 = 64;
/// The largest group that writes zeros itself has 64 KiB.
const ZEROING_GROUP_PART: u64 = 256;
/// It writes at least 16 KiB of zeros after its data, and does not write more than one step.
const FEWEST_PART: u64 = 1024;
const _: () = assert!(FEWEST_PART >= 4 * STEP_PART, "`zeros_under_load` can be a quarter of a step");

/// The files of the active segment.
pub(crate) struct ActiveSegment {
    pub(crate) file: Arc<dyn File>,
    /// Length of the file after the last operation of this process.
    len: u64,
    /// The limit of this process for the length of a file, when it was last asked.
    len_max: u64,
    last_bytes: LastBytes,
    /// Space is reserved up to this position.
    reserved: u64,
    /// Zeros were written up to this position, which is below the end of the data after a group without zeros. The back
    /// end keeps it too, as `written` in `io/src/system/prepared.rs`, to know how an append becomes durable.
    zeroed: u64,
    /// Where the data ended when this process opened the segment, or after the last group that was too large for zeros. If all
    /// groups are large, zeros ahead would only write every block twice.
    last_large_end: u64,
    /// The end of the last group that was too large to write zeros itself.
    last_unzeroed_end: Option<u64>,
    index_file: Arc<dyn File>,
    /// Only Kafka reads it, so a store has none.
    time_index_file: Option<Arc<dyn File>>,
    index_entries_written: usize,
    time_bytes_written: u64,
    /// The disk cannot reserve space. Not tried again.
    no_preallocation: bool,
    /// Zeros do not help on this disk, or could not be written. Not tried again in this segment.
    no_zeros: bool,
}

/// Zeros to write in advance, in steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MissingZeros {
    pub(crate) from: u64,
    pub(crate) end: u64,
    pub(crate) step: u64,
}

impl ActiveSegment {
    /// Opens the files of the segment that recovery found. Missing index files are created.
    pub(crate) async fn open(
        disk: &dyn Disk,
        part_dir: &Path,
        segment: &Segment,
        index_entries_written: usize,
        time_entries_written: usize,
        kind: LogKind,
    ) -> Result<ActiveSegment, IoError> {
        let base = segment.base.0;
        let file = disk.open(&part_dir.join(names::segment_name(base)), OpenHow::Write).await?;
        let index_file = open_or_create(disk, &part_dir.join(names::offset_index_name(base))).await?;
        let time_index_path = part_dir.join(names::time_index_name(base));
        let time_index_file =
            if kind.is_store() { None } else { Some(open_or_create(disk, &time_index_path).await?) };
        Ok(ActiveSegment {
            len_max: file.len_max(),
            file,
            len: segment.bytes,
            last_bytes: LastBytes::default(),
            reserved: segment.bytes,
            zeroed: segment.bytes,
            last_large_end: segment.bytes,
            last_unzeroed_end: None,
            index_file,
            time_index_file,
            index_entries_written,
            time_bytes_written: (time_entries_written * TIME_ENTRY_BYTES) as u64,
            no_preallocation: false,
            no_zeros: false,
        })
    }

    /// Creates the files of an empty segment. Their names are durable after a sync of the directory.
    pub(crate) async fn create(
        disk: &dyn Disk,
        part_dir: &Path,
        base: Offset,
        kind: LogKind,
    ) -> Result<ActiveSegment, IoError> {
        // An existing file with this name has nothing of the log, which ends here: it was left by an earlier roll that
        // found no space.
        let how = OpenHow::CreateOrTruncate { mode: RECORDS_MODE };
        let file = disk.open(&part_dir.join(names::segment_name(base.0)), how).await?;

        let how = OpenHow::CreateOrTruncate { mode: FILE_MODE };
        let index_file = disk.open(&part_dir.join(names::offset_index_name(base.0)), how).await?;
        let time_index_path = part_dir.join(names::time_index_name(base.0));
        let time_index_file =
            if kind.is_store() { None } else { Some(disk.open(&time_index_path, how).await?) };
        Ok(ActiveSegment {
            len_max: file.len_max(),
            file,
            len: 0,
            last_bytes: LastBytes::default(),
            reserved: 0,
            zeroed: 0,
            last_large_end: 0,
            last_unzeroed_end: None,
            index_file,
            time_index_file,
            index_entries_written: 0,
            time_bytes_written: 0,
            no_preallocation: false,
            no_zeros: false,
        })
    }

    /// File handles for the files of another segment. Take them before a change after which that segment must be opened, and drop
    /// them directly before it.
    pub(crate) async fn spare_handles(&self, disk: &dyn Disk) -> Result<Vec<Arc<dyn File>>, IoError> {
        // Its three files, and one of them opened twice.
        let mut spare = Vec::with_capacity(4);
        while spare.len() < 4 {
            spare.push(disk.open(self.file.path(), OpenHow::Read).await?);
        }
        Ok(spare)
    }

    /// What another process has done to the segment, which has `written` bytes of data.
    pub(crate) async fn find_change(
        &mut self,
        written: u64,
        check: SegmentCheck,
    ) -> Result<Option<ForeignChange>, IoError> {
        if check == SegmentCheck::Full && !self.file.is_at_path().await? {
            return Ok(Some(ForeignChange::Name));
        }

        let found = self.file.len().await?;
        let other_length = (found != self.len).then_some(ForeignChange::Length { found, left: self.len });
        if found < self.len {
            return Ok(other_length);
        }

        // With its zeros, an older copy can also be longer.
        let lost = self.last_bytes.find_lost(&*self.file, written).await;
        Ok(lost.map(|position| ForeignChange::Content { position }).or(other_length))
    }

    /// True if so many groups were written since the last check that the next one is due.
    pub(crate) fn needs_check(&self) -> bool {
        self.last_bytes.are_many()
    }

    /// True if the file has records and no zeros after them. Another process can then begin the next segment without a change of this one.
    pub(crate) fn seems_complete(&self, written: u64) -> bool {
        written > 0 && self.len <= written
    }

    /// True if a group from `written` to `end` has its zeros, and there are more after it. Then it does not change the length of the
    /// file.
    pub(crate) fn is_prepared(&self, written: u64, end: u64, how: Preallocation) -> bool {
        matches!(how, Preallocation::Zeroed(most) if end - written <= most / GROUP_PART) && end < self.zeroed
    }

    /// Reserves space for `bytes` after the `written` ones, if so configured. If the disk cannot do it, or has no space
    /// for the reserve, the write finds its own space.
    ///
    /// # Errors
    /// Also if the data would exceed `ulimit -f`. That write would end the process with `SIGXFSZ`.
    pub(crate) async fn reserve(
        &mut self,
        written: u64,
        bytes: u64,
        config: &LogConfig,
    ) -> Result<(), IoError> {
        let needed = written + bytes;
        if self.is_prepared(written, needed, config.preallocation) {
            return Ok(());
        }

        self.len_max = check_len_max(&*self.file, needed)?;
        let end_max = self.prepared_end_max(config);
        if needed > end_max {
            return Ok(());
        }

        let (allocate, step) = match config.preallocation {
            Preallocation::Zeroed(most) => {
                if let Some(end) = self.zeros_for_group(written, bytes, most)
                    && self.write_zeros(written, end, config).await?
                {
                    return Ok(());
                }
                (Allocate::Extend, most / RESERVE_PART)
            }
            Preallocation::Extend(step) => (Allocate::Extend, step),
            Preallocation::KeepSize(step) => (Allocate::KeepSize, step),
            Preallocation::None => return Ok(()),
        };
        if self.no_preallocation || step == 0 || needed <= self.reserved {
            return Ok(());
        }
        let target = needed.next_multiple_of(step).next_multiple_of(SECTOR_BYTES).min(end_max);
        let from = self.reserved.max(written);
        match self.file.allocate(allocate, from, target - from).await {
            Ok(()) => {
                self.reserved = target;
                if allocate == Allocate::Extend {
                    self.len = target;
                }
            }
            Err(error) if fences(&error) => return Err(error),
            Err(error) => {
                // A part of the reserve may have been allocated. It must not make the file longer. This frees an earlier reserve after the end, too.
                self.file.set_len(self.len).await?;
                self.reserved = self.reserved.min(self.len);
                if error.kind() != IoErrorKind::NoSpace {
                    tracing::debug!(target: target!(), %error, reason = reason(&error), "no space is reserved in advance");
                    self.no_preallocation = true;
                }
            }
        }
        Ok(())
    }

    /// No space is prepared after this position. It is the end of a sector, because open takes a file that ends elsewhere for a torn write.
    fn prepared_end_max(&self, config: &LogConfig) -> u64 {
        config.segment_bytes_max.min(self.len_max) / SECTOR_BYTES * SECTOR_BYTES
    }

    /// Where the zeros end that a group writes itself, if none are left. They become durable with it. `None` for a group that is too large,
    /// or that directly follows such a one.
    fn zeros_for_group(&mut self, written: u64, bytes: u64, most: u64) -> Option<u64> {
        let end = written + bytes;
        if bytes > most / GROUP_PART {
            self.last_large_end = end;
        }
        if bytes > most / ZEROING_GROUP_PART {
            self.last_unzeroed_end = Some(end);
            return None;
        }
        if end <= self.zeroed {
            return None;
        }

        // If small and larger groups take turns, the larger ones would use up the zeros, and each block would be written twice.
        let follows_larger = self.last_unzeroed_end == Some(written);
        let zeros = self.bytes_since_large(written).clamp(most / FEWEST_PART, zeros_under_load(bytes, most));
        (!follows_larger).then_some(end + zeros)
    }

    /// The zeros to write while nothing is appended; `None` if there are enough.
    ///
    /// As many are kept ahead as this process has appended, up to the configured limit: a log with few appends writes few
    /// of them. When half of them are used, they are filled up.
    pub(crate) fn missing_zeros(&self, written: u64, config: &LogConfig) -> Option<MissingZeros> {
        let Preallocation::Zeroed(most) = config.preallocation else { return None };
        let left = self.prepared_end_max(config).saturating_sub(written);
        let wanted = self.bytes_since_large(written).min(most).min(left);
        let ahead = self.zeroed.saturating_sub(written);
        let is_missing = !self.no_zeros && wanted > most / FEWEST_PART && ahead < wanted / 2;
        is_missing.then(|| MissingZeros { from: written + ahead, end: written + wanted, step: step(most) })
    }

    /// Writes zeros after the `written` bytes of data, up to the end of the sector in which `end` is: open takes a file that
    /// ends elsewhere for a torn write. They are not durable on return. False if this is not possible, and then it is not
    /// tried again.
    pub(crate) async fn write_zeros(
        &mut self,
        written: u64,
        end: u64,
        config: &LogConfig,
    ) -> Result<bool, IoError> {
        // The limit of a process can change while it runs.
        self.len_max = self.file.len_max();
        let from = self.zeroed.max(written);
        let end = end.next_multiple_of(SECTOR_BYTES).min(self.prepared_end_max(config));
        if self.no_zeros || end <= from {
            return Ok(!self.no_zeros);
        }
        if let Err(error) = self.file.allocate(Allocate::Zeros, from, end - from).await {
            // Zeros with an unknown outcome may still land, on the records that are written there next.
            if fences(&error) {
                return Err(error);
            }
            tracing::debug!(target: target!(), %error, reason = reason(&error), "no zeros are written in advance");
            self.no_zeros = true;
            // A part of them may have been written. It must not make the file longer.
            self.file.set_len(self.len).await?;
            return Ok(false);
        }
        self.zeroed = end;
        self.wrote(end);
        Ok(true)
    }

    /// How much this process has appended in small groups.
    fn bytes_since_large(&self, written: u64) -> u64 {
        written.saturating_sub(self.last_large_end)
    }

    /// A group with these batches was written, and ends at `end`.
    pub(crate) fn wrote_group(&mut self, bufs: &[Bytes], end: u64) {
        self.wrote(end);
        if let Some(last) = bufs.last() {
            self.last_bytes.wrote(last, end);
        }
    }

    /// The file has bytes up to `written` after a write.
    fn wrote(&mut self, written: u64) {
        self.len = self.len.max(written);
        self.reserved = self.reserved.max(written);
    }

    /// Removes what a failed write may have left after the data, and the reserve. On return this is durable: a refused
    /// append must not come back after a crash.
    pub(crate) async fn cut_back(&mut self, written: u64) -> Result<(), IoError> {
        shorten_segment(&*self.file, written).await?;
        self.shortened(written);
        self.file.sync_all().await
    }

    /// Removes the reserve, and makes everything durable.
    pub(crate) async fn trim_and_sync(&mut self, written: u64) -> Result<(), IoError> {
        if self.reserved > written {
            self.file.set_len(written).await?;
            self.shortened(written);
            self.file.sync_all().await?;
        }
        Ok(())
    }

    fn shortened(&mut self, written: u64) {
        (self.len, self.reserved, self.zeroed) = (written, written, written);
    }

    /// Removes all entries from the index files. The files stay, because a full disk may have no space for new ones.
    pub(crate) async fn clear_indexes(&mut self) -> Result<(), IoError> {
        for file in [&self.index_file].into_iter().chain(&self.time_index_file) {
            file.set_len(0).await?;
            // Otherwise a crash can leave old entries after new ones.
            file.sync_all().await?;
        }
        (self.index_entries_written, self.time_bytes_written) = (0, 0);
        Ok(())
    }

    /// Leaves at most so many entries in the file of the offset index. Returns true if it had more; their removal
    /// is durable only after [`sync_index`](ActiveSegment::sync_index).
    pub(crate) async fn shorten_index(&mut self, entries: usize) -> Result<bool, IoError> {
        let len = self.index_file.len().await?;
        self.index_entries_written = entries.min(len as usize / OFFSET_ENTRY_BYTES);
        let kept_bytes = (self.index_entries_written * OFFSET_ENTRY_BYTES) as u64;

        let is_longer = len > kept_bytes;
        if is_longer {
            self.index_file.set_len(kept_bytes).await?;
        }
        Ok(is_longer)
    }

    pub(crate) async fn sync_index(&self) -> Result<(), IoError> {
        self.index_file.sync_all().await
    }

    /// True if many index entries wait to be written to their files.
    pub(crate) fn has_many_index_entries(&self, state: &LogState) -> bool {
        state.active().index_len() - self.index_entries_written >= INDEX_ENTRIES_WAITING_MAX
    }

    /// Writes all index entries that wait to their files.
    pub(crate) async fn write_indexes(&mut self, state: &Observed<LogState>) -> Result<(), IoError> {
        let from = self.index_entries_written;
        let entries = state.with(|state| state.active().index_len());
        if entries > from {
            let bytes = Bytes::from(state.with(|state| state.active().index_bytes(from)));
            self.index_file.write_at((from * OFFSET_ENTRY_BYTES) as u64, vec![bytes]).await?;
            self.index_entries_written = entries;
        }
        let time = state.with(|state| encode_time_index(&state.active().indexer.time));
        if !time.is_empty() {
            if let Some(file) = &self.time_index_file {
                let len = time.len() as u64;
                file.write_at(self.time_bytes_written, vec![Bytes::from(time)]).await?;
                self.time_bytes_written += len;
            }
            // Only this lane adds entries.
            state.change_quietly(|state| state.active_segment_mut().indexer.time.clear());
        }
        Ok(())
    }
}

/// The number of zeros that are written at once. At least one.
fn step(most: u64) -> u64 {
    most.div_ceil(STEP_PART)
}

/// The number of zeros that a group of `group_bytes` writes under steady load. Its clients wait for them, so this must be rare or short.
///
/// If a whole step lasts for 100 groups, at most 1 % of them wait. Larger groups write the zeros for 32 groups, and at least a quarter of a step.
///
/// A whole step has the lowest cost for each byte. With half of it, the slowest appends of 4 KiB took a third less time on ext4. With a
/// quarter, their rate fell by up to 10 %. To write the zeros without waiting for them gained nothing: the next sync waits.
fn zeros_under_load(group_bytes: u64, most: u64) -> u64 {
    const GROUPS_IF_RARE: u64 = 100;
    const GROUPS_IF_SHORT: u64 = 32;

    let step = step(most);
    if group_bytes * GROUPS_IF_RARE <= step {
        step
    } else {
        (group_bytes * GROUPS_IF_SHORT).clamp(step / 4, step)
    }
}

async fn open_or_create(disk: &dyn Disk, path: &Path) -> Result<Arc<dyn File>, IoError> {
    match disk.open(path, OpenHow::Write).await {
        Err(error) if error.kind() == IoErrorKind::NotFound => {
            disk.open(path, OpenHow::CreateNew { mode: FILE_MODE }).await
        }
        opened => opened,
    }
}
