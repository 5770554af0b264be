//! Checks every batch of the copy. Open reads only the end of a log, and nothing else would read the rest before a restore needs it.

use crate::directory::io_failed;
use crate::error::ObserveError;
use bytes::{Buf, BytesMut};
use kraftlog::codecs::batch::{Batch, BatchHeader, HEADER_BYTES};
use kraftlog::codecs::names::{self, METADATA_PARTITION_DIR, Name};
use kraftlog::io::{Disk, IoErrorKind, OpenHow};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{ErrorKind, Isolation, MetadataLog, Offset, ReadError};
use std::path::Path;

const CHUNK_BYTES: usize = 256 << 10;

/// Skips what the log cleans meanwhile.
pub(crate) async fn check(disk: &dyn Disk, dir: &Path, log: &MetadataLog) -> Result<(), ObserveError> {
    let mut next = log.start_offset();
    check_before(disk, &dir.join(METADATA_PARTITION_DIR), next).await?;
    while next < log.durable_end() {
        next = match log.read(next, Isolation::Uncommitted, CHUNK_BYTES).await {
            Ok(read) => read.next,
            Err(ReadError::OutOfRange { start, .. }) if start > next => start,
            Err(cause) => return Err(ObserveError::storage(cause.kind(), cause)),
        };
    }
    for (id, _) in log.snapshots() {
        let read = async {
            let mut reader = log.open_snapshot(id).await?;
            while reader.next_batch().await?.is_some() {}
            Ok(())
        };
        match read.await {
            Ok(()) | Err(SnapshotError::Unknown { .. }) => {}
            Err(cause) => return Err(ObserveError::storage(cause.kind(), cause)),
        }
    }
    Ok(())
}

/// The first segment may have batches before the log start. The log does not serve them, but a restore reads them.
async fn check_before(disk: &dyn Disk, part_dir: &Path, start: Offset) -> Result<(), ObserveError> {
    let files = disk.list(part_dir).await.map_err(io_failed)?;
    let segments = files.iter().filter_map(|file| match Name::parse(&file.name) {
        Name::Segment(base) if base <= start.0 => Some(base),
        _ => None,
    });
    let Some(mut next) = segments.max() else { return Ok(()) };
    let path = part_dir.join(names::segment_name(next));
    let file = match disk.open(&path, OpenHow::Read).await {
        Err(cause) if cause.kind() == IoErrorKind::NotFound => return Ok(()),
        opened => opened.map_err(io_failed)?,
    };
    let (mut position, mut bytes) = (0, BytesMut::new());
    while next < start.0 {
        let (size, known) =
            (BatchHeader::parse(&bytes).map_or(HEADER_BYTES, |header| header.size()), bytes.len());
        if known < size {
            bytes = file.read_at(position + known as u64, CHUNK_BYTES, bytes).await.map_err(io_failed)?;
            if bytes.len() > known {
                continue;
            }
        }
        let batch = Batch::check(&bytes[..size.min(known)]).map_err(|cause| {
            let cause = ReadError::CorruptBatch { path: path.clone(), position, offset: Offset(next), cause };
            ObserveError::storage(ErrorKind::Corrupt, cause)
        })?;
        (next, position) = (batch.header().next_offset(), position + size as u64);
        bytes.advance(size);
    }
    Ok(())
}
