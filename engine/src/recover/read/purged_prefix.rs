//! Skips the purged batches at the beginning of a store's first segment.
//!
//! They stay in the file until the whole segment is purged. Nothing needs them, so damage in them must neither
//! refuse the store, nor cost the records after them. The index and the batch headers lead to the log start.

use crate::log_state::state::{LastBatch, State};
use crate::recover::read::batch_reader::BatchReader;
use crate::recover::read::found_dir::{FoundDir, FoundSegment};
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::scan::{Gathered, SegmentStart};
use crate::recover::read::scan_start::{CHUNK_BYTES, ScanStart, from_scratch};
use crate::values::ids::Offset;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::index::OffsetEntry;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::path::Path;

/// The start of a scan of all records that are not purged. If damage hides their position, that is the first byte.
pub(crate) async fn after_purged_prefix(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
) -> Result<ScanStart, IoError> {
    let whole = from_scratch(found.first_base());
    let first = found.segments.first().zip(found.store_state());
    let Some((segment, state)) = first.filter(|(segment, state)| segment.base < state.start) else {
        return Ok(whole);
    };

    let mut index =
        IndexFiles::read_of(disk, part_dir, segment.base, true).await?.offsets.unwrap_or_default();
    index.retain(|entry| i64::from(entry.relative_offset) < state.start.0 - segment.base.0);

    let file = disk.open(&segment.path, OpenHow::Read).await?;
    let Some((position, gathered)) = walk_to_start(&*file, segment, state, index.last()).await? else {
        return Ok(whole);
    };

    let mut start = SegmentStart { position, index, ..whole.start };
    start.indexer.continue_after(&start.index, position);
    Ok(ScanStart { start, gathered, ..whole })
}

/// Follows the headers from an entry of the index, or from the first byte. Returns the position of the first batch
/// that is not completely purged, and the log before it. `None` if the headers do not continue each other.
async fn walk_to_start(
    file: &dyn File,
    segment: &FoundSegment,
    state: &State,
    from: Option<&OffsetEntry>,
) -> Result<Option<(u64, Gathered)>, IoError> {
    let position = from.map_or(0, |entry| i64::from(entry.position).cast_unsigned());
    let mut batches = BatchReader::new(segment.len, position, CHUNK_BYTES);
    let mut gathered = Gathered { last_epoch: state.start_epoch, ..Gathered::new(segment.base) };

    loop {
        let Some(Ok(header)) = batches.next(file).await? else { return Ok(None) };
        let continues = match from.filter(|_| gathered.last.is_none()) {
            Some(entry) => header.last_offset() == (segment.base + i64::from(entry.relative_offset)).0,
            None => header.base_offset == gathered.end.0,
        };
        if !continues {
            return Ok(None);
        }
        if header.next_offset() > state.start.0 {
            break;
        }

        gathered.end = Offset(header.next_offset());
        gathered.last = Some(LastBatch {
            segment: segment.base,
            position: batches.position,
            base: Offset(header.base_offset),
            epoch: state.start_epoch,
            crc: header.crc,
        });
        // The length of a damaged batch counts only if another header follows it.
        let is_done = gathered.end == state.start && Batch::check(batches.bytes(&header)).is_ok();
        batches.advance(&header);
        if is_done {
            break;
        }
    }
    Ok(Some((batches.position, gathered)))
}
