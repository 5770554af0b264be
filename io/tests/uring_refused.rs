//! If no ring is available, the result is an error, never a panic. This is a separate binary, because the
//! limit applies to the process.

#![cfg(target_os = "linux")]

use kraftlog_io::{BackendChoice, BackendError, ThreadRt};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

#[test]
fn a_process_without_free_descriptors_gets_an_error_and_leaks_none() {
    let dir = tempfile::tempdir().unwrap();
    let open = || std::fs::read_dir("/proc/self/fd").unwrap().count() as u64;
    let (before, limits) = (open(), getrlimit(Resource::Nofile));
    // From no free descriptor to one less than necessary, so that each step of creating a ring fails once.
    for spare in 0..24 {
        setrlimit(Resource::Nofile, Rlimit { current: Some(before + spare), ..limits }).unwrap();
        let opened = ThreadRt::open(dir.path(), BackendChoice::Uring);
        setrlimit(Resource::Nofile, limits).unwrap();
        match opened {
            Ok(_) => return assert!(spare > 0, "nothing was refused"),
            Err(BackendError::Unsupported { .. } | BackendError::Io(_)) => {
                assert_eq!(open(), before, "handles leaked")
            }
            Err(error) => panic!("{spare} handles to spare: {error:?}"),
        }
    }
    let refused =
        ThreadRt::open(dir.path(), BackendChoice::Uring).err().expect("a ring needs fewer than 24 handles");
    kraftlog_not_run::not_run!("{refused:?}");
}
