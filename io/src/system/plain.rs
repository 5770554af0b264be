//! Blocking system calls. What differs between Linux, macOS, and FreeBSD is here.

use crate::buf::append_with;
use crate::disk::{Entry, EntryKind};
use crate::error::{IoError, Op, Result};
use crate::kept_files;
use bytes::{Bytes, BytesMut};
use rustix::fd::BorrowedFd;
use rustix::fs::{Mode, OFlags, RawMode};
use rustix::io::{Errno, retry_on_intr};
use std::fs::{self, File};
use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::Path;

pub(super) use platform::{allocate, keep_access_time, read_cached, sync_range};

pub(super) fn open(path: &Path, flags: OFlags, mode: u32) -> io::Result<File> {
    Ok(retry_on_intr(|| rustix::fs::open(path, flags, to_mode(mode)))?.into())
}

pub(super) fn list(dir: &Path) -> Result<Vec<Entry>> {
    let failed = |e| IoError::new(Op::List, dir, e);
    let mut entries = Vec::new();
    let listing = match fs::read_dir(dir) {
        Err(error) if kept_files::lacks_handles(&error) => kept_files::after_closing(|| fs::read_dir(dir)),
        listing => listing,
    };
    for entry in listing.map_err(failed)? {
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

pub(super) fn free_bytes(path: &Path) -> Result<u64> {
    let found = rustix::fs::statvfs(path).map_err(|e| IoError::new(Op::Stat, path, e))?;
    // A file system without a limit has no number of blocks.
    if found.f_blocks == 0 {
        return Ok(u64::MAX);
    }
    Ok(found.f_bavail.saturating_mul(found.f_frsize))
}

pub(super) fn describe(name: String, meta: &fs::Metadata) -> Entry {
    let (kind, len) = match meta.file_type() {
        t if t.is_file() => (EntryKind::File, meta.len()),
        t if t.is_dir() => (EntryKind::Dir, 0),
        _ => (EntryKind::Other, 0),
    };
    Entry { name, kind, len }
}

/// True if `path` leads to the file or directory that was opened as `handle`.
pub(super) fn is_at(handle: BorrowedFd<'_>, path: &Path) -> rustix::io::Result<bool> {
    if let Some(answer) = platform::is_at_without_times(handle, path) {
        return answer;
    }
    let (open, named) = (rustix::fs::fstat(handle)?, rustix::fs::stat(path)?);
    Ok((open.st_dev, open.st_ino) == (named.st_dev, named.st_ino))
}

/// As [`is_at`], but false if nothing is there.
pub(super) fn is_at_path(fd: BorrowedFd<'_>, path: &Path) -> Result<bool> {
    let answer = match is_at(fd, path) {
        Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP | Errno::STALE) => Ok(false),
        // A process that has given up its rights can still write to its open files. It only sees whether they have any name.
        Err(Errno::ACCESS) => rustix::fs::fstat(fd).map(|open| open.st_nlink > 0),
        answer => answer,
    };
    answer.map_err(|e| IoError::new(Op::Stat, path, e))
}

/// The length of the file.
///
/// This asks with a seek, because `fstat` also reads the times of the file. Since Linux 6.13,
/// the first write after such a read must store a new time, and the next sync must then write
/// the inode too. The log asks before each group, so this would slow down every group.
///
/// The seek moves the position of the file, which no read or write here depends on.
pub(super) fn len(fd: BorrowedFd<'_>, path: &Path) -> Result<u64> {
    use rustix::fs::{SeekFrom, seek};
    seek(fd, SeekFrom::End(0)).map_err(|e| IoError::new(Op::Stat, path, e))
}

/// The next range at or after `position` that is not a hole.
pub(super) fn next_data(fd: BorrowedFd<'_>, path: &Path, position: u64) -> Result<Option<Range<u64>>> {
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

/// Appends up to `len` bytes to `buf`, which has room for them.
pub(super) fn read(fd: BorrowedFd<'_>, position: u64, len: usize, buf: &mut BytesMut) -> io::Result<usize> {
    Ok(append_with(buf, len, |spare| rustix::io::pread(fd, spare, position).map(|(filled, _)| filled))?)
}

pub(super) fn write(fd: BorrowedFd<'_>, position: u64, bufs: &[Bytes], is_synced: bool) -> io::Result<usize> {
    let write = |slices: &[IoSlice<'_>]| {
        if is_synced {
            platform::write_synced(fd, slices, position)
        } else {
            Ok(rustix::io::pwritev(fd, slices, position)?)
        }
    };
    match bufs {
        // Most writes have one buffer, and need no memory for the list.
        [only] => write(&[IoSlice::new(only)]),
        _ => write(&bufs.iter().map(|buf| IoSlice::new(buf)).collect::<Vec<_>>()),
    }
}

#[cfg(not(target_vendor = "apple"))]
pub(super) fn sync(fd: BorrowedFd<'_>, is_data_only: bool) -> io::Result<()> {
    Ok(if is_data_only { rustix::fs::fdatasync(fd) } else { rustix::fs::fsync(fd) }?)
}

/// On Apple systems, `fsync` leaves the bytes in the cache of the drive, for files and for directories.
#[cfg(target_vendor = "apple")]
pub(super) fn sync(fd: BorrowedFd<'_>, _is_data_only: bool) -> io::Result<()> {
    rustix::fs::fcntl_fullfsync(fd).map_err(|errno| match errno {
        Errno::NOTSUP | Errno::OPNOTSUPP | Errno::NOTTY | Errno::INVAL => io::Error::new(
            io::ErrorKind::Unsupported,
            "this file system has no F_FULLFSYNC, so a power cut could lose acknowledged data; use a local disk",
        ),
        other => other.into(),
    })
}

pub(super) fn set_len(fd: BorrowedFd<'_>, path: &Path, len: u64) -> Result<()> {
    retry_on_intr(|| rustix::fs::ftruncate(fd, len)).map_err(|e| IoError::new(Op::SetLen, path, e))
}

pub(super) fn set_mode(fd: BorrowedFd<'_>, path: &Path, mode: u32) -> Result<()> {
    rustix::fs::fchmod(fd, to_mode(mode)).map_err(|e| IoError::new(Op::SetMode, path, e))
}

/// A mode has 16 bits on macOS and FreeBSD.
fn to_mode(mode: u32) -> Mode {
    Mode::from_raw_mode(mode as RawMode)
}

#[cfg(target_os = "linux")]
mod platform {
    use super::*;
    use rustix::fd::AsRawFd;
    use rustix::fs::{AtFlags, CWD, FallocateFlags, Statx, StatxFlags, statx};
    use rustix::io::ReadWriteFlags;

    /// Does not ask for the times of the file; see [`len`]. `None` if the kernel or a filter does not have this call.
    pub(super) fn is_at_without_times(
        handle: BorrowedFd<'_>,
        path: &Path,
    ) -> Option<rustix::io::Result<bool>> {
        let identity = |found: Statx| (found.stx_dev_major, found.stx_dev_minor, found.stx_ino);
        let open = statx(handle, c"", AtFlags::EMPTY_PATH, StatxFlags::INO).ok()?;
        let named = statx(CWD, path, AtFlags::empty(), StatxFlags::INO);
        Some(named.map(|named| identity(named) == identity(open)))
    }

    pub(super) fn write_synced(
        fd: BorrowedFd<'_>,
        slices: &[IoSlice<'_>],
        position: u64,
    ) -> io::Result<usize> {
        Ok(rustix::io::pwritev2(fd, slices, position, ReadWriteFlags::DSYNC)?)
    }

    /// Later reads do not store the time of their access. Linux allows this only to the owner of the file.
    pub(in crate::system) fn keep_access_time(fd: BorrowedFd<'_>) {
        let _ = rustix::fs::fcntl_setfl(fd, OFlags::NOATIME);
    }

    /// As [`read`], if it need not wait for the disk.
    #[expect(unsafe_code, reason = "the safe form of this call needs a buffer that was filled before")]
    pub(in crate::system) fn read_cached(
        fd: BorrowedFd<'_>,
        position: u64,
        len: usize,
        buf: &mut BytesMut,
    ) -> Option<usize> {
        let position = libc::c_long::try_from(position).ok()?;
        let read = append_with(buf, len, |spare| {
            let slice = libc::iovec { iov_base: spare.as_mut_ptr().cast(), iov_len: spare.len() };
            let [fd, slices, high, flags] = [fd.as_raw_fd(), 1, 0, libc::RWF_NOWAIT].map(libc::c_long::from);
            // SAFETY: the one slice describes `spare`. glibc has a function for this call only since 2.26.
            let count = unsafe {
                libc::syscall(libc::SYS_preadv2, fd, &raw const slice, slices, position, high, flags)
            };
            // SAFETY: the kernel has filled the first `count` bytes of `spare`.
            usize::try_from(count)
                .map(|count| unsafe { std::slice::from_raw_parts_mut(slice.iov_base.cast(), count) })
        });
        read.ok()
    }

    #[expect(unsafe_code, reason = "no crate that we use has a safe form of this call")]
    pub(in crate::system) fn sync_range(fd: BorrowedFd<'_>, range: Range<u64>, flags: u32) -> io::Result<()> {
        let (begin, len) = (range.start.cast_signed(), (range.end - range.start).cast_signed());
        // SAFETY: the call gets no address, and the file is open.
        match unsafe { libc::sync_file_range(fd.as_raw_fd(), begin, len, flags) } {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        }
    }

    pub(in crate::system) fn allocate(
        fd: BorrowedFd<'_>,
        range: Range<u64>,
        keeps_size: bool,
    ) -> io::Result<()> {
        let flags = if keeps_size { FallocateFlags::KEEP_SIZE } else { FallocateFlags::empty() };
        Ok(retry_on_intr(|| rustix::fs::fallocate(fd, flags, range.start, range.end - range.start))?)
    }
}

/// Other systems do not have these calls. Their callers do without them.
#[cfg(not(target_os = "linux"))]
mod platform {
    use super::*;

    pub(super) fn is_at_without_times(_: BorrowedFd<'_>, _: &Path) -> Option<rustix::io::Result<bool>> {
        None
    }

    pub(super) fn write_synced(_: BorrowedFd<'_>, _: &[IoSlice<'_>], _: u64) -> io::Result<usize> {
        Err(Errno::OPNOTSUPP.into())
    }

    pub(in crate::system) fn keep_access_time(_: BorrowedFd<'_>) {}

    pub(in crate::system) fn read_cached(
        _: BorrowedFd<'_>,
        _: u64,
        _: usize,
        _: &mut BytesMut,
    ) -> Option<usize> {
        None
    }

    pub(in crate::system) fn sync_range(_: BorrowedFd<'_>, _: Range<u64>, _: u32) -> io::Result<()> {
        Err(Errno::OPNOTSUPP.into())
    }

    pub(in crate::system) fn allocate(_: BorrowedFd<'_>, _: Range<u64>, _: bool) -> io::Result<()> {
        Err(Errno::OPNOTSUPP.into())
    }
}
