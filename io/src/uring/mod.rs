//! Rings of io_uring, with tokio-uring. `system/route.rs` decides which calls go through them.
//!
//! A process has one shared ring, with a thread of its own, which starts at the first use and stays. A busy lane gets its own
//! ring on its own thread, which saves two wake-ups for each call. No files or buffers are registered with a ring, so it needs no
//! locked memory except its own.
//!
//! A `call` waits in `queue`, and `drive` moves it into the ring. `entry` owns its buffers until the completion. For a lane that is a
//! task of the caller's runtime, `callers_ring` replaces `drive`.
//!
//! When a call or one of our own rings fails:
//!
//! - A short write continues, and a full disk fails as in a plain write.
//! - The ring owns the file and the buffers of a call until the call ends. If the future of a write or another change is
//!   dropped, the drop waits for the call. It cannot wait on the ring's own thread, so the engine drops no such future there.
//! - If the submission fails, as with `EAGAIN`, `EINTR`, or `EBUSY`, it is repeated every 10 ms.
//! - If a call ends with `ECANCELED`, it has not begun, so kraftlog makes a plain system call instead. It does the same after
//!   `EAGAIN` or `EINTR`, but not for a sync: each other error of `fsync` or `fdatasync` is final.
//! - A panic in a waker is only reported. The ring stops after any other panic on its thread, or after five seconds in which
//!   the kernel takes no entry. The changes that were in the ring then count as failed syncs. Its reads and its later calls
//!   become plain calls. The kernel may still complete such a change later, so its directory stays locked until the process ends.

#![expect(unsafe_code, reason = "the kernel uses buffers without the knowledge of the compiler")]

pub(crate) mod call;
mod callers_ring;
mod drive;
mod entry;
mod queue;
mod ring_fd;
mod signal;
mod trial;

pub(crate) use callers_ring::{CallersRing, of_task, ring_of_runtime};
pub(crate) use drive::Driver;
pub(crate) use queue::Ring;
pub(crate) use ring_fd::{RingFd, open_rings};
pub(crate) use trial::test_kernel;

use crate::refusal::UringRefusal;
use parking_lot::Mutex;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::sync_channel;

/// Whether this build contains the back end.
pub(crate) const IS_BUILT: bool = true;

/// The shared ring, and whether rings may change files on this kernel.
///
/// Since Linux 5.12, the threads that work for a ring belong to its process. Before that, a write could reach a file after
/// a killed process had lost the lock of the directory.
pub(crate) fn shared() -> Result<(Arc<Ring>, bool), UringRefusal> {
    /// With the id of the process, because the child of a `fork` does not have the thread.
    static SHARED: Mutex<Option<(u32, Arc<Ring>, bool)>> = Mutex::new(None);

    let mut shared = SHARED.lock();
    if let Some((process, ring, may_change)) = &*shared
        && *process == std::process::id()
        && !ring.is_closed()
    {
        return Ok((Arc::clone(ring), *may_change));
    }
    let may_change = test_kernel()?;
    let ring = start_shared().map_err(UringRefusal::from_start)?;
    *shared = Some((std::process::id(), Arc::clone(&ring), may_change));
    Ok((ring, may_change))
}

/// A ring for the calling thread; `None` if memory or file handles are short.
pub(crate) fn own() -> Option<Driver> {
    /// Each failure of tokio-uring leaks file handles.
    const FAILURES_MAX: u32 = 8;
    static FAILURES: AtomicU32 = AtomicU32::new(0);

    let failures = FAILURES.load(Ordering::Relaxed);
    if failures >= FAILURES_MAX || check_free_handles().is_err() {
        return None;
    }
    // The test leaks nothing, so it can be repeated for as long as the shortage lasts.
    if failures > 0 && test_kernel().is_err() {
        return None;
    }

    let made = Driver::new().inspect_err(|error| {
        FAILURES.fetch_add(1, Ordering::Relaxed);
        tracing::warn!(%error, "could not create another ring of io_uring; this lane uses the shared one, which is slower");
    });
    made.ok()
}

fn start_shared() -> io::Result<Arc<Ring>> {
    check_free_handles()?;
    let (tell, told) = sync_channel(1);
    std::thread::Builder::new().name("kraftlog-ring".into()).spawn(move || match Driver::new() {
        Ok(driver) => {
            let _ = tell.send(Ok(driver.ring()));
            driver.run_until_stopped(Box::pin(std::future::pending()));
        }
        Err(error) => drop(tell.send(Err(error))),
    })?;
    told.recv().map_err(io::Error::other)?
}

/// Fails unless 20 file handles are free. A ring and tokio need about five, and must not take the last ones.
fn check_free_handles() -> io::Result<()> {
    let (handle, _other) = io::pipe()?;
    (2..20).map(|_| handle.try_clone()).collect::<io::Result<Vec<_>>>().map(drop)
}
