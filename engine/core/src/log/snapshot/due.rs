//! When the next snapshot is due.
//!
//! As in Kafka, bytes and time count from the moment at which the last snapshot was begun, also if it failed: on a full
//! disk, a node must not begin one after the other. Without new committed records, nothing is due.

use crate::contents::log::Contents;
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
    /// Write it from the state at [`Replayed::CaughtUp`](crate::Replayed::CaughtUp), which has the id for
    /// [`create_snapshot`](MetadataLog::create_snapshot). `None` while a snapshot is being written, and while the committed records
    /// end inside or directly before a metadata transaction.
    pub fn snapshot_due(&self) -> Option<Offset> {
        self.snapshot_due_from(0)
    }

    /// As [`snapshot_due`](MetadataLog::snapshot_due), but fewer bytes than these make none due.
    pub(crate) fn snapshot_due_from(&self, bytes_min: u64) -> Option<Offset> {
        self.snapshot_due_if(bytes_min, |contents, end| {
            !self.shared().config.check_records || contents.may_end_snapshot(end)
        })
    }

    /// True if a snapshot is due, or only waits for a gap between transactions.
    #[cfg(feature = "loader")]
    pub(crate) fn wants_snapshot(&self, bytes_min: u64) -> bool {
        self.snapshot_due_if(bytes_min, |_, _| true).is_some()
    }

    fn snapshot_due_if(
        &self,
        bytes_min: u64,
        may_end: impl FnOnce(&Contents, Offset) -> bool,
    ) -> Option<Offset> {
        let shared = self.shared();
        let (begun_end, at) = shared.snapshots.begun().last_if_done()?;
        let (committed, bytes) = shared.contents.with(|contents| {
            let committed = contents.ends().committed();
            let from = begun_end.max(contents.replay_start());
            let can_end = may_end(contents, committed);
            (committed, (can_end && committed > from).then(|| contents.bytes_between(from, committed)))
        });
        let age = shared.rt.monotonic().saturating_sub(at);
        let config = &shared.config;
        let every = Duration::from_millis(config.snapshot_every_ms);
        let is_due =
            bytes? >= config.snapshot_every_bytes.max(bytes_min) || (!every.is_zero() && age >= every);
        is_due.then_some(committed)
    }
}
