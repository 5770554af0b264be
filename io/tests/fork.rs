//! The child of a `fork` has none of the threads of its parent. This is a separate binary, so that no other test holds a lock.

#![cfg(target_os = "linux")]
#![expect(unsafe_code, reason = "no crate in use has a safe `fork`")]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, Rt, ThreadRt};
use std::path::Path;
use std::time::Duration;

/// The child ends with a signal if it still runs after this time.
const HANG_SECONDS: u32 = 60;

fn sleep_and_use_the_disk(dir: &Path) {
    let (rt, _) = ThreadRt::from_env_or_portable(dir, BackendChoice::Uring).unwrap();
    assert!(block_on(rt.disk().stat(dir)).unwrap().is_some());
    block_on(rt.sleep(Duration::from_millis(50)));
}

/// "My program checks its directory, becomes a daemon, and opens the log. From then on, no sleep ends."
#[test]
fn a_new_runtime_works_in_the_child_of_a_fork() {
    let dir = tempfile::tempdir().unwrap();
    sleep_and_use_the_disk(dir.path());
    // SAFETY: the other threads are idle, and the C library keeps its allocator usable in the child.
    let child = unsafe { libc::fork() };
    assert!(child >= 0, "{}", std::io::Error::last_os_error());
    if child == 0 {
        // SAFETY: the call has no pointers.
        unsafe { libc::alarm(HANG_SECONDS) };
        let failed = std::panic::catch_unwind(|| sleep_and_use_the_disk(dir.path())).is_err();
        // SAFETY: the call has no pointers. The child must not return to the test harness.
        unsafe { libc::_exit(failed.into()) };
    }
    let mut status = 0;
    // SAFETY: `status` lives until the call returns.
    assert_eq!(unsafe { libc::waitpid(child, &raw mut status, 0) }, child);
    assert_eq!(status, 0, "the child has failed, or did not end");
}
