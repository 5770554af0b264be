//! Replaces, publishes, creates, and removes files so that a crash leaves the old content or the new one,
//! never a part.
//!
//! All of it is built from the single steps of [`Disk`], so every back end has the same order, and a
//! simulated disk can crash between any two steps. A crash can leave a temporary file `X.tmp`. Nothing reads
//! it, and the next open of the directory removes it.
//!
//! The error says what is on the disk. If its [`op`](IoError::op) is [`Op::Sync`] or [`Op::SyncDir`], a sync
//! failed: its outcome is unknown, and it must not be retried. After a failed `SyncDir`, a crash can leave
//! either content. After any other `op`, the old content is unchanged.

use crate::disk::{Disk, EntryKind, OpenHow, parent};
use crate::error::{IoError, IoErrorKind, Op, Result};
use bytes::Bytes;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

/// The end of a file's name until its content is complete.
pub const TEMPORARY_SUFFIX: &str = ".tmp";

/// The temporary name for the next content of `path`: `path` with `.tmp` at the end, as in Kafka.
pub fn temporary(path: &Path) -> PathBuf {
    let mut name = OsString::from(path.as_os_str());
    name.push(TEMPORARY_SUFFIX);
    PathBuf::from(name)
}

/// Replaces the content of the file at `path`, or creates it with these Unix permission bits (before the
/// umask). The steps are: write and sync a temporary file, rename it, and sync the directory.
///
/// On return the new content and the name are durable.
///
/// # Errors
/// Errors of the disk, with the path of the step that failed. The temporary file is removed if possible. See
/// the [module](self) for what each error leaves.
///
/// # Cancel safety
/// Dropping the future stops between two steps. The file has the old content or the new one, a temporary file
/// may exist, and nothing is known to be durable.
pub async fn replace(disk: &dyn Disk, path: &Path, bytes: &[u8], mode: u32) -> Result<()> {
    disk.keep_dir(&parent(path)).await?;
    let temporary = temporary(path);
    let renamed = async {
        write_new(disk, &temporary, bytes, mode).await?;
        disk.rename(&temporary, path).await
    };
    if let Err(error) = renamed.await {
        // If this fails too, the temporary file stays, which does no harm. The first error is the cause, unless the removal may
        // still come: it would then hit the temporary file of the next replacement.
        let late_removal = disk.remove(&temporary).await.err().filter(|cause| cause.op == Op::Sync);
        return Err(late_removal.unwrap_or(error));
    }
    disk.sync_dir(&parent(path)).await
}

/// Writes and syncs a new file. An older file with this name is removed first and never truncated: it can be
/// a link to other data or have another mode.
async fn write_new(disk: &dyn Disk, path: &Path, bytes: &[u8], mode: u32) -> Result<()> {
    let file = match disk.open(path, OpenHow::CreateNew { mode }).await {
        Err(error) if error.kind() == IoErrorKind::AlreadyExists => {
            disk.remove(path).await?;
            disk.open(path, OpenHow::CreateNew { mode }).await?
        }
        opened => opened?,
    };
    file.write_at(0, vec![Bytes::copy_from_slice(bytes)]).await?;
    file.sync_all().await
}

/// Renames a complete, synced file to its final name, and replaces a file that has this name.
///
/// On return the name is durable. This does not sync the content: do it before.
///
/// # Errors
/// Errors of the disk. After an error with [`Op::Open`] or [`Op::Rename`], the file still has its old name.
///
/// # Cancel safety
/// Dropping the future stops between two steps. The file has one of the two names, and neither is known to be
/// durable.
pub async fn publish(disk: &dyn Disk, from: &Path, to: &Path) -> Result<()> {
    let (old, new) = (parent(from), parent(to));
    disk.keep_dir(&new).await?;
    disk.keep_dir(&old).await?;
    disk.rename(from, to).await?;
    disk.sync_dir(&new).await?;
    if old != new {
        disk.sync_dir(&old).await?;
    }
    Ok(())
}

/// Creates a directory, or accepts an existing one. Its parent must exist.
///
/// On return its name is durable, also if it existed before: the process that created it may have ended
/// before the sync. If the directory existed and this process has no permission to sync the parent, it is
/// accepted as it is.
///
/// # Errors
/// Errors of the disk. If a file has this name, the kind is [`IoErrorKind::NotADirectory`].
///
/// # Cancel safety
/// The directory may exist without being durable. Another call completes it.
pub async fn create_dir_durably(disk: &dyn Disk, path: &Path) -> Result<()> {
    let above = parent(path);
    match disk.create_dir(path).await {
        Ok(()) => disk.sync_dir(&above).await,
        Err(error) if error.kind() == IoErrorKind::AlreadyExists => {
            match disk.stat(path).await? {
                Some(entry) if entry.kind == EntryKind::Dir => {}
                _ => return Err(IoError::new(Op::CreateDir, path, io::ErrorKind::NotADirectory)),
            }
            match disk.sync_dir(&above).await {
                Err(e) if matches!(e.kind(), IoErrorKind::PermissionDenied | IoErrorKind::ReadOnly) => Ok(()),
                synced => synced,
            }
        }
        Err(error) => Err(error),
    }
}

/// Creates a directory and its missing parents, each like [`create_dir_durably`].
///
/// # Errors
/// The same errors, with the path of the directory that could not be created.
///
/// # Cancel safety
/// A part of the path may exist. Another call completes it.
pub async fn create_dir_all_durably(disk: &dyn Disk, path: &Path) -> Result<()> {
    let mut missing = vec![path];
    for above in path.ancestors().skip(1) {
        if above.as_os_str().is_empty() || disk.stat(above).await?.is_some() {
            break;
        }
        missing.push(above);
    }
    for dir in missing.into_iter().rev() {
        create_dir_durably(disk, dir).await?;
    }
    Ok(())
}

/// Removes a file, if it exists.
///
/// On return the removal is durable.
///
/// # Errors
/// Errors of the disk.
///
/// # Cancel safety
/// The file may be removed without this being durable. Another call completes it.
pub async fn remove_durably(disk: &dyn Disk, path: &Path) -> Result<()> {
    match disk.remove(path).await {
        Err(error) if error.kind() != IoErrorKind::NotFound => Err(error),
        // Also if the file did not exist: the process that removed it may have ended before the sync.
        _ => disk.sync_dir(&parent(path)).await,
    }
}
