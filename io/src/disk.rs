//! The traits [`Disk`] and [`File`]. Each method is a complete operation.
//!
//! A disk belongs to one lane. The disks of this crate work on every thread. Another [`Rt`](crate::Rt) may limit that of
//! [`spawn_lane`](crate::Rt::spawn_lane) to the thread of the lane.
//! Every operation is a future of the lane, and does nothing before its first poll.
//! Dropping it later is safe: the operation owns its buffers until the kernel has finished with them, and a
//! write or sync that has begun runs to its end. Only the result is lost, and later steps of the same
//! operation may be left out. With io_uring, the drop blocks the thread until such a change has ended, except on a
//! [busy lane](crate::Rt::spawn_busy_lane).
//!
//! Every error names the operation and the path that failed.
//!
//! [`atomic`](crate::atomic) combines these steps to replace or publish a file. So every back end has the
//! same order of syncs, and a simulated disk can crash between any two steps.

use crate::access::Ownership;
use crate::error::{IoError, IoErrorKind, Op, Result};
use crate::lock::{DirId, DirLock, LockHolder};
use bytes::{Bytes, BytesMut};
use std::future::Future;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;

/// A future that is `Send`. A disk needs one box for each operation (a group of appends, a read of 256 KiB), never one for
/// each record.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// How to open a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenHow {
    /// For reading. The file must exist.
    Read,
    /// For reading and writing. The file must exist.
    Write,
    /// For reading and writing. The file must not exist. The mode is applied before the umask.
    CreateNew {
        /// Unix permission bits, such as 0o644.
        mode: u32,
    },
    /// For reading and writing. An existing file is truncated.
    CreateOrTruncate {
        /// Unix permission bits, such as 0o644.
        mode: u32,
    },
}

/// How to reserve space after the end of the data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Allocate {
    /// The file grows, and the new part reads as zeros.
    Extend,
    /// The length does not change.
    KeepSize,
    /// As `Extend`, and zeros are written to the whole range, also where the file has other bytes. A later write and sync
    /// there is faster, because it changes no metadata of the file. Only supported where this is so.
    Zeros,
}

/// The type of a directory entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryKind {
    /// A regular file.
    File,
    /// A directory.
    Dir,
    /// Anything else, such as a socket or a device.
    Other,
}

/// An entry of a directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The name, without the directory. Names that are not UTF-8 are left out.
    pub name: String,
    /// The type.
    pub kind: EntryKind,
    /// Length in bytes; 0 if it is not a file.
    pub len: u64,
}

/// Why a durable append failed. After a failed write, the caller can truncate the file and continue. After a
/// failed sync, the content of the disk is unknown.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AppendSyncError {
    /// The write failed, and nothing was synced. A part of the bytes may be written.
    #[error(transparent)]
    Write(IoError),
    /// The sync failed, or its outcome is unknown.
    #[error(transparent)]
    Sync(IoError),
}

/// A disk as one lane uses it.
pub trait Disk: Send + Sync {
    /// The name of the back end, for reports: `portable`, `uring`, or `sim`.
    fn backend(&self) -> &'static str;

    /// Opens or creates a file. A new name is durable only after [`sync_dir`](Disk::sync_dir).
    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>>;

    /// All entries of a directory with UTF-8 names, in any order.
    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>>;

    /// The entry at `path`, following links; `None` if it does not exist.
    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>>;

    /// How many bytes the file system of an existing `path` can still store; `u64::MAX` if it has no limit.
    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>>;

    /// Owner and permissions of an existing `path`, following links; `None` if the disk has no owners, which is the default.
    fn ownership<'a>(&'a self, _path: &'a Path) -> BoxFuture<'a, Result<Option<Ownership>>> {
        Box::pin(async { Ok(None) })
    }

    /// The identity of an existing directory, which is the same for each path to it; `None` if the disk does not tell, which is the default.
    fn dir_id<'a>(&'a self, _dir: &'a Path) -> BoxFuture<'a, Result<Option<DirId>>> {
        Box::pin(async { Ok(None) })
    }

    /// Gives `path` to the user and the group of `owner`, if this process may. Links are not followed. The default does nothing.
    fn set_owner<'a>(&'a self, _path: &'a Path, _owner: Ownership) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Removes all permissions for `path` of those users who are neither its owner nor in its group. Links are followed. This is not
    /// durable. The default does nothing.
    fn exclude_others<'a>(&'a self, _path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// The process that has locked a directory. The default asks this machine, as [`DirLock::probe`] does. A disk that shows a directory
    /// under another path than this machine must answer itself.
    ///
    /// # Errors
    /// Those of [`DirLock::probe`].
    fn lock_holder(&self, dir: &Path) -> Result<Option<LockHolder>> {
        DirLock::probe(dir)
    }

    /// Creates one directory (mode 0777 before the umask). Its parent must exist.
    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>>;

    /// Renames within one file system, and replaces an existing file with the new name. Durable only after
    /// [`sync_dir`](Disk::sync_dir).
    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>>;

    /// Removes a file. Durable only after [`sync_dir`](Disk::sync_dir).
    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>>;

    /// Removes an empty directory. Durable only after [`sync_dir`](Disk::sync_dir) of its parent.
    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>>;

    /// Opens a directory for later calls of [`sync_dir`](Disk::sync_dir), so that these need no new file handle. If it is open
    /// already, this fails if another directory has the path now.
    fn keep_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>>;

    /// Makes the names in a directory durable, including renames and removals.
    fn sync_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>>;
}

/// An open file. Dropping it closes it without a sync.
#[expect(clippy::len_without_is_empty, reason = "asking for the length is a system call, not a property")]
pub trait File: Send + Sync {
    /// The path with which it was opened.
    fn path(&self) -> &Path;

    /// Length in bytes.
    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>>;

    /// True if [`path`](File::path) still leads to this file. False if the file or a directory above it was removed, replaced, or moved.
    ///
    /// The default says true. A file that wraps another one must pass the call on, or the log does not notice such a change.
    fn is_at_path<'a>(&'a self) -> BoxFuture<'a, Result<bool>> {
        Box::pin(async { Ok(true) })
    }

    /// The limit of this process for the length of a file, as `ulimit -f` sets it; `u64::MAX` without one, which is the default. A call
    /// that makes a file longer than this ends the process, unless it ignores `SIGXFSZ`.
    fn len_max(&self) -> u64 {
        u64::MAX
    }

    /// Reads up to `len` bytes at `position`, appends them to `buf`, and returns `buf`. Returns fewer bytes
    /// only at the end of the file. Space for `len` bytes is allocated at once, so limit a `len` that comes
    /// from a file.
    fn read_at<'a>(&'a self, position: u64, len: usize, buf: BytesMut) -> BoxFuture<'a, Result<BytesMut>>;

    /// As [`read_at`](File::read_at), but only takes bytes from the page cache, and so any thread or task may call it. Returns how many
    /// it has appended to `buf`. Fewer than `len` say nothing about the file: only `read_at` tells its end, or an error.
    ///
    /// The default reads nothing. A file that wraps another one should pass the call on, unless it changes what is read.
    fn read_cached(&self, _position: u64, _len: usize, _buf: &mut BytesMut) -> usize {
        0
    }

    /// Asks whether the caller may keep this file open for [`read_cached`](File::read_cached), in addition to the few files that it needs.
    /// True if the file has such reads, and the process can spare a handle. The file counts against that limit until it is dropped.
    ///
    /// The default says false. A file that passes `read_cached` on should pass this on, too.
    fn may_stay_open(&self) -> bool {
        false
    }

    /// The next range at or after `position` that can contain bytes other than zero; `None` if there is none. It leaves out
    /// the holes of a sparse file, if the back end knows them.
    fn next_data<'a>(&'a self, position: u64) -> BoxFuture<'a, Result<Option<Range<u64>>>> {
        Box::pin(async move {
            let len = self.len().await?;
            Ok((position < len).then_some(position..len))
        })
    }

    /// Writes all buffers, one after the other, at `position`. Not durable. If it fails, any part of the
    /// bytes may be written.
    fn write_at<'a>(&'a self, position: u64, bufs: Vec<Bytes>) -> BoxFuture<'a, Result<()>>;

    /// Writes all buffers, one after the other, at `position`, calls `written` when the bytes can be read,
    /// and then makes them durable like [`sync_data`](File::sync_data).
    ///
    /// Without `written`, no reader needs the bytes before they are durable, and the back end may write and
    /// sync in one step. This step need not make earlier unsynced bytes durable. If the back end cannot
    /// distinguish a failed write from a failed sync, it reports a failed sync.
    ///
    /// The list is borrowed, so that an append needs no copy of it. A back end that goes on after the future was dropped has to
    /// clone the buffers.
    fn append_and_sync<'a>(
        &'a self,
        position: u64,
        bufs: &'a [Bytes],
        written: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>>;

    /// True if an [append](File::append_and_sync) of this many bytes would now be faster without `written`, and needs no new
    /// space. A caller that has the bytes in memory can then give them to its readers from there.
    ///
    /// The default says false. A file that wraps another one should pass the call on.
    fn prefers_one_step(&self, _position: u64, _bytes: usize) -> bool {
        false
    }

    /// Writes the bytes of `range` from the page cache to the disk, and waits for it. Nothing is durable on return: a later sync is
    /// needed, and has less left to do. A failure means the same as for [`sync_data`](File::sync_data).
    fn write_out<'a>(&'a self, range: Range<u64>) -> BoxFuture<'a, Result<()>>;

    /// Makes content and length durable (`fdatasync`). After a failure, everything written since the last
    /// sync is unknown. Another sync may return `Ok` without writing it, so never repeat a failed sync.
    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>>;

    /// Makes content and all metadata durable (`fsync`). A failure means the same as for
    /// [`sync_data`](File::sync_data).
    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>>;

    /// Allocates space for `[position, position + len)`, and keeps existing bytes, except with
    /// [`Zeros`](Allocate::Zeros). If the file system does not support it, the error is [`Unsupported`](IoErrorKind::Unsupported). If space is missing, a part
    /// may be allocated, and the file may be longer than before.
    fn allocate<'a>(&'a self, how: Allocate, position: u64, len: u64) -> BoxFuture<'a, Result<()>>;

    /// Truncates the file, or extends it with zeros. Durable after a sync.
    fn set_len<'a>(&'a self, len: u64) -> BoxFuture<'a, Result<()>>;

    /// Sets the Unix permission bits.
    fn set_mode<'a>(&'a self, mode: u32) -> BoxFuture<'a, Result<()>>;
}

/// Reads a complete file of at most `max` bytes; `None` if it does not exist.
///
/// Allocates memory for the bytes that exist, not for the length in the metadata.
///
/// # Errors
/// Errors of the disk. If the file is longer, the cause is `InvalidData` and names the limit. If it is a
/// pipe, socket, or device, the cause is `InvalidInput`, and it is not opened.
///
/// # Cancel safety
/// Reads only, so dropping the future has no effect.
pub async fn read_file(disk: &dyn Disk, path: &Path, max: usize) -> Result<Option<Vec<u8>>> {
    /// A small file fits in the first read, and the second one finds its end.
    const READ_BYTES: usize = 64 * 1024;

    let entry = disk.stat(path).await.ok().flatten();
    // Opening a pipe waits for a writer, perhaps forever.
    if entry.as_ref().is_some_and(|entry| entry.kind == EntryKind::Other) {
        let cause = std::io::Error::new(std::io::ErrorKind::InvalidInput, "it is not a regular file");
        return Err(IoError::new(Op::Open, path, cause));
    }
    let file = match disk.open(path, OpenHow::Read).await {
        Ok(file) => file,
        Err(error) if error.kind() == IoErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let mut bytes = BytesMut::new();
    // Many small files may be read together, so the first buffer is not larger than its file.
    let mut step =
        entry.map_or(READ_BYTES, |entry| entry.len.saturating_add(1).min(READ_BYTES as u64) as usize);
    loop {
        // One byte more than allowed, to detect a file that is too long.
        let want = std::mem::replace(&mut step, READ_BYTES).min(max.saturating_add(1) - bytes.len());
        let before = bytes.len();
        bytes = file.read_at(before as u64, want, bytes).await?;
        if bytes.len() > max {
            let cause = std::io::Error::new(
                std::io::ErrorKind::InvalidData,
                format!("the file is longer than {max} bytes, the most that it may have"),
            );
            return Err(IoError::new(Op::Read, path, cause));
        }
        // `read_at` returns fewer bytes only at the end of the file.
        if bytes.len() - before < want {
            return Ok(Some(bytes.into()));
        }
    }
}

/// Lists a directory. A link has the type and the length of its target. One that cannot be followed stays
/// [`EntryKind::Other`].
///
/// # Errors
/// Those of the disk.
pub async fn list_through_links(disk: &dyn Disk, dir: &Path) -> Result<Vec<Entry>> {
    let mut entries = disk.list(dir).await?;
    for entry in entries.iter_mut().filter(|entry| entry.kind == EntryKind::Other) {
        if let Ok(Some(target)) = disk.stat(&dir.join(&entry.name)).await {
            (entry.kind, entry.len) = (target.kind, target.len);
        }
    }
    Ok(entries)
}

/// Removes a file, without a sync. It may be missing.
///
/// # Errors
/// Those of the disk.
pub async fn remove_if_exists(disk: &dyn Disk, path: &Path) -> Result<()> {
    match disk.remove(path).await {
        Err(error) if error.kind() != IoErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Removes a directory with everything in it. It may be missing. A crash leaves a part of it. Links are removed, not
/// followed.
///
/// # Errors
/// Those of the disk.
pub fn remove_tree<'a>(disk: &'a dyn Disk, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let entries = match disk.list(dir).await {
            Err(error) if error.kind() == IoErrorKind::NotFound => return Ok(()),
            listed => listed?,
        };
        for entry in entries {
            let path = dir.join(&entry.name);
            match entry.kind {
                EntryKind::Dir => remove_tree(disk, &path).await?,
                EntryKind::File | EntryKind::Other => disk.remove(&path).await?,
            }
        }
        disk.remove_dir(dir).await
    })
}

/// The parent directory of a path; the current directory for a name without one.
pub fn parent(path: &Path) -> PathBuf {
    match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir.to_path_buf(),
        _ => PathBuf::from("."),
    }
}
