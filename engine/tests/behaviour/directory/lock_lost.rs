//! A lock file that another process deletes.

use crate::support::wait;
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::io::BackendChoice;
use kraftlog::{ErrorKind, LogConfig, MetadataLog};

/// "Two nodes wrote to the same directory." When Kafka stops, it releases its lock first and deletes the lock
/// file after that. A process that takes the lock between these steps has a lock on a deleted file, which
/// excludes nobody.
#[test]
fn a_log_is_not_opened_if_its_lock_file_was_deleted() {
    let place = tempfile::tempdir().unwrap();
    let dir = wait(MetadataDir::open(place.path(), BackendChoice::Portable)).unwrap();
    std::fs::remove_file(place.path().join(".lock")).unwrap();
    let error = MetadataLog::open_blocking(dir, LogConfig::default()).err().unwrap();
    assert!(matches!(error, OpenError::LockLost { .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::Locked);
    assert_eq!(std::fs::read_dir(place.path()).unwrap().count(), 0, "something was written");
    let dir = wait(MetadataDir::open(place.path(), BackendChoice::Portable)).unwrap();
    MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
}
