//! Skips the purged batches at the beginning of a store's first segment.
//!
//! They stay in the file until the whole segment is purged. Nothing needs them, so damage in them must neither
//! refuse the store, nor cost the records after them. The state record says where they end.

use crate::log_state::state::PurgedEnd;
use crate::recover::read::found_dir::FoundDir;
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::scan::{Gathered, SegmentStart};
use crate::recover::read::scan_start::{ScanStart, from_scratch};
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// The start of a scan of all records that are not purged. If their position is unknown, that is the first byte.
pub(crate) async fn after_purged_prefix(
    disk: &dyn Disk,
    part_dir: &Path,
    found: &FoundDir,
) -> Result<ScanStart, IoError> {
    let whole = from_scratch(found.first_base());
    let Some(PurgedEnd { offset, position, last }) = found.purged_end() else { return Ok(whole) };

    let mut index =
        IndexFiles::read_of(disk, part_dir, last.segment, true).await?.offsets.unwrap_or_default();
    index.retain(|entry| {
        i64::from(entry.position) < position.cast_signed()
            && i64::from(entry.relative_offset) < offset - last.segment
    });

    let mut start = SegmentStart { position, index, ..whole.start };
    start.indexer.continue_after(&start.index, position);
    let gathered = Gathered { last_epoch: last.epoch, last: Some(last), ..Gathered::new(offset) };
    Ok(ScanStart { start, gathered, ..whole })
}
