//! The system calls of a lock, on systems other than Linux.
//!
//! On macOS and FreeBSD, a debug build can panic if a third program holds `.lock` with `flock`.

use super::program::ProgramLock;
use rustix::fs::FlockOperation;
use rustix::io::Result;
use rustix::process::{Flock, FlockType};
use std::fs::File;

/// Locks the complete file, or fails at once.
pub(super) fn lock(file: &File) -> Result<()> {
    rustix::fs::fcntl_lock(file, FlockOperation::NonBlockingLockExclusive)
}

/// Releases the lock and closes the file.
pub(super) fn release(file: File) {
    drop(file);
}

/// `Some` if the file is locked, with the holder if it is known.
pub(super) fn conflict(file: &File) -> Result<Option<Option<u32>>> {
    // Start 0 and length 0 mean the complete file, whatever its length.
    let found = rustix::process::fcntl_getlk(file, &Flock::from(FlockType::WriteLock))?;
    Ok(found.map(|lock| lock.pid.and_then(|pid| u32::try_from(pid.as_raw_nonzero().get()).ok())))
}

/// These systems do not tell a process about its own locks.
pub(super) fn lock_of_program(_: &File) -> Option<ProgramLock> {
    None
}
