//! Writes. An interrupted one (`EINTR`) continues.
//!
//! A large append is divided into pieces, so that the disk writes the first ones while the next ones are copied to the page cache.
//! Otherwise, the disk begins only with the sync after the write. In a measurement on ext4, write and sync of 8 MiB then took 10 % longer.

use super::sys;
use crate::disk::AppendSyncError;
#[cfg(target_os = "linux")]
use crate::error::IoErrorKind;
use crate::error::{IoError, Op, Result};
#[cfg(target_os = "linux")]
use crate::file_system::FileSystem;
use bytes::Bytes;
use rustix::fd::BorrowedFd;
use rustix::io::Errno;
use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::Path;

/// `IOV_MAX` of Linux and the BSDs: more buffers than this in one call are `EINVAL`.
const BUFFERS_PER_WRITE_MAX: usize = 1024;
/// The largest size of a piece. For larger ones, Linux uses larger blocks of free memory. If a virtual machine has returned these to its
/// host, their first use takes longer than to write them to the disk.
///
/// A piece ends at a multiple of this size in the file. If it ended inside a memory page, this page would be written twice.
const PIECE_BYTES: usize = 256 * 1024;

/// Writes all buffers.
pub(crate) fn write_at(fd: BorrowedFd<'_>, path: &Path, position: u64, bufs: &[Bytes]) -> Result<()> {
    write_with(path, position, bufs, |slices, at| rustix::io::pwritev(fd, slices, at))
}

/// Writes all buffers in pieces, and lets the disk begin with each complete one.
///
/// # Errors
/// With [`Op::Sync`] if the disk could not begin. Then the content of the file is unknown, as after a failed sync.
fn write_pieces(fd: BorrowedFd<'_>, path: &Path, position: u64, bufs: &[Bytes]) -> Result<()> {
    let mut rest = bufs.iter().cloned();
    let mut next = rest.next();
    let (mut at, mut piece) = (position, Vec::new());
    while next.is_some() {
        let most = PIECE_BYTES - (at % PIECE_BYTES as u64) as usize;
        let mut len = 0;
        while len < most
            && let Some(buf) = &mut next
        {
            let part = buf.split_to(buf.len().min(most - len));
            len += part.len();
            piece.push(part);
            if buf.is_empty() {
                next = rest.next();
            }
        }
        write_at(fd, path, at, &piece)?;
        piece.clear();
        let written = at..at + len as u64;
        at = written.end;
        if len == most {
            begin_to_sync(fd, path, written)?;
        }
    }
    Ok(())
}

/// Lets the disk begin to write a range, and does not wait for it. The later sync has less left to do.
#[cfg(target_os = "linux")]
fn begin_to_sync(fd: BorrowedFd<'_>, path: &Path, range: Range<u64>) -> Result<()> {
    let Err(error) = sync_file_range(fd, range, libc::SYNC_FILE_RANGE_WRITE) else { return Ok(()) };
    let error = IoError::new(Op::Sync, path, error);
    // Then the sync writes everything. `ESPIPE`: not a file on a disk.
    let is_left_out = is_refused(&error) || Errno::from_io_error(&error.cause) == Some(Errno::SPIPE);
    if is_left_out { Ok(()) } else { Err(error) }
}

/// Writes a range from the page cache to the disk, and waits for it. A complete sync would also write metadata of the file system and
/// empty the cache of the disk: with pieces of 256 KiB, that took five times as long in a measurement on ext4.
#[cfg(target_os = "linux")]
pub(crate) fn write_out(fd: BorrowedFd<'_>, path: &Path, range: Range<u64>) -> Result<()> {
    use libc::{SYNC_FILE_RANGE_WAIT_AFTER, SYNC_FILE_RANGE_WAIT_BEFORE, SYNC_FILE_RANGE_WRITE};
    let flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    // On some others, such as overlayfs, the call does nothing.
    if FileSystem::of_file(fd).is_ok_and(|found| found.overwrites_blocks) {
        let Err(error) = sync_file_range(fd, range.clone(), flags) else { return Ok(()) };
        // The kernel reports a failed write only once, with any error number. Without flags, the call writes nothing, and fails only
        // if it is refused.
        if sync_file_range(fd, range, 0).is_ok() {
            return Err(IoError::new(Op::Sync, path, error));
        }
    }
    sys::sync_data(fd, path)
}

#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "no crate that we use has a safe form of this call")]
fn sync_file_range(fd: BorrowedFd<'_>, range: Range<u64>, flags: libc::c_uint) -> io::Result<()> {
    use rustix::fd::AsRawFd;
    let (begin, len) = (range.start.cast_signed(), (range.end - range.start).cast_signed());
    // SAFETY: the call gets no address, and the file is open.
    match unsafe { libc::sync_file_range(fd.as_raw_fd(), begin, len, flags) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}

#[cfg(not(target_os = "linux"))]
fn begin_to_sync(_fd: BorrowedFd<'_>, _path: &Path, _range: Range<u64>) -> Result<()> {
    Ok(())
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn write_out(fd: BorrowedFd<'_>, path: &Path, _range: Range<u64>) -> Result<()> {
    sys::sync_data(fd, path)
}

/// Writes all buffers over blocks that are on the disk already, and makes these bytes durable in the same system call.
pub(super) fn overwrite_and_sync(
    fd: BorrowedFd<'_>,
    path: &Path,
    position: u64,
    bufs: &[Bytes],
) -> std::result::Result<(), AppendSyncError> {
    #[cfg(target_os = "linux")]
    {
        use rustix::io::{ReadWriteFlags, pwritev2};
        let write = |slices: &[IoSlice<'_>], at| pwritev2(fd, slices, at, ReadWriteFlags::DSYNC);
        let Err(error) = write_with(path, position, bufs, write) else { return Ok(()) };
        // No space: the blocks are shared with another file, and a change needs new ones. The plain calls write all bytes again, also
        // those that were written already, and decide.
        if !is_refused(&error) && error.kind() != IoErrorKind::NoSpace {
            return Err(AppendSyncError::Sync(IoError { op: Op::Sync, ..error }));
        }
    }
    append_and_sync(fd, path, position, bufs, None)
}

/// True if an old kernel, the file system, or a sandbox refuses a system call that plain calls can replace, or if memory is short.
#[cfg(target_os = "linux")]
fn is_refused(error: &IoError) -> bool {
    let kinds = [IoErrorKind::Unsupported, IoErrorKind::PermissionDenied, IoErrorKind::NoResources];
    Errno::from_io_error(&error.cause) == Some(Errno::INVAL) || kinds.contains(&error.kind())
}

/// Writes all buffers with calls of `write`.
fn write_with(
    path: &Path,
    position: u64,
    bufs: &[Bytes],
    write: impl Fn(&[IoSlice<'_>], u64) -> rustix::io::Result<usize>,
) -> Result<()> {
    // Most writes have one buffer, and need no memory for the list.
    let (mut one, mut more);
    let mut rest = if let [only] = bufs {
        one = [IoSlice::new(only)];
        &mut one[..]
    } else {
        more = bufs.iter().map(|b| IoSlice::new(b)).collect::<Vec<_>>();
        &mut more[..]
    };
    // Skips empty buffers here and after each write, so that a write of 0 bytes is always an error.
    IoSlice::advance_slices(&mut rest, 0);
    let mut at = position;
    while !rest.is_empty() {
        let now = rest.len().min(BUFFERS_PER_WRITE_MAX);
        match write(&rest[..now], at) {
            Ok(0) => {
                let cause = io::Error::new(io::ErrorKind::WriteZero, "the write returned 0 bytes");
                return Err(IoError::new(Op::Write, path, cause));
            }
            Ok(n) => {
                at += n as u64;
                IoSlice::advance_slices(&mut rest, n);
            }
            Err(Errno::INTR) => {}
            Err(e) => return Err(IoError::new(Op::Write, path, e)),
        }
    }
    Ok(())
}

/// Writes all buffers, calls `written`, and syncs the content.
pub(crate) fn append_and_sync(
    fd: BorrowedFd<'_>,
    path: &Path,
    position: u64,
    bufs: &[Bytes],
    written: Option<Box<dyn FnOnce() + Send + '_>>,
) -> std::result::Result<(), AppendSyncError> {
    let bytes: usize = bufs.iter().map(Bytes::len).sum();
    let write = if bytes > PIECE_BYTES { write_pieces } else { write_at };
    write(fd, path, position, bufs).map_err(|error| match error.op {
        Op::Sync => AppendSyncError::Sync(error),
        _ => AppendSyncError::Write(error),
    })?;
    if let Some(written) = written {
        written();
    }
    sys::sync_data(fd, path).map_err(AppendSyncError::Sync)
}
