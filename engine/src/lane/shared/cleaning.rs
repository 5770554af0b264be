//! The queue of the cleaning lane, and the count of its failures.

use crate::log_state::removal::Removed;
use crate::sync::Mutex;
use crate::sync::oneshot::Sender;
use crate::sync::queue::Queue;
use crate::sync::running::start_once;
use crate::values::ids::{Offset, SnapshotId};
use crate::values::outcome::log_error::LogError;
use crate::values::target::target;
use kraftlog_io::IoError;

/// From this number of failures in a row on, a failure is an error and not a warning.
const FAILURES_MAX: u32 = 5;

/// What the cleaning lane does.
pub(crate) enum CleanOp {
    /// Removes what is before a snapshot, or what the retention does not keep.
    Clean { before: Option<SnapshotId>, answer: Sender<Result<Offset, LogError>> },
    /// Deletes files that the state record of a store no longer names.
    Delete(Removed),
}

/// What all handles share with the cleaning lane.
pub(crate) struct Cleaning {
    queue: Queue<CleanOp>,
    started: Mutex<bool>,
    /// Since the last success.
    failures: Mutex<u32>,
}

impl Cleaning {
    pub(crate) fn new() -> Cleaning {
        Cleaning { queue: Queue::new(()), started: Mutex::new(false), failures: Mutex::new(0) }
    }

    pub(crate) fn queue(&self) -> &Queue<CleanOp> {
        &self.queue
    }

    /// Starts the lane with `spawn`, unless it was started.
    pub(crate) fn start(&self, spawn: impl FnOnce() -> Result<(), IoError>) -> Result<(), IoError> {
        start_once(&self.started, spawn)
    }

    pub(crate) fn ended(&self, cleaned: &Result<Offset, LogError>) {
        let mut failures = self.failures.lock();
        *failures = if cleaned.is_ok() { 0 } else { failures.saturating_add(1) };
        let (Err(cause), count) = (cleaned, *failures) else { return };

        let source = std::error::Error::source(cause).map(ToString::to_string).unwrap_or_default();
        if count < FAILURES_MAX {
            tracing::warn!(target: target!(), %cause, source, count, "old records were not removed; the next cleaning tries again");
        } else {
            tracing::error!(target: target!(), %cause, source, count, "old records are not removed, and the disk fills; remove the cause");
        }
    }
}
