//! The system calls of a lock on Linux.
//!
//! A lock has two parts, and each conflicts with a JVM's lock on the complete file:
//! - The first byte has a lock of the process (`F_SETLK`). It tells others the process id, but it ends when the process closes
//!   any descriptor of the file.
//! - The rest has a lock of the open file description (OFD, `F_OFD_SETLK`). It has no process id, and stays after such a close.
//!
//! The parts must not overlap, because the two kinds conflict also within one process.

use super::program::ProgramLock;
use libc::{F_GETLK, F_OFD_GETLK, F_OFD_SETLK, F_SETLK, F_UNLCK, F_WRLCK, c_int, c_short, off_t};
use rustix::io::{Errno, Result};
use std::fs::File;
use std::os::fd::AsRawFd;

/// A range of the lock file, which may be beyond its end. Length 0 means that the range has no end.
#[derive(Clone, Copy)]
struct Part {
    start: off_t,
    len: off_t,
}

const ALL: Part = Part { start: 0, len: 0 };
const FIRST_BYTE: Part = Part { start: 0, len: 1 };
const REST: Part = Part { start: 1, len: 0 };

/// Locks the complete file, or fails at once. After a failure, a part may be locked until the file is closed.
pub(super) fn lock(file: &File) -> Result<()> {
    fcntl(file, F_SETLK, F_WRLCK, FIRST_BYTE)?;
    // Without OFD locks, the process locks the rest too. If the cause was a conflict, this call reports it again.
    fcntl(file, F_OFD_SETLK, F_WRLCK, REST).or_else(|_| fcntl(file, F_SETLK, F_WRLCK, REST)).map(drop)
}

/// Releases the lock and closes the file.
pub(super) fn release(file: File) {
    // A child process shares the description between fork and exec, and would keep its lock after our close.
    let _ = fcntl(&file, F_OFD_SETLK, F_UNLCK, REST);
}

/// `Some` if the file is locked, with the holder if it is known.
pub(super) fn conflict(file: &File) -> Result<Option<Option<u32>>> {
    match conflict_in(file, FIRST_BYTE)? {
        None => conflict_in(file, ALL),
        found => Ok(found),
    }
}

/// The lock that this process has on the file. `None` also without OFD locks. That of [`lock`] never counts as exclusive.
pub(super) fn lock_of_program(file: &File) -> Option<ProgramLock> {
    // For an open file description, the locks of its own process are conflicts, too.
    let found = fcntl(file, F_OFD_GETLK, F_WRLCK, ALL).ok()?;
    let kind = c_int::from(found.l_type);
    if kind == F_UNLCK || u32::try_from(found.l_pid) != Ok(std::process::id()) {
        return None;
    }

    let is_whole = found.l_start == ALL.start && found.l_len == ALL.len;
    Some(if kind == F_WRLCK && is_whole { ProgramLock::Exclusive } else { ProgramLock::Weaker })
}

fn conflict_in(file: &File, part: Part) -> Result<Option<Option<u32>>> {
    let found = fcntl(file, F_GETLK, F_WRLCK, part)?;
    // The id is -1 for an open file description, negative for another machine, and 0 for another PID namespace.
    let pid = u32::try_from(found.l_pid).ok().filter(|pid| *pid > 0);
    Ok((c_int::from(found.l_type) != F_UNLCK).then_some(pid))
}

/// Runs one of the commands for record locks.
fn fcntl(file: &File, command: c_int, kind: c_int, part: Part) -> Result<libc::flock> {
    // SAFETY: `flock` has only integers, so zeros are a valid value.
    let mut lock: libc::flock = unsafe { std::mem::zeroed() };
    (lock.l_type, lock.l_whence) = (kind as c_short, libc::SEEK_SET as c_short);
    (lock.l_start, lock.l_len) = (part.start, part.len);
    // SAFETY: the descriptor is open. Each command of this module uses one `flock`, and only during the call.
    if unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut lock) } == -1 {
        return Err(Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::IO));
    }
    Ok(lock)
}
