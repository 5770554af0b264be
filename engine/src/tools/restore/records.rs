//! Reads the metadata records of a copy: first those of its newest snapshot, then those of the log.
//!
//! Every CRC is checked. Memory is bounded by the largest batch.

use super::error::CopyError;
use crate::recover::batch_reader::BatchReader;
use crate::values::decompress::with_decompressed;
use crate::values::ids::{Offset, SnapshotId};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_io::{Disk, OpenHow};
use std::path::{Path, PathBuf};

/// Bytes read at once.
const CHUNK_BYTES: u64 = 1 << 20;

/// Where a record comes from.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    /// Offset in the log; `None` for a record of the snapshot.
    pub(super) offset: Option<i64>,
    /// Newest time in its batch, in milliseconds.
    pub(super) time_ms: i64,
}

/// Calls `visit` for every record of the snapshot, and for those of the log after it.
pub(super) async fn for_each(
    disk: &dyn Disk,
    files: &CopyFiles,
    visit: &mut (dyn FnMut(Place, MetadataRecord<'_>) + Send),
) -> Result<(), CopyError> {
    let mut covered = 0;
    if let Some(snapshot) = &files.snapshot {
        covered = snapshot.id.end_offset.0;
        read(disk, &snapshot.path, snapshot.len, None, visit).await?;
    }
    for segment in &files.segments {
        read(disk, &segment.path, segment.len, Some(covered), visit).await?;
    }
    Ok(())
}

/// Reads the first `len` bytes of a file. `log_from` is `None` for a snapshot, whose offsets are not those of the log.
async fn read(
    disk: &dyn Disk,
    path: &Path,
    len: u64,
    log_from: Option<i64>,
    visit: &mut (dyn FnMut(Place, MetadataRecord<'_>) + Send),
) -> Result<(), CopyError> {
    let file = disk.open(path, OpenHow::Read).await?;
    let mut batches = BatchReader::new(&*file, len, 0, CHUNK_BYTES);
    while let Some(header) = batches.next().await? {
        let position = batches.position;
        let damaged = |cause: DecodeError| CopyError::Damaged { path: path.to_path_buf(), position, cause };
        let header = header.map_err(damaged)?;
        let batch = Batch::check(batches.bytes(&header)).map_err(damaged)?;
        if !header.is_control() {
            with_decompressed(&batch, |batch| {
                for (offset, record) in (header.base_offset..).zip(batch.records()?) {
                    if log_from.is_some_and(|from| offset < from) {
                        continue;
                    }
                    let framed = MetadataRecord::decode(record?.payload())?;
                    let place = Place { offset: log_from.map(|_| offset), time_ms: header.max_timestamp };
                    visit(place, framed.record);
                }
                Ok(())
            })
            .map_err(damaged)?;
        }
        batches.advance(&header);
    }
    Ok(())
}

/// The files of a copy that contain its records.
#[derive(Debug, Clone)]
pub(super) struct CopyFiles {
    pub(super) part_dir: PathBuf,
    pub(super) snapshot: Option<CopiedSnapshot>,
    /// Oldest first, with the length of their complete batches. Those before the snapshot are left out.
    pub(super) segments: Vec<CopiedSegment>,
}

/// One segment of a copy.
#[derive(Debug, Clone)]
pub(super) struct CopiedSegment {
    pub(super) base: Offset,
    pub(super) path: PathBuf,
    pub(super) len: u64,
}

/// What the files of a copy look like at one moment. It changes when a node appends to the log or removes a part of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct FilesFingerprint {
    /// Names and lengths of segments and snapshots.
    pub(super) files: Vec<(String, u64)>,
    /// False if something was written into the preallocated space after the last batch.
    pub(super) is_rest_empty: bool,
}

/// The newest snapshot of a copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopiedSnapshot {
    /// Its id.
    pub id: SnapshotId,
    /// Append time of the last log batch that it covers, in milliseconds.
    pub last_contained_log_timestamp: i64,
    pub(super) path: PathBuf,
    pub(super) len: u64,
}
