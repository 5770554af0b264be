//! Where recovery begins to read: at the start of the log, or at the last batch that the state file calls
//! durable.
//!
//! The state file lists the segments, the epochs, and the offsets of the control records. These entries only
//! save work. If anything in the directory disagrees with them, the complete log is read.

use crate::files::steps::for_all;
use crate::log_state::control::changes_quorum;
use crate::log_state::marks::{Mark, Marks};
use crate::log_state::segment::Indexer;
use crate::log_state::state::{LastBatch, State};
use crate::recover::read::batch_reader::BatchReader;
use crate::recover::read::found_dir::FoundSegment;
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::known_segment::KnownSegment;
use crate::recover::read::scan::{Gathered, SegmentStart};
use crate::values::config::{LogConfig, Role};
use crate::values::ids::Offset;
use bytes::{Bytes, BytesMut};
use kraftlog_codecs::batch::{BATCH_BYTES_MAX, Batch, BatchHeader, HEADER_BYTES};
use kraftlog_codecs::features::MetadataVersion;
use kraftlog_codecs::index::OffsetEntry;
use kraftlog_io::{Disk, IoError, OpenHow};
use std::ops::Range;
use std::path::Path;

/// Bytes read at once to find a single batch.
const CHUNK_BYTES: u64 = 64 << 10;

/// Where the scan of the log begins, and what is known of the log before that place.
pub(crate) struct ScanStart {
    /// Number of the first segment that is read.
    pub(crate) segment: usize,
    pub(crate) start: SegmentStart,
    pub(crate) gathered: Gathered,
    /// The segments before, which are not read.
    pub(crate) before: Vec<KnownSegment>,
}

/// The start of a scan of the complete log, whose first segment begins at `base`.
pub(crate) fn from_scratch(base: Offset) -> ScanStart {
    ScanStart {
        segment: 0,
        start: SegmentStart::front(base),
        gathered: Gathered::new(base),
        before: Vec::new(),
    }
}

/// The start of a scan that begins with the last durable batch. `None` if anything disagrees with the state
/// file. Voters and kraft.version below `snapshot_end` come from a snapshot.
pub(crate) async fn resume(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    state: &State,
    segments: &[FoundSegment],
    snapshot_end: Option<Offset>,
) -> Result<Option<ScanStart>, IoError> {
    let Some(last) = state.last else { return Ok(None) };
    let was_checked = !config.check_records || state.checked_level == MetadataVersion::LATEST_TESTING.0;
    if !was_checked || state.intent.is_some() || state.is_segment_changed || !lengths_agree(state, segments) {
        return Ok(None);
    }
    // A read has found a damaged batch. An observer scans the complete log, truncates it there, and fetches
    // the rest again. A voter must not truncate its log, and may never need that batch.
    if (state.damaged.is_some() && config.role == Role::Observer) || config.is_salvage() {
        return Ok(None);
    }
    let recorded = &segments[..state.segments.len()];
    let Some(number) = recorded.iter().position(|segment| segment.base == last.segment) else {
        return Ok(None);
    };
    let segment = &segments[number];
    if !is_last_batch(disk, segment, last, state.durable_end).await? {
        return Ok(None);
    }
    let mut gathered = Gathered::new(last.base);
    gathered.last_epoch = last.epoch;
    // The batch is read again, and with it an epoch that begins there.
    gathered.epochs = state.epochs.iter().copied().filter(|entry| entry.start_offset < last.base.0).collect();
    let needed_from = snapshot_end.unwrap_or(segments[0].base);
    let control = if config.kind.is_store() {
        Some(Vec::new())
    } else if let Some(marks) = &state.marks
        && state.control_from.is_some_and(|from| from <= needed_from)
    {
        gathered.marks = marks.clone();
        gathered.marks.truncate_to(last.base);
        control_batches(disk, part_dir, segments, &state.control, last.base).await?
    } else {
        // The state file lacks these entries, or it lists only the control records after a snapshot that may
        // be lost.
        search_control_batches(disk, part_dir, segments, needed_from..last.base, &mut gathered.marks).await?
    };
    let Some(control) = control else { return Ok(None) };
    gathered.control = control;
    let Some(before) = unread(disk, part_dir, config, &segments[..=number]).await? else { return Ok(None) };
    let Some(start) = start_at(disk, part_dir, config, segment, last).await? else { return Ok(None) };
    Ok(Some(ScanStart { segment: number, start, gathered, before }))
}

/// True if the directory has the recorded segments with the recorded lengths. After a clean close there are
/// no others; otherwise the last one may have grown, and newer ones may follow.
fn lengths_agree(state: &State, segments: &[FoundSegment]) -> bool {
    let Some(newest) = state.segments.len().checked_sub(1) else { return false };
    if segments.len() < state.segments.len() || (state.clean && segments.len() != state.segments.len()) {
        return false;
    }
    state.segments.iter().zip(segments).enumerate().all(|(number, (recorded, found))| {
        let has_grown = number == newest && !state.clean && found.len >= recorded.bytes;
        recorded.base == found.base && (recorded.bytes == found.len || has_grown)
    })
}

/// Describes all but the last of these segments by their index files, without a scan. `None` if one of these
/// files is not usable.
async fn unread(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    segments: &[FoundSegment],
) -> Result<Option<Vec<KnownSegment>>, IoError> {
    let one = |next: usize| unread_one(disk, part_dir, config, &segments[next - 1], segments[next].base);
    for_all((1..segments.len()).collect(), one).await.into_iter().collect()
}

async fn unread_one(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    segment: &FoundSegment,
    end: Offset,
) -> Result<Option<KnownSegment>, IoError> {
    let files = IndexFiles::read_of(disk, part_dir, segment.base, config.kind.is_store()).await?;
    let (Some(index), Some(times)) = (files.offsets, files.times) else { return Ok(None) };
    if !index_fits(config, &index, segment.len, end.0 - segment.base.0 - 1) {
        return Ok(None);
    }
    // A truncation can make this segment the active one again, and a roll then needs its age.
    let first_timestamp = first_timestamp(disk, segment).await?;
    Ok(Some(KnownSegment::unread(segment, index, &times, first_timestamp)))
}

/// The position of the last durable batch with the index entries before it; `None` if an index file is not
/// usable.
async fn start_at(
    disk: &dyn Disk,
    part_dir: &Path,
    config: &LogConfig,
    segment: &FoundSegment,
    last: LastBatch,
) -> Result<Option<SegmentStart>, IoError> {
    let files = IndexFiles::read_of(disk, part_dir, segment.base, config.kind.is_store()).await?;
    let (Some(mut index), Some(mut times)) = (files.offsets, files.times) else { return Ok(None) };
    let last_relative = last.base.0 - segment.base.0;
    index.retain(|entry| i64::from(entry.position).cast_unsigned() < last.position);
    if !index_fits(config, &index, last.position, last_relative - 1) {
        return Ok(None);
    }
    times.retain(|entry| i64::from(entry.relative_offset) < last_relative);
    let mut indexer = Indexer::resume(segment.base, 0, None);
    indexer.take_over(&times);
    indexer.continue_after(&index, last.position);
    let first_timestamp = first_timestamp(disk, segment).await?;
    Ok(Some(SegmentStart { position: last.position, index, indexer, first_timestamp }))
}

/// True if no entry of a checked index is beyond the segment, and the part after the last entry is short.
fn index_fits(config: &LogConfig, index: &[OffsetEntry], log_bytes: u64, last_relative: i64) -> bool {
    let (position, relative) =
        index.last().map_or((0, -1), |last| (i64::from(last.position), i64::from(last.relative_offset)));
    // The largest batches that Kafka writes may follow each other without an entry between them.
    // In a store, a batch that exceeds the size of a segment is alone in its segment.
    let may_be_one_batch = config.kind.is_store() && log_bytes > config.segment_bytes_max;
    let open_max = if may_be_one_batch { u64::MAX } else { 3 * BATCH_BYTES_MAX as u64 };
    position.cast_unsigned() <= log_bytes
        && relative <= last_relative
        && log_bytes - position.cast_unsigned() <= open_max
}

/// True if the recorded last batch is at its position, complete, and ends at the durable end.
async fn is_last_batch(
    disk: &dyn Disk,
    segment: &FoundSegment,
    last: LastBatch,
    durable_end: Offset,
) -> Result<bool, IoError> {
    let file = disk.open(&segment.path, OpenHow::Read).await?;
    let mut batches = BatchReader::new(segment.len, last.position, CHUNK_BYTES);
    let Some(Ok(header)) = batches.next(&*file).await? else { return Ok(false) };
    Ok(Batch::check(batches.bytes(&header)).is_ok()
        && header.base_offset == last.base.0
        && header.leader_epoch == last.epoch.0
        && header.crc == last.crc
        && header.next_offset() == durable_end.0)
}

/// The control batches below `end` that contain these offsets, by base offset; `None` if one is not found.
///
/// An offset may be that of a record inside of its batch. Offsets below the first segment are ignored: a
/// newer snapshot has the voters and kraft.version of what was removed there.
async fn control_batches(
    disk: &dyn Disk,
    part_dir: &Path,
    segments: &[FoundSegment],
    offsets: &[Offset],
    end: Offset,
) -> Result<Option<Vec<(Offset, Bytes)>>, IoError> {
    let log_start = segments.first().map_or(Offset::ZERO, |segment| segment.base);
    let mut batches: Vec<(Offset, Bytes)> = Vec::new();
    let mut next = log_start;
    for offset in offsets.iter().copied().filter(|offset| (log_start..end).contains(offset)) {
        if offset < next {
            match batches.last() {
                // Another record of the same batch.
                Some((base, _)) if *base <= offset => continue,
                _ => return Ok(None),
            }
        }
        let Some((header, bytes)) = batch_with(disk, part_dir, segments, offset).await? else {
            return Ok(None);
        };
        next = Offset(header.next_offset());
        batches.push((Offset(header.base_offset), bytes));
    }
    Ok(Some(batches))
}

/// Reads all batches with these offsets, and returns those with voters or kraft.version; `None` if a batch is
/// missing or damaged. Adds their marks to `marks`.
async fn search_control_batches(
    disk: &dyn Disk,
    part_dir: &Path,
    segments: &[FoundSegment],
    mut left: Range<Offset>,
    marks: &mut Marks,
) -> Result<Option<Vec<(Offset, Bytes)>>, IoError> {
    let first = segments.partition_point(|segment| segment.base <= left.start).saturating_sub(1);
    let mut found = Vec::new();
    for segment in &segments[first..] {
        if left.is_empty() {
            break;
        }
        let position = position_before(disk, part_dir, segment, left.start).await?;
        let file = disk.open(&segment.path, OpenHow::Read).await?;
        let mut batches = BatchReader::new(segment.len, position, CHUNK_BYTES);
        while !left.is_empty()
            && let Some(Ok(header)) = batches.next(&*file).await?
        {
            if header.next_offset() > left.start.0 {
                let bytes = batches.bytes(&header);
                let batch = Batch::check(bytes).ok().filter(|_| header.base_offset == left.start.0);
                let Some(batch) = batch else { return Ok(None) };
                batch.with_decompressed(|batch| {
                    marks.extend(&header, Mark::of_batch(batch));
                    if changes_quorum(batch) {
                        found.push((left.start, Bytes::copy_from_slice(bytes)));
                    }
                });
                left.start = Offset(header.next_offset());
            }
            batches.advance(&header);
        }
    }
    Ok(left.is_empty().then_some(found))
}

/// The batch that contains `offset`, searched from the index entry before it.
async fn batch_with(
    disk: &dyn Disk,
    part_dir: &Path,
    segments: &[FoundSegment],
    offset: Offset,
) -> Result<Option<(BatchHeader, Bytes)>, IoError> {
    let above = segments.partition_point(|segment| segment.base <= offset);
    let Some(segment) = above.checked_sub(1).map(|at| &segments[at]) else { return Ok(None) };
    let position = position_before(disk, part_dir, segment, offset).await?;
    let file = disk.open(&segment.path, OpenHow::Read).await?;
    let mut batches = BatchReader::new(segment.len, position, CHUNK_BYTES);
    while let Some(Ok(header)) = batches.next(&*file).await? {
        if header.next_offset() <= offset.0 {
            batches.advance(&header);
            continue;
        }
        let bytes = batches.bytes(&header);
        let is_wanted = header.base_offset <= offset.0 && Batch::check(bytes).is_ok();
        return Ok(is_wanted.then(|| (header, Bytes::copy_from_slice(bytes))));
    }
    Ok(None)
}

/// The position of the last index entry that is not after `offset`.
async fn position_before(
    disk: &dyn Disk,
    part_dir: &Path,
    segment: &FoundSegment,
    offset: Offset,
) -> Result<u64, IoError> {
    let files = IndexFiles::read(disk, part_dir, segment.base).await?;
    let index = files.offsets.unwrap_or_default();
    let relative = offset.0 - segment.base.0;
    let above = index.partition_point(|entry| i64::from(entry.relative_offset) <= relative);
    Ok(above.checked_sub(1).map_or(0, |at| i64::from(index[at].position).cast_unsigned()))
}

/// The time from which the age of the segment counts.
async fn first_timestamp(disk: &dyn Disk, segment: &FoundSegment) -> Result<Option<i64>, IoError> {
    let file = disk.open(&segment.path, OpenHow::Read).await?;
    let head = file.read_at(0, HEADER_BYTES, BytesMut::new()).await?;
    Ok(BatchHeader::parse(&head).ok().map(|header| header.max_timestamp))
}
