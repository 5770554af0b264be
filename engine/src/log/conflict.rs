//! How a program reports a record that it cannot apply.

use crate::log::handle::MetadataLog;
use crate::values::conflict::ReplayConflict;
use crate::values::target::target;

impl MetadataLog {
    /// Reports a record that could not be applied. Until the log is opened again, [`create_snapshot`](Self::create_snapshot)
    /// is refused, and no old records and snapshots are removed. The first report counts.
    ///
    /// The records stay because they show what happened. A snapshot from the leader can still replace the log.
    pub fn report_conflict(&self, conflict: ReplayConflict) {
        self.shared().conflict.get_or_init(|| {
            tracing::error!(target: target!(), %conflict, "no snapshot is written and no records are removed");
            conflict
        });
    }

    /// The first reported conflict.
    #[doc(hidden)]
    pub fn conflict(&self) -> Option<&ReplayConflict> {
        self.shared().conflict.get()
    }
}
