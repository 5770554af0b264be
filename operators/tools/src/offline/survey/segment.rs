//! The batches of one segment of a topic: finds one by the index, or checks all as Kafka's recovery does.

use bytes::BytesMut;
use kraftlog_codecs::batch::{Batch, BatchHeader, HEADER_BYTES, LENGTH_OVERHEAD};
use kraftlog_codecs::index::OFFSET_ENTRY_BYTES;
use kraftlog_codecs::names::{self, Name, SegmentFile};
use kraftlog_core::internal::{BatchReader, is_zero};
use kraftlog_io::disk::list_through_links;
use kraftlog_io::{Disk, EntryKind, File, IoError, IoErrorKind, OpenHow};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const CHUNK_BYTES: usize = 1 << 20;
/// Where a batch or an older message has its format.
const MAGIC_POSITION: usize = 16;
/// The shortest message of the formats 0 and 1.
const OLD_MESSAGE_BYTES_MIN: u64 = 14;
/// The search for one batch ends after this many others.
const SOUGHT_HEADERS_MAX: usize = 512;

/// The files of a replica.
pub(super) struct Files {
    pub(super) dir: PathBuf,
    /// In the order of their offsets.
    pub(super) segments: Vec<Segment>,
    /// The offsets of the producer snapshots, ascending.
    pub(super) snapshots: Vec<i64>,
    /// The lowest base offset, also of a segment that an interrupted compaction has not put in place yet.
    pub(super) first_offset: Option<i64>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Segment {
    pub(crate) base: i64,
    pub(crate) len: u64,
}

impl Files {
    pub(super) async fn list(disk: &dyn Disk, dir: PathBuf) -> Result<Files, IoError> {
        let (mut segments, mut snapshots, mut bases) = (Vec::new(), Vec::new(), Vec::new());
        for entry in
            list_through_links(disk, &dir).await?.iter().filter(|entry| entry.kind == EntryKind::File)
        {
            match Name::parse(&entry.name) {
                Name::Segment(base) => segments.push(Segment { base, len: entry.len }),
                Name::ProducerSnapshot(offset) => snapshots.push(offset),
                Name::Swap(SegmentFile::Log, base) => bases.push(base),
                _ => {}
            }
        }
        segments.sort_unstable_by_key(|segment| segment.base);
        snapshots.sort_unstable();
        let first_offset = bases.into_iter().chain(segments.first().map(|first| first.base)).min();
        Ok(Files { dir, segments, snapshots, first_offset })
    }

    pub(super) fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.len).fold(0, u64::saturating_add)
    }

    /// The place in `segments` of the one that has this offset, or of the first one.
    pub(super) fn segment_of(&self, offset: i64) -> usize {
        self.segments.partition_point(|segment| segment.base <= offset).saturating_sub(1)
    }

    /// The first batch that has this offset or a later one, if the index leads near enough to it.
    pub(super) async fn batch_with(
        &self,
        disk: &dyn Disk,
        offset: i64,
    ) -> Result<Option<BatchHeader>, IoError> {
        let Some(segment) = self.segments.get(self.segment_of(offset)) else { return Ok(None) };
        Ok(OpenSegment::open(disk, &self.dir, *segment).await?.seek(offset, SOUGHT_HEADERS_MAX).await?.header)
    }
}

pub(crate) struct OpenSegment {
    pub(super) segment: Segment,
    log: Arc<dyn File>,
    index: Option<Arc<dyn File>>,
}

impl OpenSegment {
    pub(crate) async fn open(disk: &dyn Disk, dir: &Path, segment: Segment) -> Result<OpenSegment, IoError> {
        let log = disk.open(&dir.join(names::segment_name(segment.base)), OpenHow::Read).await?;
        let index = match disk.open(&dir.join(names::offset_index_name(segment.base)), OpenHow::Read).await {
            Err(error) if error.kind() == IoErrorKind::NotFound => None,
            opened => Some(opened?),
        };
        Ok(OpenSegment { segment, log, index })
    }

    /// Reads only headers, at most `headers_max`. Stops at the first batch that has `offset` or a later one, or else where the batches end.
    pub(super) async fn seek(&self, offset: i64, headers_max: usize) -> Result<Sought, IoError> {
        let mut sought = Sought { position: self.indexed(offset).await?, header: None, before: None };
        for _ in 0..headers_max {
            let Some(header) = self.header_at(sought.position).await? else { break };
            if header.last_offset() >= offset {
                return Ok(Sought { header: Some(header), ..sought });
            }
            sought = Sought {
                position: sought.position + header.size() as u64,
                header: None,
                before: Some(header),
            };
        }
        Ok(sought)
    }

    /// Visits the batches with a correct CRC, and returns the position after the last one.
    pub(super) async fn check(&self, visit: impl FnMut(&Batch<'_>)) -> Result<u64, IoError> {
        self.check_from(0, visit).await
    }

    /// The same, but the batches before `offset` may be skipped.
    pub(crate) async fn check_from(
        &self,
        offset: i64,
        mut visit: impl FnMut(&Batch<'_>),
    ) -> Result<u64, IoError> {
        let mut reader = self.reader_from(offset).await?;
        while let Some(Ok(header)) = reader.next(&*self.log).await? {
            let Ok(batch) = Batch::check(reader.bytes(&header)) else { break };
            visit(&batch);
            reader.advance(&header);
        }
        Ok(reader.position)
    }

    /// The same without a look at the CRC, as Kafka reads a segment that it trusts.
    pub(crate) async fn headers_from(
        &self,
        offset: i64,
        mut visit: impl FnMut(&BatchHeader),
    ) -> Result<u64, IoError> {
        let mut reader = self.reader_from(offset).await?;
        while let Some(Ok(header)) = reader.next(&*self.log).await? {
            visit(&header);
            reader.advance(&header);
        }
        Ok(reader.position)
    }

    async fn reader_from(&self, offset: i64) -> Result<BatchReader, IoError> {
        let position = if offset > self.segment.base { self.indexed(offset).await? } else { 0 };
        Ok(BatchReader::new(self.segment.len, position, CHUNK_BYTES as u64))
    }

    /// True if there is a message in a format from before Kafka 0.11, which Kafka 3.x still accepts.
    pub(super) async fn has_old_message(&self, position: u64) -> Result<bool, IoError> {
        let bytes = self.log.read_at(position, MAGIC_POSITION + 1, BytesMut::new()).await?;
        let Some((offset, &[a, b, c, d, .., magic])) =
            bytes.split_first_chunk().filter(|_| bytes.len() > MAGIC_POSITION)
        else {
            return Ok(false);
        };
        let room = self.segment.len.saturating_sub(position + LENGTH_OVERHEAD as u64);
        Ok(magic < 2
            && self.may_have(i64::from_be_bytes(*offset))
            && (OLD_MESSAGE_BYTES_MIN..=room).contains(&u32::from_be_bytes([a, b, c, d]).into()))
    }

    /// True if only zeros follow, as in a segment that was allocated in advance.
    pub(crate) async fn is_zero_from(&self, position: u64) -> Result<bool, IoError> {
        is_zero_in(&*self.log, position..self.segment.len).await
    }

    /// Offsets in a segment are at most 31 bits above its base.
    pub(super) fn may_have(&self, offset: i64) -> bool {
        offset
            .checked_sub(self.segment.base)
            .is_some_and(|relative| (0..=i32::MAX.into()).contains(&relative))
    }

    async fn header_at(&self, position: u64) -> Result<Option<BatchHeader>, IoError> {
        if position >= self.segment.len {
            return Ok(None);
        }
        let bytes = self.log.read_at(position, HEADER_BYTES, BytesMut::new()).await?;
        let fits = |header: &BatchHeader| {
            position + header.size() as u64 <= self.segment.len && self.may_have(header.last_offset())
        };
        Ok(BatchHeader::parse(&bytes).ok().filter(fits))
    }

    /// The position of a batch before `offset`. The index may be damaged, so the batch is looked at.
    async fn indexed(&self, offset: i64) -> Result<u64, IoError> {
        let Some(index) = &self.index else { return Ok(0) };
        let (mut low, mut high, mut position) = (0, index.len().await? / OFFSET_ENTRY_BYTES as u64, 0);
        while low < high {
            let middle = low + (high - low) / 2;
            let bytes = index
                .read_at(middle * OFFSET_ENTRY_BYTES as u64, OFFSET_ENTRY_BYTES, BytesMut::new())
                .await?;
            let entry = bytes.first_chunk().map_or(0, |entry| u64::from_be_bytes(*entry));
            // The index of an open segment ends with zeros.
            if entry != 0 && i64::from((entry >> 32) as u32) < offset.saturating_sub(self.segment.base) {
                (low, position) = (middle + 1, u64::from(entry as u32));
            } else {
                high = middle;
            }
        }
        let is_before = self.header_at(position).await?.is_some_and(|header| header.base_offset < offset);
        Ok(if is_before { position } else { 0 })
    }
}

/// `rest` ends where the file does.
pub(crate) async fn is_zero_in(file: &dyn File, rest: Range<u64>) -> Result<bool, IoError> {
    let mut position = rest.start;
    while let Some(data) = file.next_data(position).await?.filter(|data| data.start < rest.end) {
        position = position.max(data.start);
        let bytes = file.read_at(position, CHUNK_BYTES, BytesMut::new()).await?;
        if !is_zero(&bytes) {
            return Ok(false);
        }
        position += bytes.len().max(1) as u64;
    }
    Ok(true)
}

/// Where [`OpenSegment::seek`] has stopped.
pub(super) struct Sought {
    pub(super) position: u64,
    /// The batch at `position`, if it is the wanted one.
    pub(super) header: Option<BatchHeader>,
    /// The batch before `position`, if it was read.
    pub(super) before: Option<BatchHeader>,
}
