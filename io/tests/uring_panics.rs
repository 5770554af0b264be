//! The waker of a caller runs on the thread of the shared ring. Its panic must not affect other calls.

#![cfg(target_os = "linux")]

use bytes::Bytes;
use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, OpenHow, ThreadRt};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

const WRITE_BYTES: usize = 64 << 20;

/// Overwrites itself when it is dropped, as the next user of its memory would.
struct Reused(Vec<u8>);

impl AsRef<[u8]> for Reused {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for Reused {
    fn drop(&mut self) {
        // From the end, which the kernel reads last.
        self.0.rchunks_mut(1 << 20).for_each(|part| part.fill(0xee));
        std::hint::black_box(&self.0);
    }
}

#[derive(Default)]
struct Panics {
    was_woken: AtomicBool,
}

impl Wake for Panics {
    fn wake(self: Arc<Self>) {
        self.was_woken.store(true, Ordering::SeqCst);
        panic!("the executor of this waker is gone");
    }
}

/// "My write failed, but the file continued to grow, with the bytes of a buffer that was already dropped."
#[test]
fn a_waker_that_panics_does_not_affect_a_write_in_flight() {
    let dir = tempfile::tempdir().unwrap();
    let (rt, report) = ThreadRt::from_env_or_portable(dir.path(), BackendChoice::Uring).unwrap();
    if report.backend != "uring" || report.reason.is_some() {
        return kraftlog_not_run::not_run!("the back end is {report}");
    }
    let (disk, path) = (rt.disk(), dir.path().join("file"));
    let file = block_on(disk.open(&path, OpenHow::CreateNew { mode: 0o600 })).unwrap();
    let mut write = file.write_at(0, vec![Bytes::from_owner(Reused(vec![1; WRITE_BYTES]))]);
    let begun = write.as_mut().poll(&mut Context::from_waker(Waker::noop()));

    // A call that ends during its first poll wakes nobody.
    let panics = Arc::new(Panics::default());
    while !panics.was_woken.load(Ordering::SeqCst) {
        let mut stat = disk.stat(dir.path());
        let is_pending =
            stat.as_mut().poll(&mut Context::from_waker(&Waker::from(Arc::clone(&panics)))).is_pending();
        while is_pending && !panics.was_woken.load(Ordering::SeqCst) {
            std::thread::yield_now();
        }
    }

    let written = if let Poll::Ready(written) = begun { written } else { block_on(write) };
    written.unwrap();
    assert!(std::fs::read(&path).unwrap() == vec![1; WRITE_BYTES], "the file has other bytes");
}
