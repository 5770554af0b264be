//! Compares the index files of a segment with its batches.
//!
//! Recovery replaces every index that it would have written in another way. Here only a wrong entry counts.

use crate::log_state::segment::encode_time_index;
use crate::recover::read::index_files::IndexFiles;
use crate::recover::read::scan::Scanned;
use crate::values::ids::Offset;
use kraftlog_codecs::batch::BatchHeader;
use kraftlog_codecs::index::{INDEX_BYTES_MAX, OFFSET_ENTRY_BYTES, TIME_ENTRY_BYTES};
use kraftlog_codecs::names;
use std::path::{Path, PathBuf};

/// An index file that does not fit its segment.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BadIndex {
    /// The file.
    pub path: PathBuf,
    /// The position after the entries that are right.
    pub position: u64,
    /// It has a wrong entry, or is damaged. Otherwise it is missing, or has zeros after its entries.
    pub is_wrong: bool,
    /// What is there, for people.
    pub found: String,
    /// The content that fits the segment.
    pub rebuilt: Vec<u8>,
}

pub(super) struct IndexCheck {
    base: Offset,
    files: IndexFiles,
    /// Numbers of the entries that were right so far.
    offsets: usize,
    times: usize,
    /// The next offset entry points to a batch. Old Kafkas give it the last offset of a later batch of the same append.
    has_position: bool,
    newest_ms: i64,
}

/// What was found in one of the two files.
struct Checked {
    path: PathBuf,
    file_bytes: Option<usize>,
    fault: Option<String>,
    /// Size of the entries that are right.
    right_bytes: usize,
    rebuilt: Vec<u8>,
}

impl IndexCheck {
    pub(super) fn new(base: Offset, files: IndexFiles) -> IndexCheck {
        IndexCheck { base, files, offsets: 0, times: 0, has_position: false, newest_ms: i64::MIN }
    }

    pub(super) fn add(&mut self, position: u64, header: &BatchHeader) {
        self.newest_ms = self.newest_ms.max(header.max_timestamp);
        let (first, last) = (header.base_offset - self.base.0, header.last_offset() - self.base.0);
        if let Some(entry) = self.files.offsets.as_deref().and_then(|entries| entries.get(self.offsets)) {
            self.has_position |= u64::try_from(entry.position) == Ok(position);
            if self.has_position && i64::from(entry.relative_offset) == last {
                (self.offsets, self.has_position) = (self.offsets + 1, false);
            }
        }
        if let Some(entry) = self.files.times.as_deref().and_then(|entries| entries.get(self.times))
            && (first..=last).contains(&entry.relative_offset.into())
            && entry.timestamp == header.max_timestamp
        {
            self.times += 1;
        }
    }

    /// See [`IndexFiles::end_beyond`].
    pub(super) fn end_beyond(&self, bytes: u64) -> Offset {
        self.files.end_beyond(self.base, bytes, self.newest_ms)
    }

    /// True if Kafka has the files in use, or had when it was killed.
    pub(super) fn is_preallocated(&self) -> bool {
        self.files.offset_bytes == Some(INDEX_BYTES_MAX)
    }

    /// `scanned` is a pass over the complete segment.
    pub(super) fn finish(
        self,
        part_dir: &Path,
        mut scanned: Scanned,
        is_active: bool,
    ) -> impl Iterator<Item = BadIndex> + use<> {
        let IndexCheck { base, files, offsets, times, .. } = self;
        let offset = |relative: i32| base.0.saturating_add(relative.into());
        scanned.indexer.add_time();
        let wrong = files.offsets.as_deref().and_then(|entries| entries.get(offsets));
        let offsets = Checked {
            path: part_dir.join(names::offset_index_name(base.0)),
            file_bytes: files.offset_bytes,
            fault: files.offset_fault.or(wrong.map(|entry| {
                format!(
                    "an entry for offset {} at byte {} of the segment",
                    offset(entry.relative_offset),
                    entry.position
                )
            })),
            right_bytes: offsets * OFFSET_ENTRY_BYTES,
            rebuilt: scanned.index.iter().flat_map(|entry| entry.encode()).collect(),
        };
        let wrong = files.times.as_deref().and_then(|entries| entries.get(times));
        let times = Checked {
            path: part_dir.join(names::time_index_name(base.0)),
            file_bytes: files.time_bytes,
            fault: files.time_fault.or(wrong.map(|entry| {
                format!("an entry for offset {} with time {}", offset(entry.relative_offset), entry.timestamp)
            })),
            right_bytes: times * TIME_ENTRY_BYTES,
            rebuilt: encode_time_index(&scanned.indexer.time),
        };
        [offsets, times].into_iter().filter_map(move |checked| checked.into_bad(is_active))
    }
}

impl Checked {
    fn into_bad(self, is_active: bool) -> Option<BadIndex> {
        let is_wrong = self.fault.is_some();
        let found = match (self.fault, self.file_bytes) {
            (Some(fault), _) => fault,
            (None, None) => "no file".to_owned(),
            (None, Some(bytes)) if bytes > self.right_bytes && !is_active => {
                "zeros after the entries".to_owned()
            }
            (None, Some(_)) => return None,
        };
        Some(BadIndex {
            path: self.path,
            position: self.right_bytes as u64,
            is_wrong,
            found,
            rebuilt: self.rebuilt,
        })
    }
}
