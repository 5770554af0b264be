//! A program has its own `fcntl` lock on a directory, and has not declared it with `DirLock::assume_held`.

#![cfg(target_os = "linux")]

use crate::support::{broker_config, wait};
use kraftlog::ErrorKind;
use kraftlog::bare_log::MetadataDir;
use kraftlog::node::Node;
use kraftlog_io::lock::LOCK_FILE;
use kraftlog_io::{BackendChoice, DirLock, LockError, ThreadRt};
use rustix::fs::{FlockOperation, fcntl_lock};
use std::fs::File;
use std::os::fd::AsRawFd;
use std::path::Path;

const KINDS: [FlockOperation; 2] =
    [FlockOperation::NonBlockingLockExclusive, FlockOperation::NonBlockingLockShared];

fn lock_of_program(dir: &Path, kind: FlockOperation) -> File {
    let mut options = File::options();
    let file = options.read(true).write(true).create(true).truncate(false).open(dir.join(LOCK_FILE)).unwrap();

    fcntl_lock(&file, kind).unwrap();
    file
}

/// The locks that were taken with this descriptor, as the kernel lists them.
fn locks_of(file: &File) -> Vec<String> {
    let info = std::fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).unwrap();
    info.lines().filter(|line| line.starts_with("lock:")).map(str::to_owned).collect()
}

/// Expects that `take` is refused while the program has a lock on `dir`, leaves that lock as it is, and works without it.
fn is_refused_until_released(dir: &Path, take: impl Fn() -> Result<(), ErrorKind>) {
    for kind in KINDS {
        let own = lock_of_program(dir, kind);
        let before = locks_of(&own);
        assert_eq!(before.len(), 1);

        for _ in 0..2 {
            assert_eq!(take(), Err(ErrorKind::Locked), "{kind:?}");
            assert_eq!(locks_of(&own), before, "{kind:?}");
        }

        drop(own);
        assert_eq!(take(), Ok(()), "{kind:?}");
    }
}

/// The open succeeded. The program then released its lock, and a second process could write to the open log.
#[test]
fn an_open_is_refused_and_the_lock_of_the_program_stays() {
    let home = tempfile::tempdir().unwrap();
    let open = || wait(MetadataDir::open(home.path(), BackendChoice::Portable));

    is_refused_until_released(home.path(), || open().map(drop).map_err(|error| error.kind()));
}

#[test]
fn a_start_is_refused_for_the_metadata_directory_and_for_a_data_directory() {
    for locked in ["metadata", "data"] {
        let home = tempfile::tempdir().unwrap();
        let path = |name| home.path().join(name).display().to_string();
        let config = broker_config(&path("data"), &path("metadata"));
        let start = || Node::start_blocking(config.clone()).map(drop).map_err(|error| error.kind());

        let dir = home.path().join(locked);
        std::fs::create_dir(&dir).unwrap();
        is_refused_until_released(&dir, start);
    }
}

/// Format, repair, and restore lock their directories in this way.
#[test]
fn the_runtime_refuses_the_directory_and_the_advice_opens_it() {
    let home = tempfile::tempdir().unwrap();
    let (rt, _) = ThreadRt::open(home.path(), BackendChoice::Portable).unwrap();
    let own = lock_of_program(home.path(), FlockOperation::NonBlockingLockExclusive);

    let error = rt.lock_dir(home.path()).err().expect("a refusal");
    assert!(matches!(error, LockError::Locked { this_process: true, .. }), "{error:?}");
    assert!(error.to_string().contains("DirLock::assume_held"), "{error}");

    let declared = DirLock::assume_held(home.path()).unwrap();
    drop(MetadataDir::with_lock(declared, BackendChoice::Portable).unwrap());
    assert_eq!(locks_of(&own).len(), 1);
}

#[test]
fn a_read_lock_of_the_program_does_not_stand_for_ours() {
    let home = tempfile::tempdir().unwrap();
    let own = lock_of_program(home.path(), FlockOperation::NonBlockingLockShared);
    let before = locks_of(&own);

    assert!(matches!(DirLock::acquire(home.path()), Err(LockError::Locked { this_process: true, .. })));
    assert!(DirLock::probe(home.path()).unwrap().is_some_and(|holder| holder.this_process));
    assert_eq!(locks_of(&own), before);
}
