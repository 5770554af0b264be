//! The changes after which a replica is as Kafka would have closed it.
//!
//! A broker does not close a replica that it has set aside. Kafka still trusts its files after a clean stop. And if markers get a new segment,
//! Kafka may trust the one before it also after a crash. These are the files that it trusts:
//!
//! - The last segment must end with its last batch. Kafka removes all segments after preallocated space or a torn write, also that of the markers.
//! - Its indexes must end with their last entries. With zeros, the segment would be from 1970, and any retention would remove it.
//! - Its time index must end with the highest time. Otherwise retention and searches by time miss the batches after the last entry.
//! - Without a producer snapshot, Kafka would not look for open transactions, and their aborted records would be read. With an empty one, it
//!   reads the log. Before it looks, it removes a snapshot from inside a segment if another segment follows.
//! - No file may begin after the end of the replica. Markers would get those offsets.
//!
//! Kafka writes `partition.metadata` and `leader-epoch-checkpoint` before the batches, and cuts the epochs itself.

use super::file_change::{FileChange, Rewrite, base_of};
use super::markers::{self, MarkerFiles};
use crate::offline::Replica;
use crate::offline::survey::segment::{OpenSegment, Segment, is_zero_in};
use crate::restore::fit::AddedMarker;
use bytes::BytesMut;
use kraftlog_codecs::index::{OFFSET_ENTRY_BYTES, OffsetEntry, TIME_ENTRY_BYTES, TimeEntry};
use kraftlog_codecs::names::{Name, SegmentFile};
use kraftlog_codecs::transactions::{INDEX_ENTRY_BYTES, Marker};
use kraftlog_core::internal::is_zero;
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, IoError, OpenHow};
use std::collections::BTreeMap;
use std::path::Path;

/// A replica, and the changes that were found so far.
struct Unclosed<'a> {
    disk: &'a dyn Disk,
    dir: &'a Path,
    /// The offset after its last record.
    end: i64,
    /// The lengths of its files, by their names.
    files: BTreeMap<String, u64>,
    changes: Vec<FileChange>,
}

/// The entries of an index that stay.
#[derive(Default)]
struct KeptEntries {
    bytes: u64,
    last: Option<BytesMut>,
}

/// `dir` has the replica as its survey says. Each file has at most one change, and the segment of the markers comes last.
pub(super) async fn changes(
    disk: &dyn Disk,
    dir: &Path,
    replica: &Replica,
    markers: &[AddedMarker],
) -> Result<Vec<FileChange>, IoError> {
    let entries = list_through_links(disk, dir).await?.into_iter();
    let files =
        entries.filter(|entry| entry.kind == EntryKind::File).map(|entry| (entry.name, entry.len)).collect();
    let mut unclosed = Unclosed { disk, dir, end: replica.end, files, changes: Vec::new() };

    let segments = unclosed.segments();
    if let Some(last) = segments.iter().rfind(|segment| segment.base < replica.end) {
        unclosed.close_segment(*last).await?;
    }
    unclosed.remove_later_files().await?;
    unclosed.keep_producers(&segments, !markers.is_empty());

    if markers.is_empty() {
        unclosed.fill_next_segment(MarkerFiles::default()).await?;
    } else {
        unclosed.changes.push(markers::begin_epoch(disk, dir, replica).await?);
        unclosed.fill_next_segment(markers::files(replica, markers)).await?;
    }
    Ok(unclosed.changes)
}

impl Unclosed<'_> {
    /// Those that stay, in the order of their offsets.
    fn segments(&self) -> Vec<Segment> {
        let segment = |(name, len): (&String, &u64)| match Name::parse(name) {
            Name::Segment(base) if base <= self.end => Some(Segment { base, len: *len }),
            _ => None,
        };
        self.files.iter().filter_map(segment).collect()
    }

    /// `segment` is the last one that has records.
    async fn close_segment(&mut self, segment: Segment) -> Result<(), IoError> {
        let base = segment.base;
        let open = OpenSegment::open(self.disk, self.dir, segment).await?;
        let mut reached = base;
        let valid = open.check_from(self.end - 1, |batch| reached = batch.header().next_offset()).await?;

        // Kafka keeps a damaged batch before the end, and those after it.
        if reached == self.end || open.is_zero_from(valid).await? {
            self.rewrite(SegmentFile::Log.name(base), valid, Some(Vec::new())).await?;
        }

        // Without this file, Kafka makes all indexes again.
        if !self.files.contains_key(&SegmentFile::OffsetIndex.name(base)) {
            return Ok(());
        }
        for file in [SegmentFile::OffsetIndex, SegmentFile::TxnIndex] {
            let kept = self.kept_entries(file, base).await?;
            self.rewrite(file.name(base), kept.bytes, Some(Vec::new())).await?;
        }
        self.complete_time_index(&open, base).await
    }

    async fn complete_time_index(&mut self, open: &OpenSegment, base: i64) -> Result<(), IoError> {
        let kept = self.kept_entries(SegmentFile::TimeIndex, base).await?;
        let indexed = kept.last.as_deref().and_then(<[u8]>::first_chunk).map(TimeEntry::decode);

        // The last entry has the highest time up to its offset.
        let from = base.saturating_add(indexed.map_or(0, |entry| entry.relative_offset.into()));
        let mut highest = indexed;
        let read = open.headers_from(from, |header| {
            if (base..self.end).contains(&header.last_offset())
                && header.max_timestamp > highest.map_or(-1, |entry| entry.timestamp)
                && let Ok(relative_offset) = (header.last_offset() - base).try_into()
            {
                highest = Some(TimeEntry { timestamp: header.max_timestamp, relative_offset });
            }
        });
        read.await?;

        let added =
            highest.filter(|_| highest != indexed).map_or_else(Vec::new, |entry| entry.encode().to_vec());
        self.rewrite(SegmentFile::TimeIndex.name(base), kept.bytes, Some(added)).await
    }

    /// An index that is in use ends with zeros. After a power failure, it can have entries of batches that are lost.
    async fn kept_entries(&self, file: SegmentFile, base: i64) -> Result<KeptEntries, IoError> {
        let name = file.name(base);
        let Some(len) = self.files.get(&name) else { return Ok(KeptEntries::default()) };
        let index = self.disk.open(&self.dir.join(name), OpenHow::Read).await?;

        let entry_bytes = match file {
            SegmentFile::OffsetIndex => OFFSET_ENTRY_BYTES,
            SegmentFile::TimeIndex => TIME_ENTRY_BYTES,
            _ => INDEX_ENTRY_BYTES,
        };
        let stays = |entry: &[u8]| {
            !is_zero(entry)
                && offset_of(file, base, entry).is_some_and(|offset| (base..self.end).contains(&offset))
        };

        let size = entry_bytes as u64;
        let (mut low, mut high, mut last) = (0, len / size, None);
        while low < high {
            let middle = low + (high - low) / 2;
            let entry = index.read_at(middle * size, entry_bytes, BytesMut::new()).await?;
            if stays(&entry) {
                (low, last) = (middle + 1, Some(entry));
            } else {
                high = middle;
            }
        }
        Ok(KeptEntries { bytes: low * size, last })
    }

    async fn remove_later_files(&mut self) -> Result<(), IoError> {
        let later = self.files.keys().filter(|name| base_of(name).is_some_and(|base| base > self.end));
        for name in later.cloned().collect::<Vec<_>>() {
            self.rewrite(name, 0, None).await?;
        }
        Ok(())
    }

    /// Adds an empty producer snapshot, unless Kafka will keep another one.
    fn keep_producers(&mut self, segments: &[Segment], has_markers: bool) {
        let (Some(first), Some(last)) = (segments.first(), segments.last()) else { return };
        let last_base = if has_markers { self.end } else { last.base };

        let stays = |offset: i64| {
            (last_base..=self.end).contains(&offset) || segments.iter().any(|segment| segment.base == offset)
        };
        if !self
            .files
            .keys()
            .any(|name| matches!(Name::parse(name), Name::ProducerSnapshot(offset) if stays(offset)))
        {
            self.changes.push(FileChange::EmptySnapshot { offset: first.base.cast_unsigned() });
        }
    }

    /// The segment that begins at the end has no valid batch, if it exists at all.
    async fn fill_next_segment(&mut self, files: MarkerFiles) -> Result<(), IoError> {
        let offsets = SegmentFile::OffsetIndex.name(self.end);
        if !files.segment.is_empty() && !self.files.contains_key(&offsets) {
            let empty = Rewrite {
                name: offsets,
                len_before: None,
                kept_bytes: 0,
                is_saved: false,
                end: Some(Vec::new()),
            };
            self.changes.push(FileChange::Rewrite(empty));
        } else {
            self.rewrite(offsets, 0, Some(Vec::new())).await?;
        }

        for (file, bytes) in [
            (SegmentFile::TimeIndex, files.times),
            (SegmentFile::TxnIndex, files.aborted),
            (SegmentFile::Log, files.segment),
        ] {
            self.rewrite(file.name(self.end), 0, Some(bytes)).await?;
        }
        Ok(())
    }

    /// Adds the change, unless the file is like that already. A missing file counts as an empty one.
    async fn rewrite(&mut self, name: String, kept_bytes: u64, end: Option<Vec<u8>>) -> Result<(), IoError> {
        let len_before = self.files.get(&name).copied();
        let old_end = kept_bytes..len_before.unwrap_or(0);
        if old_end.is_empty() && end.as_ref().is_some_and(Vec::is_empty) {
            return Ok(());
        }

        let is_saved = !old_end.is_empty()
            && !is_zero_in(&*self.disk.open(&self.dir.join(&name), OpenHow::Read).await?, old_end).await?;
        self.changes.push(FileChange::Rewrite(Rewrite { name, len_before, kept_bytes, is_saved, end }));
        Ok(())
    }
}

/// The offset that an entry of this index names. `base` is that of its segment.
fn offset_of(file: SegmentFile, base: i64, entry: &[u8]) -> Option<i64> {
    let relative_offset = match file {
        SegmentFile::OffsetIndex => OffsetEntry::decode(entry.first_chunk()?).relative_offset,
        SegmentFile::TimeIndex => TimeEntry::decode(entry.first_chunk()?).relative_offset,
        _ => return Some(Marker::offset_in_index_entry(entry.first_chunk()?)),
    };
    base.checked_add(relative_offset.into())
}
