//! Metrics and readiness of an observer. Times are those of a monotonic clock.

use kraftlog_replica::Status;
use prometheus_client::metrics::{counter::ConstCounter, gauge::ConstGauge};
use prometheus_client::registry::Registry;
use std::time::Duration;

/// A copy stays ready during an election.
const READY_FOR: Duration = Duration::from_secs(10);

#[derive(Clone)]
pub(crate) struct Health {
    status: Status,
    /// Before the first Fetch, the time of the start.
    fetched_at: Duration,
    caught_up_at: Option<Duration>,
    /// One for each `--backup-to`.
    pub(super) backups: Vec<BackupHealth>,
}

#[derive(Clone, Copy, Default)]
pub(super) struct BackupHealth {
    /// When the last checked backup began.
    pub(super) checked_at: Option<Duration>,
    pub(super) end_offset: i64,
    pub(super) bytes: u64,
    pub(super) is_unsound: bool,
    /// It is unsound for another reason than a part that was not understood.
    pub(super) is_damaged: bool,
    pub(super) has_unknown_parts: bool,
    pub(super) failures_in_a_row: i64,
    pub(super) has_retention_stopped: bool,
    pub(super) objects: usize,
}

impl Health {
    pub(crate) fn new(now: Duration) -> Health {
        Health { status: Status::default(), fetched_at: now, caught_up_at: None, backups: Vec::new() }
    }

    pub(crate) fn update(&mut self, status: Status, now: Duration) {
        if status.fetches > self.status.fetches {
            self.fetched_at = now;
        }
        if status.is_caught_up {
            self.caught_up_at = Some(now);
        }
        self.status = status;
    }

    pub(super) fn is_ready(&self, now: Duration) -> bool {
        self.caught_up_at.is_some_and(|then| now <= then + READY_FOR)
    }

    /// In the text format of OpenMetrics.
    pub(super) fn metrics(&self, now: Duration) -> String {
        let status = &self.status;
        let mut registry = Registry::with_prefix("kraftlog_observer");
        let (leader, epoch) = status.leader.map_or((-1, -1), |leader| (leader.node.0, leader.epoch.0));

        for (name, help, value) in [
            ("ready", "1 if the copy was complete in the last 10 seconds", self.is_ready(now).into()),
            (
                "lag_records",
                "Committed records that the copy is known to lack. It does not grow while no leader answers",
                status.lag(),
            ),
            ("committed_offset", "The end of the committed records in the copy", status.committed.0),
            (
                "lacks_own_snapshots",
                "1 if the copy cannot write snapshots",
                status.lacks_own_snapshots.into(),
            ),
            ("image_stale", "1 after a record that could not be applied", status.is_image_stale.into()),
            ("leader_id", "The leader that the observer follows, or -1", leader.into()),
            ("leader_epoch", "The epoch of that leader, or -1", epoch.into()),
        ] {
            registry.register(name, help, ConstGauge::<i64>::new(value));
        }

        let age = ConstGauge::new(now.saturating_sub(self.fetched_at).as_secs_f64());
        registry.register(
            "last_fetch_age_seconds",
            "Time since the last accepted answer, or since the start",
            age,
        );
        registry.register("fetches", "Accepted answers", ConstCounter::new(status.fetches));
        registry.register("failures", "Failed attempts", ConstCounter::new(status.failures));
        if let Some(worst) = self.backups.iter().copied().reduce(BackupHealth::worse) {
            worst.register(&mut registry, now);
        }

        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = prometheus_client::encoding::text::encode(&mut text, &registry);
        text
    }
}

impl BackupHealth {
    /// Of each value, the worse one. So no store hides the fault of another.
    fn worse(self, other: BackupHealth) -> BackupHealth {
        BackupHealth {
            checked_at: self.checked_at.min(other.checked_at),
            end_offset: self.end_offset.min(other.end_offset),
            bytes: self.bytes.max(other.bytes),
            is_unsound: self.is_unsound || other.is_unsound,
            is_damaged: self.is_damaged || other.is_damaged,
            has_unknown_parts: self.has_unknown_parts || other.has_unknown_parts,
            failures_in_a_row: self.failures_in_a_row.max(other.failures_in_a_row),
            has_retention_stopped: self.has_retention_stopped || other.has_retention_stopped,
            objects: self.objects.max(other.objects),
        }
    }

    fn register(&self, registry: &mut Registry, now: Duration) {
        // The time since the start would hide an observer that starts again and again.
        let age = self.checked_at.map_or(f64::INFINITY, |then| now.saturating_sub(then).as_secs_f64());
        registry.register(
            "last_backup_age_seconds",
            "Time since the last checked backup began. Infinite until the first backup after a start",
            ConstGauge::new(age),
        );
        for (name, help, value) in [
            ("last_backup_end_offset", "The offset after its last record", self.end_offset),
            ("last_backup_bytes", "Its size", i64::try_from(self.bytes).unwrap_or(i64::MAX)),
            ("last_backup_unsound", "1 if its replay had findings", self.is_unsound.into()),
            (
                "last_backup_damaged",
                "1 if it had other findings than parts that were not understood",
                self.is_damaged.into(),
            ),
            (
                "last_backup_not_understood",
                "1 if it has parts that this build cannot interpret",
                self.has_unknown_parts.into(),
            ),
            ("backup_failures_in_a_row", "Failed attempts since then", self.failures_in_a_row),
            (
                "backup_retention_stopped",
                "1 if old backups stay in spite of --keep",
                self.has_retention_stopped.into(),
            ),
            (
                "backup_store_objects",
                "The number of files in the store",
                i64::try_from(self.objects).unwrap_or(i64::MAX),
            ),
        ] {
            registry.register(name, help, ConstGauge::<i64>::new(value));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_observer_whose_fetches_fail_gets_old_and_is_not_ready() {
        let at = Duration::from_secs;
        let mut health = Health::new(at(100));
        let mut status = Status::default();
        assert!(!health.is_ready(at(100)));
        status.fetches = 1;
        status.is_caught_up = true;
        health.update(status, at(101));
        status.failures = 1;
        status.is_caught_up = false;
        health.update(status, at(110));
        assert!(health.is_ready(at(111)) && !health.is_ready(at(112)));
        assert!(health.metrics(at(131)).contains("\nkraftlog_observer_last_fetch_age_seconds 30.0\n"));
    }
}
