//! What a restore reports while it works.

use std::path::Path;

/// The progress of a restore.
#[derive(Debug)]
pub enum RestoreEvent<'a> {
    /// This many bytes of the copy are written.
    Copied {
        /// Bytes written so far.
        bytes: u64,
        /// Bytes in total.
        total: u64,
    },
    /// This file or directory, with everything in it, is new. The caller may change its owner now: no node uses it yet.
    Created(&'a Path),
}
