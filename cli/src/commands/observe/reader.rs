//! Whether what was written to standard output has arrived: on the disk, or at the reader of a pipe.

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat, fsync};
use rustix::io::{ioctl_fionread, retry_on_intr};
use std::io::{self, stdout};

const LOOK_AGAIN_AFTER: Timespec = Timespec { tv_sec: 0, tv_nsec: 10_000_000 };

/// Syncs a file. False if that fails, or if a pipe still has bytes.
pub(super) fn has_arrived() -> bool {
    if is_of_type(FileType::RegularFile) { fsync(stdout()).is_ok() } else { !is_unread() }
}

/// As [`has_arrived`], but waits while a pipe has bytes and a reader. The caller limits the time.
///
/// # Errors
/// The reader has closed the pipe before it took all bytes.
pub(super) fn wait_for_arrival() -> io::Result<bool> {
    let out = stdout();
    while is_unread() {
        // No event says that a pipe is empty. Without flags, only the close of its reader ends this call early.
        let mut polled = [PollFd::new(&out, PollFlags::empty())];
        let is_closed = retry_on_intr(|| poll(&mut polled, Some(&LOOK_AGAIN_AFTER)))? > 0;

        if is_closed && is_unread() {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
    }
    Ok(has_arrived())
}

/// Only Linux tells this to the writer of a pipe.
fn is_unread() -> bool {
    is_of_type(FileType::Fifo) && ioctl_fionread(stdout()).is_ok_and(|bytes| bytes > 0)
}

fn is_of_type(wanted: FileType) -> bool {
    fstat(stdout()).is_ok_and(|about| FileType::from_raw_mode(about.st_mode) == wanted)
}
