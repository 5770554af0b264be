//! The file with which a log of own records keeps space for the day when its disk is full.
//!
//! Only its length matters, and a crash may leave any length. `lane/log_lane/spare.rs` says when it is used.

use crate::files::steps::FILE_MODE;
use crate::values::error::fences;
use bytes::Bytes;
use kraftlog_io::{Allocate, Disk, File, IoError, IoErrorKind, OpenHow, atomic};
use std::path::Path;

/// In the folder of the log.
pub(crate) const SPARE_FILE: &str = "kraftlog.spare";

/// A snapshot and the small files need a few blocks. But xfs creates no file unless some hundred KiB are free.
pub(crate) const SPARE_BYTES: u64 = 1 << 20;
const PIECE_BYTES_MIN: u64 = 4096;

/// Gives the file its full length, durably. On a full disk, this fails, and the file keeps the space that it has got.
pub(crate) async fn fill_spare(disk: &dyn Disk, part_dir: &Path) -> Result<(), IoError> {
    let path = part_dir.join(SPARE_FILE);
    let how = match disk.stat(&path).await? {
        Some(entry) if entry.len >= SPARE_BYTES => return Ok(()),
        Some(_) => OpenHow::Write,
        None => OpenHow::CreateNew { mode: FILE_MODE },
    };

    let file = disk.open(&path, how).await?;
    let extended = extend(&*file, SPARE_BYTES.min(file.len_max())).await;
    file.sync_all().await?;
    disk.sync_dir(part_dir).await?;
    extended
}

/// Removes the file. Some file systems free its space only with the sync that follows.
pub(crate) async fn release_spare(disk: &dyn Disk, part_dir: &Path) -> Result<(), IoError> {
    atomic::remove_durably(disk, &part_dir.join(SPARE_FILE)).await
}

/// Reserves the space without a write. Only a file system that overwrites blocks accepts the first step; on zfs, the second one
/// would succeed and reserve nothing.
async fn reserve(file: &dyn File, wanted: u64) -> Result<(), IoError> {
    file.allocate(Allocate::Zeros, 0, PIECE_BYTES_MIN.min(wanted)).await?;
    file.allocate(Allocate::Extend, 0, wanted).await
}

/// Writes what could not be reserved. A write that does not fit may write nothing, so smaller ones follow.
async fn extend(file: &dyn File, wanted: u64) -> Result<(), IoError> {
    match reserve(file, wanted).await {
        Err(cause) if !fences(&cause) => {}
        reserved => return reserved,
    }

    let zeros = Bytes::from(vec![0; wanted as usize]);
    let mut piece_bytes = wanted;

    loop {
        let len = file.len().await?;
        if len >= wanted {
            return Ok(());
        }

        let piece = zeros.slice(..piece_bytes.min(wanted - len) as usize);
        match file.write_at(len, vec![piece]).await {
            Err(cause) if cause.kind() == IoErrorKind::NoSpace && piece_bytes > PIECE_BYTES_MIN => {
                piece_bytes /= 2
            }
            written => written?,
        }
    }
}
