//! What follows the end of a log.

use crate::recover::read::found_dir::FoundSegment;
use std::path::PathBuf;

/// The bytes and segments after the end of the log, which an open removes.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Tail {
    /// The segment in which the log ends.
    pub path: PathBuf,
    /// The position after its last valid batch.
    pub position: u64,
    /// The bytes from there to the end of the last sector with data. 0 if only prepared zeros follow.
    pub data_bytes: u64,
    /// Why the log does not continue there, for people.
    pub reason: String,
    /// The segments after this one.
    pub later_segments: Vec<FoundSegment>,
}
