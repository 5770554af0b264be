//! Turns a call into an entry of the ring, and its completion into an answer.
//!
//! The entry contains addresses. All of them point into heap memory that [`Held`] owns, so moving it does not move them.
//! tokio-uring keeps it until the completion, also if the future is dropped, but not if its runtime is dropped: see `drive.rs`.
//!
//! `trial.rs` tests each operation that is used here.

use super::call::{Answer, Call, Value};
use crate::disk::EntryKind;
use io_uring::types::{Fd, FsyncFlags};
use io_uring::{cqueue, opcode, squeue};
use rustix::io::Errno;
use std::fs::File;
use std::os::fd::{AsRawFd, FromRawFd};
use tokio_uring::{InFlightOneshot, OneshotOutputTransform, UnsubmittedOneshot};

/// The ring has 32-bit lengths, and the kernel transfers less than 2 GiB at a time.
const READ_BYTES_MAX: usize = 1 << 30;
/// Relative paths begin in the working directory.
const HERE: Fd = Fd(libc::AT_FDCWD);

/// A call in the ring.
pub(super) type InRing = InFlightOneshot<Held, Completion>;

/// Adds a call to the ring of this thread. The kernel gets it when the thread next sleeps.
pub(super) fn push(call: Call) -> InRing {
    let mut held = Held { call, slices: Vec::new(), found: Vec::new() };
    let entry = held.entry();
    UnsubmittedOneshot::new(held, Completion, entry).submit()
}

/// What the kernel uses until the completion.
pub(super) struct Held {
    call: Call,
    /// The buffers of a write.
    slices: Vec<libc::iovec>,
    /// The one result of a `statx`.
    found: Vec<libc::statx>,
}

impl Held {
    fn entry(&mut self) -> squeue::Entry {
        let fd = |file: &File| Fd(file.as_raw_fd());
        // The ring takes -1 for the current position of the file. It refuses the other negative ones, as plain calls do.
        let at = |position: u64| position.min(u64::MAX - 1);
        match &mut self.call {
            Call::Read { file, position, len, buf } => {
                let room = &mut buf.spare_capacity_mut()[..READ_BYTES_MAX.min(*len)];
                opcode::Read::new(fd(file), room.as_mut_ptr().cast(), room.len() as u32)
                    .offset(at(*position))
                    .build()
            }
            Call::Write { file, position, bufs, is_synced } => {
                let slice =
                    |buf: &[u8]| libc::iovec { iov_base: buf.as_ptr().cast_mut().cast(), iov_len: buf.len() };
                self.slices.extend(bufs.iter().map(|buf| slice(buf)));
                opcode::Writev::new(fd(file), self.slices.as_ptr(), self.slices.len() as u32)
                    .offset(at(*position))
                    .rw_flags(if *is_synced { libc::RWF_DSYNC } else { 0 })
                    .build()
                    // A sync always waits, so it runs on a thread of the kernel from the start, in one attempt.
                    .flags(if *is_synced { squeue::Flags::ASYNC } else { squeue::Flags::empty() })
            }
            Call::Sync { file, is_data_only } => {
                let flags = if *is_data_only { FsyncFlags::DATASYNC } else { FsyncFlags::empty() };
                opcode::Fsync::new(fd(file)).flags(flags).build()
            }
            Call::SyncRange { file, position, len, flags } => {
                opcode::SyncFileRange::new(fd(file), *len).offset(*position).flags(*flags).build()
            }
            Call::Allocate { file, range, keeps_size } => {
                let mode = if *keeps_size { libc::FALLOC_FL_KEEP_SIZE } else { 0 };
                opcode::Fallocate::new(fd(file), range.end - range.start)
                    .offset(range.start)
                    .mode(mode)
                    .build()
            }
            Call::Open { path, flags, mode } => {
                let flags = flags.bits().cast_signed() | libc::O_LARGEFILE;
                opcode::OpenAt::new(HERE, path.as_ptr()).flags(flags).mode(*mode).build()
            }
            Call::Stat { path } => {
                // SAFETY: the struct has only integers.
                self.found.push(unsafe { std::mem::zeroed() });
                let mask = libc::STATX_TYPE | libc::STATX_SIZE;
                opcode::Statx::new(HERE, path.as_ptr(), self.found.as_mut_ptr().cast()).mask(mask).build()
            }
            Call::CreateDir { path } => opcode::MkDirAt::new(HERE, path.as_ptr()).mode(0o777).build(),
            Call::Rename { from, to } => {
                opcode::RenameAt::new(HERE, from.as_ptr(), HERE, to.as_ptr()).build()
            }
            Call::Remove { path, is_dir } => {
                let flags = if *is_dir { libc::AT_REMOVEDIR } else { 0 };
                opcode::UnlinkAt::new(HERE, path.as_ptr()).flags(flags).build()
            }
            Call::Nothing => opcode::Nop::new().build(),
        }
    }
}

/// Converts a completion into an answer.
pub(super) struct Completion;

impl OneshotOutputTransform for Completion {
    type Output = Answer;
    type StoredData = Held;

    fn transform_oneshot_output(self, held: Held, completion: cqueue::Entry) -> Answer {
        let result = completion.result();
        let Ok(count) = usize::try_from(result) else {
            let errno = Errno::from_raw_os_error(-result);
            return (!was_not_made(&held.call, errno)).then(|| Err(errno.into()));
        };
        Some(Ok(match held.call {
            Call::Read { len, mut buf, .. } => {
                assert!(count <= len.min(READ_BYTES_MAX), "a read of {len} bytes reported {count}");
                // SAFETY: the kernel has written `count` bytes to the spare capacity that `entry` gave it.
                unsafe { buf.set_len(buf.len() + count) };
                Value::Read(buf)
            }
            // SAFETY: the kernel has opened this descriptor for this call, and nobody else knows it.
            Call::Open { .. } => Value::Opened(unsafe { File::from_raw_fd(result) }),
            Call::Stat { .. } => match u32::from(held.found[0].stx_mode) & libc::S_IFMT {
                libc::S_IFREG => Value::Found { kind: EntryKind::File, len: held.found[0].stx_size },
                libc::S_IFDIR => Value::Found { kind: EntryKind::Dir, len: 0 },
                _ => Value::Found { kind: EntryKind::Other, len: 0 },
            },
            _ => Value::Count(count),
        }))
    }
}

/// True if the error comes from the ring and not from the disk, so that a plain call may do the work.
fn was_not_made(call: &Call, errno: Errno) -> bool {
    match (call, errno) {
        // The kernel could not start a thread for it.
        (_, Errno::CANCELED) => true,
        // A failed sync can have any other number, and is never repeated.
        (Call::Sync { .. } | Call::SyncRange { .. } | Call::Write { is_synced: true, .. }, _) => false,
        (_, Errno::AGAIN | Errno::INTR) => true,
        // Linux before 5.15 does not know this entry.
        (Call::CreateDir { .. }, Errno::INVAL) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;

    #[test]
    fn a_sync_is_made_again_only_if_it_never_began() {
        let file = Arc::new(tempfile::tempfile().unwrap());
        let write =
            |is_synced| Call::Write { file: Arc::clone(&file), position: 0, bufs: Vec::new(), is_synced };
        let range = Call::SyncRange { file: Arc::clone(&file), position: 0, len: 1, flags: 0 };
        for sync in [write(true), range, Call::Sync { file: Arc::clone(&file), is_data_only: true }] {
            assert!(was_not_made(&sync, Errno::CANCELED));
            for errno in [Errno::AGAIN, Errno::INTR, Errno::IO, Errno::NOSPC, Errno::INVAL] {
                assert!(!was_not_made(&sync, errno), "{errno}");
            }
        }
        assert!(was_not_made(&write(false), Errno::AGAIN));
        assert!(!was_not_made(&write(false), Errno::NOSPC));
    }
}
