//! Blocking system calls with typed errors, except writes (`write.rs`). The io_uring back end has its own reads.
//!
//! An interrupted read (`EINTR`) continues. A sync does not: its first result is final, because after a failed sync the kernel may
//! forget what it did not write.

use crate::buf::{append_with, reserve};
use crate::disk::{Allocate, Entry, EntryKind, OpenHow};
use crate::error::{IoError, Op, Result};
use bytes::BytesMut;
use rustix::fd::{AsFd, BorrowedFd, OwnedFd};
use rustix::io::Errno;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

pub(crate) fn open(path: &Path, how: OpenHow) -> Result<File> {
    let mut options = OpenOptions::new();
    options.read(true);
    let op = match how {
        OpenHow::Read => Op::Open,
        OpenHow::Write => {
            options.write(true);
            Op::Open
        }
        OpenHow::CreateNew { mode } => {
            options.write(true).create_new(true).mode(mode);
            Op::Create
        }
        OpenHow::CreateOrTruncate { mode } => {
            options.write(true).create(true).truncate(true).mode(mode);
            Op::Create
        }
    };
    options.open(path).map_err(|e| IoError::new(op, path, e))
}

pub(crate) fn list(dir: &Path) -> Result<Vec<Entry>> {
    let failed = |e| IoError::new(Op::List, dir, e);
    let mut entries = Vec::new();
    for entry in fs::read_dir(dir).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let Ok(name) = entry.file_name().into_string() else { continue };
        let meta = match entry.metadata() {
            Ok(meta) => meta,
            // Removed after the listing, so it is left out.
            Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
            Err(e) => return Err(IoError::new(Op::Stat, entry.path(), e)),
        };
        entries.push(describe(name, &meta));
    }
    // If a directory changes during the listing, readdir(3) may return a name twice.
    entries.sort_by(|a: &Entry, b| a.name.cmp(&b.name));
    entries.dedup_by(|b, a| a.name == b.name);
    Ok(entries)
}

pub(crate) fn stat(path: &Path) -> Result<Option<Entry>> {
    match fs::metadata(path) {
        Ok(meta) => {
            let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
            Ok(Some(describe(name, &meta)))
        }
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(IoError::new(Op::Stat, path, e)),
    }
}

pub(crate) fn free_bytes(path: &Path) -> Result<u64> {
    let found = rustix::fs::statvfs(path).map_err(|e| IoError::new(Op::Stat, path, e))?;
    // A file system without a limit has no number of blocks.
    if found.f_blocks == 0 {
        return Ok(u64::MAX);
    }
    Ok(found.f_bavail.saturating_mul(found.f_frsize))
}

fn describe(name: String, meta: &fs::Metadata) -> Entry {
    let (kind, len) = match meta.file_type() {
        t if t.is_file() => (EntryKind::File, meta.len()),
        t if t.is_dir() => (EntryKind::Dir, 0),
        _ => (EntryKind::Other, 0),
    };
    Entry { name, kind, len }
}

pub(crate) fn create_dir(path: &Path) -> Result<()> {
    fs::create_dir(path).map_err(|e| IoError::new(Op::CreateDir, path, e))
}

#[expect(clippy::disallowed_methods, reason = "this is the `Disk` that other code must use for renames")]
pub(crate) fn rename(from: &Path, to: &Path) -> Result<()> {
    fs::rename(from, to).map_err(|e| IoError::new(Op::Rename, from, e))
}

pub(crate) fn remove(path: &Path) -> Result<()> {
    fs::remove_file(path).map_err(|e| IoError::new(Op::Remove, path, e))
}

pub(crate) fn remove_dir(path: &Path) -> Result<()> {
    fs::remove_dir(path).map_err(|e| IoError::new(Op::Remove, path, e))
}

pub(crate) fn sync_dir(dir: &Path) -> Result<()> {
    // If it cannot be opened, the names in it are not durable, as after a failed sync.
    let handle = open_dir(dir).map_err(|e| IoError { op: Op::SyncDir, ..e })?;
    sync_open_dir(&handle, dir)
}

pub(crate) fn open_dir(dir: &Path) -> Result<OwnedFd> {
    use rustix::fs::{Mode, OFlags};
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    rustix::fs::open(dir, flags, Mode::empty()).map_err(|e| IoError::new(Op::Open, dir, e))
}

pub(crate) fn sync_open_dir(handle: &OwnedFd, dir: &Path) -> Result<()> {
    full_sync(handle.as_fd()).map_err(|e| IoError::new(Op::SyncDir, dir, e))
}

/// True if `dir` is the directory that was opened as `handle`.
pub(crate) fn is_at(handle: &OwnedFd, dir: &Path) -> rustix::io::Result<bool> {
    let (open, named) = (rustix::fs::fstat(handle)?, rustix::fs::stat(dir)?);
    Ok((open.st_dev, open.st_ino) == (named.st_dev, named.st_ino))
}

/// The length of the file.
///
/// This asks with a seek, because `fstat` also reads the times of the file. Since Linux 6.13,
/// the first write after such a read must store a new time, and the next sync must then write
/// the inode too. The log asks before each group, so this would slow down every group.
///
/// The seek moves the position of the file, which no read or write here depends on.
pub(crate) fn len(fd: BorrowedFd<'_>, path: &Path) -> Result<u64> {
    use rustix::fs::{SeekFrom, seek};
    seek(fd, SeekFrom::End(0)).map_err(|e| IoError::new(Op::Stat, path, e))
}

/// The next range at or after `position` that is not a hole.
pub(crate) fn next_data(fd: BorrowedFd<'_>, path: &Path, position: u64) -> Result<Option<Range<u64>>> {
    use rustix::fs::{SeekFrom, seek};
    // This moves the position of the file, which no read or write here depends on.
    let found = match seek(fd, SeekFrom::Data(position)) {
        Ok(start) => seek(fd, SeekFrom::Hole(start)).map(|end| Some(start..end)),
        Err(Errno::NXIO) => return Ok(None),
        Err(error) => Err(error),
    };
    match found {
        // A file system that does not know its holes.
        Err(Errno::INVAL | Errno::OPNOTSUPP) => {
            let len = len(fd, path)?;
            Ok((position < len).then_some(position..len))
        }
        found => found.map_err(|e| IoError::new(Op::Read, path, e)),
    }
}

pub(crate) fn read_at(
    fd: BorrowedFd<'_>,
    path: &Path,
    position: u64,
    len: usize,
    buf: &mut BytesMut,
) -> Result<()> {
    reserve(buf, len, position);
    let mut done = 0;
    while done < len {
        let at = position.saturating_add(done as u64);
        let read =
            append_with(buf, len - done, |spare| rustix::io::pread(fd, spare, at).map(|(filled, _)| filled));
        match read {
            Ok(0) => break,
            Ok(n) => done += n,
            Err(Errno::INTR) => {}
            Err(e) => return Err(IoError::new(Op::Read, path, e)),
        }
    }
    Ok(())
}

pub(crate) fn sync_data(fd: BorrowedFd<'_>, path: &Path) -> Result<()> {
    #[cfg(not(target_vendor = "apple"))]
    let synced = rustix::fs::fdatasync(fd);
    #[cfg(target_vendor = "apple")]
    let synced = full_sync(fd);
    synced.map_err(|e| IoError::new(Op::Sync, path, e))
}

pub(crate) fn sync_all(fd: BorrowedFd<'_>, path: &Path) -> Result<()> {
    full_sync(fd).map_err(|e| IoError::new(Op::Sync, path, e))
}

#[cfg(not(target_vendor = "apple"))]
fn full_sync(fd: BorrowedFd<'_>) -> io::Result<()> {
    Ok(rustix::fs::fsync(fd)?)
}

/// On Apple systems, `fsync` leaves the bytes in the cache of the drive, for files and for directories.
#[cfg(target_vendor = "apple")]
fn full_sync(fd: BorrowedFd<'_>) -> io::Result<()> {
    rustix::fs::fcntl_fullfsync(fd).map_err(|errno| match errno {
        Errno::NOTSUP | Errno::OPNOTSUPP | Errno::NOTTY | Errno::INVAL => io::Error::new(
            io::ErrorKind::Unsupported,
            "this file system has no F_FULLFSYNC, so a power cut could lose acknowledged data; use a local disk",
        ),
        other => other.into(),
    })
}

#[cfg(target_os = "linux")]
pub(crate) fn allocate(
    fd: BorrowedFd<'_>,
    path: &Path,
    how: Allocate,
    position: u64,
    len: u64,
) -> Result<()> {
    use rustix::fs::FallocateFlags;
    let flags = match how {
        Allocate::Extend => FallocateFlags::empty(),
        Allocate::KeepSize => FallocateFlags::KEEP_SIZE,
        Allocate::Zeros => {
            return write_zeros(fd, position, len).map_err(|e| IoError::new(Op::Allocate, path, e));
        }
    };
    loop {
        match rustix::fs::fallocate(fd, flags, position, len) {
            Err(Errno::INTR) => {}
            answer => return answer.map_err(|e| IoError::new(Op::Allocate, path, e)),
        }
    }
}

/// Writes zeros, 16 KiB at a time. The page cache keeps each piece in one folio. With larger folios, later appends of 512 B take a few
/// percent longer; with single pages, those of 32 KiB take a quarter longer, and those of 256 KiB twice as long (ext4, Linux 7.3).
#[cfg(target_os = "linux")]
fn write_zeros(fd: BorrowedFd<'_>, position: u64, len: u64) -> rustix::io::Result<()> {
    const PIECE: [u8; 16 * 1024] = [0; 16 * 1024];

    if !crate::file_system::FileSystem::of_file(fd)?.overwrites_blocks {
        return Err(Errno::OPNOTSUPP);
    }
    let end = position.checked_add(len).ok_or(Errno::FBIG)?;
    let mut at = position;
    while at < end {
        let in_piece = (at % PIECE.len() as u64) as usize;
        let now = (PIECE.len() - in_piece).min(usize::try_from(end - at).unwrap_or(usize::MAX));
        match rustix::io::pwrite(fd, &PIECE[..now], at) {
            Ok(0) => return Err(Errno::IO),
            Ok(n) => at += n as u64,
            Err(Errno::INTR) => {}
            Err(e) => return Err(e),
        }
    }
    Ok(())
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn allocate(
    _fd: BorrowedFd<'_>,
    path: &Path,
    _how: Allocate,
    _position: u64,
    _len: u64,
) -> Result<()> {
    Err(IoError::new(Op::Allocate, path, Errno::OPNOTSUPP))
}

pub(crate) fn set_len(fd: BorrowedFd<'_>, path: &Path, len: u64) -> Result<()> {
    loop {
        match rustix::fs::ftruncate(fd, len) {
            Err(Errno::INTR) => {}
            answer => return answer.map_err(|e| IoError::new(Op::SetLen, path, e)),
        }
    }
}

pub(crate) fn set_mode(fd: BorrowedFd<'_>, path: &Path, mode: u32) -> Result<()> {
    // A mode has 16 bits on macOS and FreeBSD.
    let mode = rustix::fs::Mode::from_raw_mode(mode as rustix::fs::RawMode);
    rustix::fs::fchmod(fd, mode).map_err(|e| IoError::new(Op::SetMode, path, e))
}
