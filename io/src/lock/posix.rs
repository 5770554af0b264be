//! The system calls of a lock, on systems other than Linux.

use rustix::io::Result;
use rustix::process::{Flock, FlockType};
use std::fs::File;

/// `Some` if the file is locked, with the holder if it is known.
pub(super) fn conflict(file: &File) -> Result<Option<Option<u32>>> {
    // Start 0 and length 0 mean the complete file, whatever its length.
    let found = rustix::process::fcntl_getlk(file, &Flock::from(FlockType::WriteLock))?;
    Ok(found.map(|lock| lock.pid.and_then(|pid| u32::try_from(pid.as_raw_nonzero().get()).ok())))
}
