//! A segment as recovery knows it: its valid bytes, its indexes, and which index files must be replaced.

use crate::log_state::segment::Indexer;
use crate::recover::read::found_dir::FoundSegment;
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::scan::Scanned;
use crate::values::ids::Offset;
use kraftlog_codecs::index::{OFFSET_ENTRY_BYTES, OffsetEntry, TIME_ENTRY_BYTES, TimeEntry};
use std::path::PathBuf;

/// One segment of the log after recovery.
pub(crate) struct KnownSegment {
    pub(crate) base: Offset,
    pub(crate) path: PathBuf,
    pub(crate) file_len: u64,
    /// Bytes of valid batches.
    pub(crate) valid: u64,
    pub(crate) index: Vec<OffsetEntry>,
    pub(crate) indexer: Indexer,
    pub(crate) first_timestamp: Option<i64>,
    /// Why the offset index file is replaced, if the report must say so.
    pub(crate) index_fault: Option<String>,
    pub(crate) time_fault: Option<String>,
    /// How many entries each index file has, if they equal the first entries in memory. `None` for a file
    /// that must be replaced.
    pub(crate) index_written: Option<usize>,
    pub(crate) time_written: Option<usize>,
    /// See [`IndexFiles::end_beyond`].
    pub(crate) indexed_end: Offset,
}

impl KnownSegment {
    /// A segment that was read; the log ends at `end` after it.
    pub(crate) fn scanned(
        segment: &FoundSegment,
        mut scanned: Scanned,
        files: IndexFiles,
        end: Offset,
    ) -> KnownSegment {
        // As at the end of Kafka's recovery.
        scanned.indexer.add_time();
        let newest_ms = scanned.indexer.time.last().map_or(i64::MIN, |entry| entry.timestamp);
        let indexed_end = files.end_beyond(segment.base, scanned.valid, newest_ms);

        let last_relative = end.0 - segment.base.0 - 1;
        let mut index_fault = files.offset_fault;
        if index_fault.is_none() && scanned.index_differs {
            index_fault = Some("an entry does not belong to a batch".to_string());
        }
        let mut time_fault = files.time_fault;
        if time_fault.is_none()
            && let Some(last) = files.times.as_ref().and_then(|times| times.last())
            && i64::from(last.relative_offset) > last_relative
        {
            time_fault = Some("an entry is beyond the end of the log".to_string());
        }
        let (offsets, times) = (files.offsets.as_deref(), files.times.as_deref());
        KnownSegment {
            base: segment.base,
            path: segment.path.clone(),
            file_len: scanned.file_len,
            valid: scanned.valid,
            index_written: written(offsets, files.offset_bytes, OFFSET_ENTRY_BYTES, &scanned.index),
            time_written: written(times, files.time_bytes, TIME_ENTRY_BYTES, &scanned.indexer.time),
            index: scanned.index,
            indexer: scanned.indexer,
            first_timestamp: scanned.first_timestamp,
            index_fault,
            time_fault,
            indexed_end,
        }
    }

    /// A segment that was not read, because the state file and its index files agree with it.
    pub(crate) fn unread(
        segment: &FoundSegment,
        index: Vec<OffsetEntry>,
        times: &[TimeEntry],
        first_timestamp: Option<i64>,
    ) -> KnownSegment {
        KnownSegment {
            base: segment.base,
            path: segment.path.clone(),
            file_len: segment.len,
            valid: segment.len,
            index_written: Some(index.len()),
            time_written: Some(times.len()),
            index,
            indexer: Indexer::resume(segment.base, times.len(), times.last().copied()),
            first_timestamp,
            index_fault: None,
            time_fault: None,
            indexed_end: segment.base,
        }
    }
}

/// The number of entries in an index file, if they equal the first entries of `known` and the file has no
/// other bytes.
fn written<T: PartialEq>(
    file: Option<&[T]>,
    file_bytes: Option<usize>,
    entry_bytes: usize,
    known: &[T],
) -> Option<usize> {
    let file = file.filter(|file| known.starts_with(file) && file_bytes == Some(file.len() * entry_bytes));
    file.map(<[T]>::len)
}
