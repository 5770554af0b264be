//! The answer to a close.

use crate::values::ids::Offset;

/// The state in which close left the log.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CloseReport {
    /// Everything below is on stable storage.
    pub durable_end: Offset,
    /// Length of the active segment.
    pub segment_bytes: u64,
    /// The next open need not scan the log.
    pub clean: bool,
    /// Why it is not clean: what could not be written, for example because the disk is full.
    pub not_clean_because: Option<String>,
}
