//! A shortage of the machine passes, and is no full store.

use kraftlog_backup::BackupError;
use kraftlog_core::ErrorKind;
use kraftlog_core::io::{IoError, Op};
use std::io;

#[test]
fn a_lack_of_file_handles_or_memory_can_be_tried_again_and_is_no_full_store() {
    const EMFILE: i32 = 24;

    for cause in [io::Error::from_raw_os_error(EMFILE), io::ErrorKind::OutOfMemory.into()] {
        let error = BackupError::Io(IoError::new(Op::Open, "store", cause));
        assert_eq!(error.kind(), ErrorKind::Retry, "{error:?}");
        assert!(!error.is_full(), "{error:?}");
    }
}
