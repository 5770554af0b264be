//! Reads from the page cache with `RWF_NOWAIT`, and the limit for the files that stay open for them.
//!
//! They are plain calls with each back end. A ring would make the same attempt inside of its own system call.

use super::plain;
use crate::buf::reserve;
use bytes::BytesMut;
use rustix::fd::{AsRawFd, BorrowedFd};
use rustix::process::{Resource, getrlimit};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Of this many handles that the process may have, one can stay open. That is 64 of the usual 1,024.
const HANDLES_FOR_EACH_KEPT: u64 = 16;
const KEPT_MAX: u64 = 1024;
/// No segment reaches this position, so a read there needs no byte of the file.
const PROBE_POSITION: u64 = i32::MAX as u64;

/// The files of this process that may stay open.
static KEPT: AtomicU64 = AtomicU64::new(0);

/// What is known about the cached reads of one file.
#[derive(Default)]
pub(super) struct CachedReads {
    are_supported: OnceLock<bool>,
    /// If true, the file counts in [`KEPT`].
    is_kept: OnceLock<bool>,
}

impl CachedReads {
    pub(super) fn read(&self, fd: BorrowedFd<'_>, position: u64, len: usize, buf: &mut BytesMut) -> usize {
        if !self.are_supported(fd) {
            return 0;
        }

        reserve(buf, len, position);
        plain::read_cached(fd, position, len, buf).unwrap_or(0)
    }

    pub(super) fn may_stay_open(&self, fd: BorrowedFd<'_>) -> bool {
        *self.is_kept.get_or_init(|| self.are_supported(fd) && count_if_below_limit(fd))
    }

    /// FUSE, for example, refuses the flag, and does not ask its server for that.
    fn are_supported(&self, fd: BorrowedFd<'_>) -> bool {
        *self.are_supported.get_or_init(|| {
            // To store the time of an access, a read could wait for the journal of the file system.
            plain::keep_access_time(fd);
            plain::read_cached(fd, PROBE_POSITION, 1, &mut BytesMut::with_capacity(1)).is_some()
        })
    }
}

impl Drop for CachedReads {
    fn drop(&mut self) {
        if self.is_kept.get() == Some(&true) {
            KEPT.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

fn count_if_below_limit(fd: BorrowedFd<'_>) -> bool {
    let handles_max = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let kept_max = KEPT_MAX.min(handles_max / HANDLES_FOR_EACH_KEPT);

    // A new handle gets the lowest free number. So a high one shows that the process has few left.
    if u64::from(fd.as_raw_fd().cast_unsigned()) > handles_max / 2 {
        return false;
    }
    KEPT.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |kept| (kept < kept_max).then_some(kept + 1))
        .is_ok()
}
