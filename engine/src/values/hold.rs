//! Delays the retention for a program that copies the log.

use crate::values::ids::Offset;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

/// Keeps the records that a program has not copied yet, and the snapshot before them. Put a clone into
/// [`LogConfig::retention_hold`](crate::LogConfig::retention_hold).
///
/// It delays only the retention. [`delete_before`](crate::MetadataLog::delete_before) and a snapshot that replaces the log ignore it.
#[derive(Debug, Clone)]
pub struct RetentionHold {
    from: Arc<AtomicI64>,
    extra_bytes_max: u64,
}

impl RetentionHold {
    /// Keeps everything at first. The oldest files still go while the log is more than `extra_bytes_max` larger than
    /// [`retention_bytes`](crate::LogConfig::retention_bytes), so that a copy that fails does not fill the disk.
    pub fn new(extra_bytes_max: u64) -> RetentionHold {
        RetentionHold { from: Arc::default(), extra_bytes_max }
    }

    /// From now on, it keeps the state at this offset, and all later records.
    pub fn keep_from(&self, offset: Offset) {
        self.from.store(offset.0, Ordering::Relaxed);
    }

    /// True if the log, which is `extra_bytes` larger than its retention, must not start at `start`.
    pub(crate) fn forbids(&self, start: Offset, extra_bytes: u64) -> bool {
        start.0 > self.from.load(Ordering::Relaxed) && extra_bytes <= self.extra_bytes_max
    }
}
