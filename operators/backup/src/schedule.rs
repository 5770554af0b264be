//! When a program that runs for a long time writes its next backup. Times are those of a monotonic clock. No I/O.

use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);
const DAY_SECONDS: f64 = 86_400.0;
const RETRY_MIN: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(60);

/// The first backup is due at once. The next one is due after a change, but not before the interval has passed, and after an hour at the latest.
#[derive(Debug, Clone)]
pub struct Schedule {
    every: Duration,
    bytes_per_day: u64,
    /// When the next backup is due with and without a change.
    earliest: Duration,
    latest: Duration,
    retry: Duration,
}

impl Schedule {
    /// The longest time between two backups.
    pub const INTERVAL_MAX: Duration = HOUR;

    /// The interval is `every`, or longer if backups of the last size would upload more than `bytes_per_day`.
    pub fn new(every: Duration, bytes_per_day: u64) -> Schedule {
        Schedule { every, bytes_per_day, earliest: Duration::ZERO, latest: Duration::ZERO, retry: RETRY_MIN }
    }

    /// When the next backup is due. `has_changed`: there was a change since the last one began.
    pub fn due(&self, has_changed: bool) -> Duration {
        if has_changed { self.earliest } else { self.latest }
    }

    /// A backup that began at `began` has succeeded, and has uploaded these bytes.
    pub fn succeeded(&mut self, began: Duration, bytes: u64) {
        self.retry = RETRY_MIN;
        (self.earliest, self.latest) = (began + self.every.max(self.cost(bytes)).min(HOUR), began + HOUR);
    }

    /// A backup has failed at `now`. What it has uploaded counts, too.
    pub fn failed(&mut self, now: Duration, bytes: u64) {
        self.earliest = now + self.retry.max(self.cost(bytes));
        (self.latest, self.retry) = (self.earliest, (self.retry * 2).min(RETRY_MAX));
    }

    /// The part of a day that these bytes may take.
    fn cost(&self, bytes: u64) -> Duration {
        let seconds = DAY_SECONDS * bytes as f64 / self.bytes_per_day.max(1) as f64;
        Duration::from_secs_f64(seconds.min(HOUR.as_secs_f64()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    fn backups_in_a_day(has_changed: bool, bytes: u64, fails: bool) -> u64 {
        let (mut schedule, mut count) = (Schedule::new(Duration::from_secs(60), 10 * GIB), 0);
        while schedule.due(has_changed) < 24 * HOUR {
            let now = schedule.due(has_changed);
            if fails {
                schedule.failed(now, bytes)
            } else {
                schedule.succeeded(now, bytes)
            }
            count += 1;
        }
        count
    }

    #[test]
    fn a_small_cluster_has_a_backup_each_minute_while_it_changes_and_each_hour_otherwise() {
        assert_eq!(
            (backups_in_a_day(true, 1 << 20, false), backups_in_a_day(false, 1 << 20, false)),
            (1440, 24)
        );
    }

    #[test]
    fn large_backups_keep_the_daily_limit_also_if_they_fail_but_one_comes_each_hour() {
        for fails in [false, true] {
            assert_eq!(backups_in_a_day(true, GIB / 16, fails), 160);
            assert_eq!(backups_in_a_day(true, GIB, fails), 24);
        }
    }

    #[test]
    fn a_store_that_is_down_is_asked_each_minute_also_without_a_change() {
        assert_eq!(backups_in_a_day(false, 0, true), 1444);
    }
}
