//! Whether what was written to standard output has arrived: on the disk, or at the reader of a pipe.

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat, fsync};
use rustix::io::ioctl_fionread;
use std::io::stdout;

/// Syncs a file. False if that fails, or if a pipe still has bytes. Only Linux tells that to the writer.
pub(super) fn has_arrived() -> bool {
    match fstat(stdout()).map(|about| FileType::from_raw_mode(about.st_mode)) {
        Ok(FileType::RegularFile) => fsync(stdout()).is_ok(),
        Ok(FileType::Fifo) => ioctl_fionread(stdout()).unwrap_or(0) == 0,
        _ => true,
    }
}

/// At the end of a run, a pipe that still has its reader counts as read: that reader may wait for the end of this process.
pub(super) fn will_arrive() -> bool {
    let out = stdout();
    let is_pipe = fstat(&out).is_ok_and(|about| FileType::from_raw_mode(about.st_mode) == FileType::Fifo);
    let mut polled = [PollFd::new(&out, PollFlags::empty())];
    has_arrived() || (is_pipe && poll(&mut polled, Some(&Timespec::default())) == Ok(0))
}
