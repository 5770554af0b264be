//! A directory has at most one open log, also if the caller names it by another path.

use crate::support::{append, lead, wait};
use kraftlog::bare_log::{MetadataDir, OpenError};
use kraftlog::{ErrorKind, LogConfig};
use kraftlog_io::BackendChoice;
use std::fs;

on_every_backend! {
    fn two_controllers_ran_in_one_directory(place: &Place) {
        let dir = place.lock();
        let (log, _) = kraftlog::MetadataLog::open_blocking(dir.clone(), LogConfig::default()).unwrap();
        lead(&log, 1, 1);
        let error = place.try_lock().err().unwrap();
        assert_eq!(error.kind(), ErrorKind::Locked);
        assert!(matches!(error, OpenError::Lock(_)), "{error}");
        let error = kraftlog::MetadataLog::open_blocking(dir, LogConfig::default()).err().unwrap();
        assert!(matches!(error, OpenError::AlreadyOpen { .. }), "{error}");
        append(&log, 1, 1).durable_blocking().unwrap();
    }

    #[not_on_sim = "needs symbolic links"]
    fn two_controllers_ran_in_one_directory_under_two_names(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        let link = place.path().with_extension("link");
        std::os::unix::fs::symlink(place.path(), &link).unwrap();
        for name in [place.path(), &link, &place.path().join("../").join(place.path().file_name().unwrap())] {
            let error = wait(MetadataDir::open(name, BackendChoice::Portable)).err().unwrap();
            assert_eq!(error.kind(), ErrorKind::Locked);
            assert!(matches!(error, OpenError::Lock(_)), "{error}");
        }
        fs::remove_file(&link).unwrap();
        append(&log, 1, 1).durable_blocking().unwrap();
    }
}

/// The log of a controller seemed to be empty: its own directory was given, and a second log was created in it.
#[test]
fn the_directory_of_the_log_is_not_opened_as_that_of_the_node() {
    let path = tempfile::tempdir().unwrap().path().join("__cluster_metadata-0");
    fs::create_dir_all(&path).unwrap();
    let error = wait(MetadataDir::open(&path, BackendChoice::Portable)).err().unwrap();
    assert!(matches!(error, OpenError::OfTheLog { .. }), "{error}");
    assert_eq!(fs::read_dir(&path).unwrap().count(), 0);
    fs::remove_dir_all(path.parent().unwrap()).unwrap();
}
