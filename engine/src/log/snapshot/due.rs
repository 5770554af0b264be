//! When the next snapshot is due.
//!
//! As in Kafka, bytes and time count from the moment at which the last snapshot was begun, also if it failed: on a full
//! disk, a node must not begin one after the other. Without new committed records, nothing is due.

use crate::log::handle::MetadataLog;
use crate::values::ids::Offset;
use std::time::Duration;

impl MetadataLog {
    /// If a new snapshot is due: the offset up to which it can be written now.
    ///
    /// It is due when [`snapshot_every_bytes`](crate::LogConfig::snapshot_every_bytes) were committed since the last one, or
    /// when it is [`snapshot_every_ms`](crate::LogConfig::snapshot_every_ms) old and there are new committed records. Ask
    /// whenever records were applied. Without snapshots, the log only grows. After an open, the time counts from that open.
    ///
    /// As in Kafka, a snapshot counts from its begin, also if it failed. To repeat one earlier, for example after space was freed,
    /// call [`create_snapshot`](MetadataLog::create_snapshot) without asking.
    ///
    /// Write it from the state at [`Replayed::CaughtUp`](crate::bare_log::Replayed::CaughtUp), which has the id for
    /// [`create_snapshot`](MetadataLog::create_snapshot). `None` while a snapshot is being written, and while the committed records
    /// end inside or directly before a metadata transaction.
    pub fn snapshot_due(&self) -> Option<Offset> {
        let shared = self.shared();
        let (committed, may_end) = shared.log_state.with(|state| {
            let committed = state.ends().committed();
            (committed, !shared.config.check_records || state.may_end_snapshot(committed))
        });
        (may_end && self.is_snapshot_due_at(committed, 0)).then_some(committed)
    }

    /// True if the records below this committed offset make a snapshot due. Fewer bytes than `bytes_min` do not.
    pub(crate) fn is_snapshot_due_at(&self, end: Offset, bytes_min: u64) -> bool {
        let shared = self.shared();
        let Some((begun_end, at)) = shared.snapshots.begun().last_if_done() else { return false };
        let bytes = shared.log_state.with(|state| {
            let from = begun_end.max(state.replay_start());
            (end > from).then(|| state.bytes_between(from, end))
        });
        let Some(bytes) = bytes else { return false };

        let age = shared.rt.monotonic().saturating_sub(at);
        let config = &shared.config;
        let every = Duration::from_millis(config.snapshot_every_ms);
        bytes >= config.snapshot_every_bytes.max(bytes_min) || (!every.is_zero() && age >= every)
    }
}
