//! What the times of the backups of a line are worth. No I/O.
//!
//! The order of a line is that of its offsets. Each time comes from the clock of the controller that led then, and that clock may have
//! been wrong.
//!
//! A step of more than two hours from one backup to the next is a *jump*, unless the line has two more steps that are at least a quarter as
//! long. So with one backup a day, each step of 24 hours counts in full. If the line has only two steps, the shorter one must be at least a
//! quarter as long, and a single step is no jump. Of a jump, only half a second counts for each new record, because an idle controller writes
//! two records a second. For example, a step of one year with 7,200 new records counts as one hour.
//!
//! After a clock was set back, a line passes the same time twice. For example, five backups end at 10:00, 11:00, 12:00, 10:30, and 11:30.
//! The place of 10:45 is then the fifth backup: the last one that is not inside a jump. If that backup begins before the clock was set back,
//! a reader can get the first 10:45, or no state. A series begins at the first place instead, in the second backup (`read/series.rs`).

use crate::name::BackupName;
use kraftlog_core::Offset;
use std::cmp::Reverse;

/// The clocks of two machines may differ by this much.
pub(crate) const SKEW_MAX_S: i64 = 60;
/// An observer writes a backup each hour, so a step up to this length needs no explanation.
const PAUSE_MAX_S: i64 = 2 * 60 * 60;
/// A longer step is usual if the line has this many of about its length, itself included.
const USUAL_COUNT: usize = 3;
/// A step that is this many times shorter still has about that length.
const USUAL_FACTOR: i64 = 4;
/// By default, an idle controller writes an empty record each 500 ms. So the offsets are a clock, too.
const IDLE_RECORDS_PER_SECOND: i64 = 2;

/// The time goes back between two records, or far ahead. Either a clock was wrong, or the cluster was down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimeJump {
    /// It is at this offset, or between this one and the end of the next backup.
    pub offset: Offset,
    /// The time before it, in milliseconds since 1970.
    pub from_ms: i64,
    /// The time after it.
    pub to_ms: i64,
}

/// The steps from the end of each backup to the end of the next one. Step `index` leads to `backups[index]`.
pub(crate) struct Steps<'a> {
    backups: &'a [&'a BackupName],
    /// A step up to this length is believed.
    believed_max_s: i64,
}

/// Where a time lies in a line.
pub(crate) struct Place {
    /// The first backup that ends after the time. The number of all, if none does.
    pub(crate) index: usize,
    /// Why it may be the wrong place.
    pub(crate) doubt: Option<TimeJump>,
}

impl<'a> Steps<'a> {
    pub(crate) fn of(backups: &'a [&'a BackupName]) -> Steps<'a> {
        let mut longest_first =
            Vec::from_iter(backups.windows(2).map(|pair| pair[1].time_s - pair[0].time_s));
        longest_first.sort_unstable_by_key(|seconds| Reverse(*seconds));

        let usual = longest_first.get(USUAL_COUNT - 1).or(longest_first.last()).copied().unwrap_or(0);
        Steps { backups, believed_max_s: PAUSE_MAX_S.max(USUAL_FACTOR * usual) }
    }

    /// The time that has passed in a step. Of one that is unusually long, only as much counts as its records prove.
    pub(crate) fn believed_seconds(&self, index: usize) -> i64 {
        let seconds = self.seconds(index);
        let records = self.backups[index].end.0.saturating_sub(self.backups[index - 1].end.0).max(0);

        if seconds <= self.believed_max_s { seconds } else { seconds.min(records / IDLE_RECORDS_PER_SECOND) }
    }

    /// `None` if most of the step is believed.
    pub(crate) fn jump_ahead(&self, index: usize) -> Option<TimeJump> {
        let seconds = self.seconds(index);
        (seconds > 0 && self.believed_seconds(index) < seconds / 2).then(|| self.as_jump(index))
    }

    fn set_back(&self, index: usize) -> Option<TimeJump> {
        (self.seconds(index) < -SKEW_MAX_S).then(|| self.as_jump(index))
    }

    fn seconds(&self, index: usize) -> i64 {
        self.backups[index].time_s - self.backups[index - 1].time_s
    }

    fn as_jump(&self, index: usize) -> TimeJump {
        let (before, after) = (self.backups[index - 1], self.backups[index]);
        TimeJump { offset: before.end, from_ms: before.time_s * 1000, to_ms: after.time_s * 1000 }
    }
}

/// The places of the backups whose times can be true: not after `now_s`, and not before the time of an earlier such backup.
pub(crate) fn well_dated(backups: &[&BackupName], now_s: i64) -> Vec<usize> {
    let mut latest = i64::MIN;
    let mut places = Vec::new();

    for (place, backup) in backups.iter().enumerate() {
        if (latest..=now_s.saturating_add(SKEW_MAX_S)).contains(&backup.time_s) {
            latest = backup.time_s;
            places.push(place);
        }
    }
    places
}

/// After a wrong clock, the times of a line pass the same second more than once. This takes the last place where they pass it without a
/// jump, or else the last one.
pub(crate) fn place_of(backups: &[&BackupName], second: i64) -> Place {
    let passes = |index: &usize| {
        let is_after = backups.get(*index).is_none_or(|one| one.time_s > second);
        is_after && index.checked_sub(1).is_none_or(|before| backups[before].time_s <= second)
    };
    let places: Vec<usize> = (0..=backups.len()).filter(passes).collect();
    let steps = Steps::of(backups);
    let inner = 1..backups.len();

    let steady = places.iter().rfind(|index| inner.contains(index) && steps.jump_ahead(**index).is_none());
    let index = *steady.or(places.last()).expect("the times pass each second, if only after their end");

    // Nothing shows for how long before or after a step back the clock was wrong.
    let across = || inner.contains(&index).then(|| steps.jump_ahead(index)).flatten();
    Place { index, doubt: inner.clone().rev().find_map(|index| steps.set_back(index)).or_else(across) }
}
