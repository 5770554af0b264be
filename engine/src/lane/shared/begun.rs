//! The last snapshot that was begun. The next one is due some bytes or some time after it.

use crate::sync::Mutex;
use crate::values::ids::{Offset, SnapshotId};
use std::time::Duration;

/// The last snapshot that was begun, or the state at open.
pub(crate) struct Begun {
    last: Mutex<Last>,
}

struct Last {
    end: Offset,
    at: Duration,
    /// Writers that are not done.
    writers: usize,
}

impl Begun {
    /// A log that was opened `now`.
    pub(crate) fn new(now: Duration) -> Begun {
        Begun { last: Mutex::new(Last { end: Offset::ZERO, at: now, writers: 0 }) }
    }

    /// A writer begins. [`Begun::done`] follows.
    pub(crate) fn begin(&self, id: SnapshotId, now: Duration) {
        let mut last = self.last.lock();
        *last = Last { end: last.end.max(id.end_offset), at: now, writers: last.writers + 1 };
    }

    /// The end of the last snapshot, and when it was begun. `None` while one is written.
    pub(crate) fn last_if_done(&self) -> Option<(Offset, Duration)> {
        let last = self.last.lock();
        (last.writers == 0).then_some((last.end, last.at))
    }

    pub(crate) fn done(&self) {
        self.last.lock().writers -= 1;
    }
}
