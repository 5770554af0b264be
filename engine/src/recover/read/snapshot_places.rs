//! Checks the base offsets and epochs of the batches in a snapshot. No CRC covers these fields. Only they
//! show that a complete batch is missing, or that the file was renamed.

use crate::log_state::catalog::checkpoint_path;
use crate::values::ids::SnapshotId;
use bytes::BytesMut;
use kraftlog_codecs::batch::{BatchHeader, HEADER_BYTES};
use kraftlog_io::{Disk, IoError, OpenHow};
use std::path::Path;

/// True if this batch can be the one with the base offset `next` in the snapshot `id`.
pub fn is_in_place(header: &BatchHeader, id: SnapshotId, next: i64) -> bool {
    (header.base_offset, header.leader_epoch) == (next, id.epoch.0)
}

/// True if each batch of the snapshot has the expected base offset and epoch. Reads only the headers.
pub(crate) async fn are_right(disk: &dyn Disk, part_dir: &Path, id: SnapshotId) -> Result<bool, IoError> {
    let file = disk.open(&checkpoint_path(part_dir, id), OpenHow::Read).await?;
    let len = file.len().await?;

    let (mut position, mut next) = (0, 0);
    while position < len {
        let front = file.read_at(position, HEADER_BYTES, BytesMut::new()).await?;
        let Some(header) = BatchHeader::parse(&front).ok().filter(|header| is_in_place(header, id, next))
        else {
            return Ok(false);
        };
        position += header.size() as u64;
        next = header.next_offset();
    }
    Ok(true)
}
