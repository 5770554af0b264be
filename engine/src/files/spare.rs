//! Reserves disk space, so that a store can write a snapshot and purge after its disk has filled up.
//!
//! Only its length matters, and a crash may leave any length. `lane/log_lane/spare.rs` says when it is used.

use crate::files::steps::FILE_MODE;
use bytes::Bytes;
use kraftlog_io::{Disk, File, IoError, IoErrorKind, OpenHow, Rt, atomic};
use std::path::Path;

/// In the folder of the log.
pub(crate) const SPARE_FILE: &str = "kraftlog.spare";
/// A snapshot and the small files need a few blocks. But xfs creates no file unless some hundred KiB are free.
pub(crate) const SPARE_BYTES: u64 = 1 << 20;
const PIECE_BYTES_MIN: u64 = 4096;

/// Gives the file its full length, durably. On a full disk, this fails, and the file keeps the space that it has got.
pub(crate) async fn fill_spare(disk: &dyn Disk, rt: &dyn Rt, part_dir: &Path) -> Result<(), IoError> {
    let path = part_dir.join(SPARE_FILE);
    let how = match disk.stat(&path).await? {
        Some(entry) if entry.len >= SPARE_BYTES => return Ok(()),
        Some(_) => OpenHow::Write,
        None => OpenHow::CreateNew { mode: FILE_MODE },
    };
    let file = disk.open(&path, how).await?;

    // Zeros would occupy no space on a file system that compresses, and zfs reserves none for `fallocate`.
    let mut noise = vec![0; SPARE_BYTES.min(file.len_max()) as usize];
    fastrand::Rng::with_seed(rt.random()).fill(&mut noise);

    let extended = extend(&*file, noise.into()).await;
    file.sync_all().await?;
    disk.sync_dir(part_dir).await?;
    extended
}

/// Removes the file. Some file systems free its space only with the sync that follows.
pub(crate) async fn release_spare(disk: &dyn Disk, part_dir: &Path) -> Result<(), IoError> {
    atomic::remove_durably(disk, &part_dir.join(SPARE_FILE)).await
}

/// Writes the part of `content` that the file lacks. A write that does not fit may write nothing, so smaller ones follow.
async fn extend(file: &dyn File, content: Bytes) -> Result<(), IoError> {
    let wanted = content.len() as u64;
    let mut piece_bytes = wanted;
    loop {
        let len = file.len().await?;
        if len >= wanted {
            return Ok(());
        }

        let piece = content.slice(len as usize..wanted.min(len + piece_bytes) as usize);
        match file.write_at(len, vec![piece]).await {
            Err(cause) if cause.kind() == IoErrorKind::NoSpace && piece_bytes > PIECE_BYTES_MIN => {
                piece_bytes /= 2
            }
            written => written?,
        }
    }
}
