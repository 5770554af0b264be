//! A log in a directory that the embedding program has locked.

use crate::support::{lead, wait};
use kraftlog::bare_log::MetadataDir;
use kraftlog::{ErrorKind, LogConfig, MetadataLog, Offset};
use kraftlog_io::lock::LOCK_FILE;
use kraftlog_io::{BackendChoice, DirLock};

#[test]
fn a_log_opens_once_at_a_time_under_the_lock_of_the_program() {
    let home = tempfile::tempdir().unwrap();
    let lock_file = home.path().join(LOCK_FILE);
    let _of_program = std::fs::File::create_new(&lock_file).unwrap();

    for epoch in 1..=2 {
        let lock = DirLock::assume_held(home.path()).unwrap();
        let dir = MetadataDir::with_lock(lock, BackendChoice::Auto).unwrap();
        let (log, _) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
        lead(&log, epoch, 1);
        assert_eq!(log.end_offset(), Offset(epoch.into()));

        let second = wait(MetadataDir::open(home.path(), BackendChoice::Auto));
        assert_eq!(second.err().map(|error| error.kind()), Some(ErrorKind::Locked));

        log.close_blocking().unwrap();
        assert!(lock_file.exists());
    }
}
