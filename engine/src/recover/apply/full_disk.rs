//! A full disk: which steps of open can wait for space, and how much space the others need.
//!
//! The log must be readable without any free space, and cleaning must be possible, because it frees space. So
//! derived files and the state file are written later, and a torn write is removed even if its copy does not
//! fit (`steps.rs`). Only a new log, and a log that a snapshot replaces, need space before there is anything
//! to read.

use crate::values::outcome::open_error::OpenError;
use crate::values::outcome::open_report::{NoSpace, OpenReport};
use kraftlog_io::{IoError, IoErrorKind};
use std::path::Path;

/// The smallest unit in which file systems allocate space.
pub const BLOCK_BYTES: u64 = 4096;

/// Turns "no space left" into an error that says how much space open needs.
pub(crate) fn needs_space(bytes: u64) -> impl Fn(IoError) -> OpenError {
    move |cause| match cause.kind() {
        IoErrorKind::NoSpace => OpenError::NoSpace { bytes: bytes.next_multiple_of(BLOCK_BYTES), cause },
        _ => OpenError::Io(cause),
    }
}

impl OpenReport {
    /// Notes a file of `len` bytes that was not written because the disk is full. True if it was written.
    ///
    /// # Errors
    /// Each error except a full disk. A failed sync is always an error, even if its cause is a full disk.
    pub(crate) fn note_if_disk_is_full(
        &mut self,
        path: &Path,
        len: u64,
        written: Result<(), IoError>,
    ) -> Result<bool, IoError> {
        match written {
            Ok(()) => Ok(true),
            Err(cause) if cause.kind() == IoErrorKind::NoSpace && !crate::values::error::fences(&cause) => {
                let missing =
                    self.no_space.get_or_insert_with(|| NoSpace { files: Vec::new(), bytes: 0, cause });
                if !missing.files.iter().any(|noted| noted == path) {
                    missing.files.push(path.to_path_buf());
                    missing.bytes += len.max(1).next_multiple_of(BLOCK_BYTES);
                }
                Ok(false)
            }
            Err(cause) => Err(cause),
        }
    }

    /// True if the file with this name waits for space.
    pub(crate) fn waits_for_space(&self, name: &str) -> bool {
        self.no_space.as_ref().is_some_and(|missing| missing.files.iter().any(|path| path.ends_with(name)))
    }
}
