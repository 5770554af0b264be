//! The rule with lines of realistic length and rates. Only their names exist.

use super::*;
use kraftlog_core::Offset;

const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
const START: i64 = 1_790_000_000;

/// A line with the true time of each backup.
#[derive(Default)]
struct History {
    backups: Vec<(i64, BackupName)>,
    now: i64,
    end: i64,
}

impl History {
    /// A backup after this time and these records, with a clock that is wrong by `skew`.
    fn add(&mut self, seconds: i64, records: i64, skew: i64) {
        let mut name = BackupName::parse(
            "c_0000000001_000000000000-000000000000_20261229T000000Z_0123456789abcdef.tar.gz",
        )
        .unwrap();
        self.now += seconds;
        self.end += records;
        (name.end, name.time_s) = (Offset(self.end), START + self.now + skew);
        self.backups.push((self.now, name));
    }

    /// Applies the rule. Nothing within the age may go.
    #[track_caller]
    fn keep(&mut self, age: i64, skew_of_writer: i64) -> Old {
        let names = Vec::from_iter(self.backups.iter().map(|(_, name)| name));
        let now = Duration::from_secs((START + self.now + skew_of_writer) as u64);
        let rule = Rule {
            retention: Retention::new(Duration::from_secs(age as u64)),
            newest: names[names.len() - 1],
            now,
        };

        let old = rule.old(&names, names.len().saturating_sub(3));
        let now = self.now;
        self.backups
            .drain(..old.count)
            .for_each(|(then, _)| assert!(now - then > age, "it was {} s old", now - then));
        old
    }
}

#[test]
fn leaders_with_a_right_and_a_wrong_clock_in_any_order_remove_nothing_early_and_the_line_stays_short() {
    for seed in 0..40 {
        let mut random = fastrand::Rng::with_seed(seed);
        let skew = random.i64(3 * HOUR..400 * DAY) * if seed % 2 == 0 { -1 } else { 1 };
        let is_shared = random.bool();
        let (mut history, mut is_wrong) = (History::default(), false);

        for hour in 0..200 {
            is_wrong = (10..140).contains(&hour) && (is_wrong != (random.u8(..6) == 0));
            let skew = if is_wrong { skew } else { 0 };
            history.add(HOUR, 2 * HOUR, skew);
            history.keep(DAY, if is_shared { skew } else { 0 });
        }
        assert!(history.backups.len() <= 26, "seed {seed}: {}", history.backups.len());
    }
}

#[test]
fn many_records_after_a_clock_that_was_behind_prove_no_age() {
    let mut history = History::default();
    (0..20).for_each(|_| history.add(HOUR, 1, 0));
    history.add(HOUR, 1, -40 * DAY);
    history.add(HOUR, 100_000_000, 0);

    assert_eq!(history.keep(30 * DAY, 0).count, 0);
}

#[test]
fn of_a_long_pause_the_time_counts_in_which_the_cluster_has_written_its_empty_records() {
    for (days_up, removed, has_stopped) in [(10, 23, false), (2, 23, false), (0, 0, true)] {
        let mut history = History::default();
        (0..25).for_each(|_| history.add(HOUR, 2 * HOUR, 0));
        history.add(10 * DAY, 2 * days_up * DAY, 0);

        let old = history.keep(DAY, 0);
        assert_eq!(
            (old.count, matches!(old.stop, Some(StopCause::Jump(_)))),
            (removed, has_stopped),
            "{days_up}"
        );
    }
}

#[test]
fn a_cluster_without_empty_records_and_with_a_burst_of_changes_each_day_loses_its_old_backups() {
    let mut history = History::default();
    for day in 0..41 {
        history.add(DAY, 1, 0);
        (0..20).for_each(|_| history.add(60, 1, 0));
        assert!(history.keep(7 * DAY, 0).stop.is_none(), "day {day}");
    }
    assert!(history.backups.len() <= 8 * 21);
}

#[test]
fn one_clock_that_falls_behind_by_less_than_the_age_does_not_stop_the_removal_in_silence() {
    for (of_records, of_writer) in [(-5 * DAY, 0), (0, -5 * DAY)] {
        let mut history = History::default();
        for _ in 0..12 * 24 {
            history.add(HOUR, 2 * HOUR, 0);
            history.keep(10 * DAY, 0);
        }

        (0..2 * 24).for_each(|_| history.add(HOUR, 2 * HOUR, of_records));
        let old = history.keep(10 * DAY, of_writer);
        assert!(old.count == 0 && matches!(old.stop, Some(StopCause::Clocks { .. })), "{:?}", old.stop);
    }
}
