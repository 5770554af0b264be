//! The index files of one segment, as open finds them.
//!
//! They are caches: a file with an invalid entry counts as missing, and open rebuilds it.

use crate::recover::read::small_file::small_file;
use crate::values::ids::Offset;
use bytes::BytesMut;
use kraftlog_codecs::batch::{BatchHeader, HEADER_BYTES};
use kraftlog_codecs::index::{
    INDEX_BYTES_MAX, OffsetEntry, OffsetIndex, TIME_INDEX_BYTES_MAX, TimeEntry, TimeIndex,
};
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoError, IoErrorKind, OpenHow};
use std::path::Path;

/// The entry for a first batch with one record and the time 0. A power cut can leave the same bytes in the place of any other entry.
const ZERO_ENTRY: TimeEntry = TimeEntry { timestamp: 0, relative_offset: 0 };

/// The index files of one segment. Whether their entries belong to batches is checked here only for [`ZERO_ENTRY`].
#[derive(Default)]
pub(crate) struct IndexFiles {
    pub(crate) offsets: Option<Vec<OffsetEntry>>,
    pub(crate) times: Option<Vec<TimeEntry>>,
    pub(crate) offset_fault: Option<String>,
    pub(crate) time_fault: Option<String>,
    /// Lengths of the files.
    pub(crate) offset_bytes: Option<usize>,
    pub(crate) time_bytes: Option<usize>,
}

impl IndexFiles {
    /// As [`read`](IndexFiles::read). A store has no time index, and is treated as if it had an empty one.
    pub(crate) async fn read_of(
        disk: &dyn Disk,
        part_dir: &Path,
        base: Offset,
        is_store: bool,
    ) -> Result<IndexFiles, IoError> {
        if !is_store {
            return IndexFiles::read(disk, part_dir, base).await;
        }
        let offsets = IndexFiles::read_offsets(disk, part_dir, base).await?;
        Ok(IndexFiles { times: Some(Vec::new()), time_bytes: Some(0), ..offsets })
    }

    async fn read_offsets(disk: &dyn Disk, part_dir: &Path, base: Offset) -> Result<IndexFiles, IoError> {
        let mut files = IndexFiles::default();
        let path = part_dir.join(names::offset_index_name(base.0));
        if let Some(bytes) = small_file(disk, &path, INDEX_BYTES_MAX).await? {
            files.offset_bytes = Some(bytes.len());
            match OffsetIndex::check(&bytes) {
                Ok(index) => files.offsets = Some(index.entries().collect()),
                Err(fault) => files.offset_fault = Some(fault.to_string()),
            }
        }
        Ok(files)
    }

    pub(crate) async fn read(disk: &dyn Disk, part_dir: &Path, base: Offset) -> Result<IndexFiles, IoError> {
        let mut files = IndexFiles::read_offsets(disk, part_dir, base).await?;
        let path = part_dir.join(names::time_index_name(base.0));
        if let Some(bytes) = small_file(disk, &path, TIME_INDEX_BYTES_MAX).await? {
            files.time_bytes = Some(bytes.len());
            match TimeIndex::check(&bytes) {
                Ok(index) => files.times = Some(index.entries().collect()),
                Err(_) if bytes == ZERO_ENTRY.encode() && has_zero_entry(disk, part_dir, base).await? => {
                    files.times = Some(vec![ZERO_ENTRY]);
                }
                Err(fault) => files.time_fault = Some(fault.to_string()),
            }
        }
        Ok(files)
    }

    /// True if neither file has a byte.
    pub(crate) fn are_empty(&self) -> bool {
        self.offset_bytes.unwrap_or(0) == 0 && self.time_bytes.unwrap_or(0) == 0
    }

    /// The log end offset that the indexes name, if they have entries after the valid batches of their
    /// segment. Otherwise `base`.
    ///
    /// The valid batches end at the position `bytes`, and their newest timestamp is `newest_ms`. Only an
    /// entry with a position from `bytes` on, or with a later timestamp, counts. If only the offset of an
    /// entry is too high, the index is damaged, and that says nothing about the log.
    pub(crate) fn end_beyond(&self, base: Offset, bytes: u64, newest_ms: i64) -> Offset {
        let offsets = self
            .offsets
            .iter()
            .flatten()
            .rfind(|entry| u64::try_from(entry.position).is_ok_and(|at| at >= bytes));
        let times = self.times.iter().flatten().rfind(|entry| entry.timestamp > newest_ms);
        let last = offsets.map(|entry| entry.relative_offset).max(times.map(|entry| entry.relative_offset));
        Offset(base.0.saturating_add(last.map_or(0, |last| i64::from(last) + 1)))
    }
}

/// True if [`ZERO_ENTRY`] describes the first batch of the segment.
async fn has_zero_entry(disk: &dyn Disk, part_dir: &Path, base: Offset) -> Result<bool, IoError> {
    let file = match disk.open(&part_dir.join(names::segment_name(base.0)), OpenHow::Read).await {
        Err(error) if error.kind() == IoErrorKind::NotFound => return Ok(false),
        opened => opened?,
    };
    let front = file.read_at(0, HEADER_BYTES, BytesMut::new()).await?;
    Ok(BatchHeader::parse(&front)
        .is_ok_and(|first| (first.max_timestamp, first.last_offset()) == (0, base.0)))
}
