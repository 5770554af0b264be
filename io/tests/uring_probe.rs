//! The test of the kernel. This is a separate binary, because a process with a shared ring does not repeat the test.

#![cfg(target_os = "linux")]

use kraftlog_io::{BackendChoice, ThreadRt};
use std::io::{ErrorKind, Read};
use std::os::unix::net::UnixStream;
use std::time::Duration;

/// "Some milliseconds after I opened the log, a read of my socket failed with `EINTR`, although I use no signals."
#[test]
fn the_choice_of_a_back_end_does_not_interrupt_the_calling_thread() {
    let dir = tempfile::tempdir().unwrap();
    let (mut socket, _silent) = UnixStream::pair().unwrap();
    // The kernel does not restart a read with a time limit.
    socket.set_read_timeout(Some(Duration::from_millis(500))).unwrap();
    if let Err(error) = ThreadRt::open(dir.path(), BackendChoice::Uring) {
        return kraftlog_not_run::not_run!("{error}");
    }
    assert_eq!(socket.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
}
