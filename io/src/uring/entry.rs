//! Turns a call into an entry of the ring, and its completion into an answer.
//!
//! The entry contains addresses. All of them point into heap memory that [`Held`] owns, so moving it does not move them.
//! It is freed only after the end of the call. tokio-uring does not get it, because the drop of its runtime would free it earlier.
//!
//! `trial.rs` tests each operation that is used here.

use super::call::{Answer, Call, Value};
use crate::disk::EntryKind;
use futures_util::FutureExt;
use io_uring::types::{Fd, FsyncFlags};
use io_uring::{cqueue, opcode, squeue};
use rustix::io::Errno;
use std::cell::RefCell;
use std::fs::File;
use std::mem::ManuallyDrop;
use std::os::fd::{AsRawFd, FromRawFd};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker, ready};
use tokio_uring::{InFlightOneshot, OneshotOutputTransform, UnsubmittedOneshot};

/// The ring has 32-bit lengths, and the kernel transfers less than 2 GiB at a time.
const READ_BYTES_MAX: usize = 1 << 30;
/// Relative paths begin in the working directory.
const HERE: Fd = Fd(libc::AT_FDCWD);

/// An entry in the ring, without its memory. It returns the result of its completion.
pub(super) type Bare = InFlightOneshot<(), Completion>;

/// Adds an entry to the ring of this thread. It may have only addresses that are valid until its completion.
pub(super) fn push_bare(entry: squeue::Entry) -> Bare {
    UnsubmittedOneshot::new((), Completion, entry).submit()
}

pub(super) struct Completion;

impl OneshotOutputTransform for Completion {
    type Output = i32;
    type StoredData = ();

    fn transform_oneshot_output(self, (): (), completion: cqueue::Entry) -> i32 {
        completion.result()
    }
}

/// A call in the ring. If it is dropped before its end, its memory is leaked.
pub(super) struct InRing {
    entry: Bare,
    held: ManuallyDrop<Option<Held>>,
}

/// Adds a call to the ring of this thread. The kernel gets it with the next submission, and its completion wakes `context`.
pub(super) fn begin(call: Call, context: &mut Context<'_>) -> InRing {
    begin_with(call, squeue::Flags::empty(), context)
}

/// As [`begin`], but the kernel makes no first attempt during the submission. That attempt can copy megabytes, or wait for a FUSE server.
pub(super) fn begin_on_worker(call: Call, context: &mut Context<'_>) -> InRing {
    begin_with(call, squeue::Flags::ASYNC, context)
}

fn begin_with(call: Call, flags: squeue::Flags, context: &mut Context<'_>) -> InRing {
    let mut held = Held { call, slices: Vec::new(), found: Vec::new() };
    let mut call =
        InRing { entry: push_bare(held.entry().flags(flags)), held: ManuallyDrop::new(Some(held)) };
    assert!(call.poll_unpin(context).is_pending(), "an entry ended before it was submitted");
    call
}

impl Future for InRing {
    type Output = Answer;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Answer> {
        let result = ready!(self.entry.poll_unpin(context));
        Poll::Ready(self.held.take().expect("an entry ends once").answer(result))
    }
}

impl InRing {
    /// The answer, if it has arrived. Otherwise it is lost, but another thread can wait for the end of the call.
    pub(super) fn abandon(mut self, is_ring_closed: bool) -> AtDrop {
        thread_local! {
            /// The drop of an entry would remove its waker. So each one stays here until the thread ends.
            static KEPT: RefCell<Vec<Bare>> = const { RefCell::new(Vec::new()) };
        }

        let ended = Arc::new(Ended(AtomicBool::new(false)));
        let waker = Waker::from(Arc::clone(&ended));
        if !is_ring_closed && let Poll::Ready(answer) = self.poll_unpin(&mut Context::from_waker(&waker)) {
            return AtDrop::Ended(answer);
        }

        // This fails only while the thread ends, with its runtime.
        let _ = KEPT.try_with(|kept| kept.borrow_mut().push(self.entry));
        AtDrop::InFlight(Abandoned { held: Box::new(self.held), ended })
    }
}

/// The state of a call when its task is dropped.
pub(super) enum AtDrop {
    Ended(Answer),
    InFlight(Abandoned),
}

/// The memory of a call whose task was dropped. It is leaked unless it is [freed](Abandoned::free).
pub(super) struct Abandoned {
    held: Box<ManuallyDrop<Option<Held>>>,
    ended: Arc<Ended>,
}

// SAFETY: only the kernel follows the addresses in `Held`, and everything else in it is `Send`.
unsafe impl Send for Abandoned {}

impl Abandoned {
    /// Tells whether the runtime has delivered the completion. A runtime that is dropped delivers none.
    pub(super) fn delivery(&self) -> impl Fn() -> bool + use<> {
        let ended = Arc::clone(&self.ended);
        move || ended.0.load(Ordering::Acquire)
    }

    /// # Safety
    /// The kernel has ended the call.
    pub(super) unsafe fn free(mut self) {
        self.held.take();
    }
}

struct Ended(AtomicBool);

impl Wake for Ended {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Release);
    }
}

/// What the kernel uses until the completion.
struct Held {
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

    fn answer(self, result: i32) -> Answer {
        let Ok(count) = usize::try_from(result) else {
            let errno = Errno::from_raw_os_error(-result);
            return (!was_not_made(&self.call, errno)).then(|| Err(errno.into()));
        };
        Some(Ok(match self.call {
            Call::Read { len, mut buf, .. } => {
                assert!(count <= len.min(READ_BYTES_MAX), "a read of {len} bytes reported {count}");
                // SAFETY: the kernel has written `count` bytes to the spare capacity that `entry` gave it.
                unsafe { buf.set_len(buf.len() + count) };
                Value::Read(buf)
            }
            // SAFETY: the kernel has opened this descriptor for this call, and nobody else knows it.
            Call::Open { .. } => Value::Opened(unsafe { File::from_raw_fd(result) }),
            Call::Stat { .. } => match u32::from(self.found[0].stx_mode) & libc::S_IFMT {
                libc::S_IFREG => Value::Found { kind: EntryKind::File, len: self.found[0].stx_size },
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
