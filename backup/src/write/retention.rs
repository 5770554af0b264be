//! Says which backups of a line are old. No I/O.
//!
//! A line loses its backups in the order of their offsets, and no single clock decides. A backup is old if both measures say so:
//!
//! - by the clocks: its time is more than the age before that of the writer, and before that of the new backup;
//! - by the line: the steps from it to the new backup add up to more than the age, without those that are jumps.
//!
//! Then all before it are old, too, whatever their own times say.

use crate::clock::{TimeJump, is_jump};
use crate::error::BackupError;
use crate::name::BackupName;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

/// The two measures may differ by a tenth of the age, or by this much, before that is reported.
const DIFFERENCE_MIN_S: i64 = 60 * 60;

/// Which backups a [`Writer`](crate::Writer) keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retention {
    /// Each state of this age or less stays.
    pub age: Duration,
    /// Each line keeps this many backups, however old they are.
    pub at_least: NonZeroUsize,
    /// A line whose first backup is older than this loses nothing. It limits the harm of an `age` that may be a mistake.
    pub age_max: Duration,
}

/// A line keeps backups that seem to be old.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RetentionStop {
    /// The path or URL of the line.
    pub line: String,
    /// Why.
    pub cause: StopCause,
}

/// Why a retention has stopped.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum StopCause {
    /// They are old only if this time has really passed. They go when enough later backups have come.
    Jump(TimeJump),
    /// They are old by the order of the line, but not by the clocks. Times are in milliseconds since 1970.
    #[non_exhaustive]
    Clocks {
        /// The time of the first one.
        oldest_ms: i64,
        /// The time of the new backup.
        newest_ms: i64,
        /// The time of the writer.
        now_ms: i64,
    },
    /// The first one is older than [`Retention::age_max`].
    AboveAgeMax,
    /// No later backup is intact.
    NoIntactBackup,
    /// A request for a line other than that of the new backup has failed.
    Failed(Arc<BackupError>),
}

/// The result for one line.
pub(super) struct Old {
    /// This many from its beginning can go.
    pub(super) count: usize,
    /// Why the next one stays, if one measure says that it should have gone.
    pub(super) stop: Option<StopCause>,
}

/// A retention at one moment.
#[derive(Clone, Copy)]
pub(super) struct Rule<'a> {
    pub(super) retention: Retention,
    /// The backup that was just written, or that waits for room.
    pub(super) newest: &'a BackupName,
    /// The time of the writer, since 1970.
    pub(super) now: Duration,
}

impl Retention {
    /// The default of [`at_least`](Retention::at_least).
    pub const AT_LEAST: NonZeroUsize = NonZeroUsize::new(3).expect("it is not zero");

    /// Keeps each state of this age or less, and three backups of each line.
    pub fn new(age: Duration) -> Retention {
        Retention { age, at_least: Retention::AT_LEAST, age_max: Duration::MAX }
    }
}

impl Rule<'_> {
    /// `backups` has those of one line, and then the later ones of other lines by which time has passed since. At most `removable` may go.
    pub(super) fn old(&self, backups: &[&BackupName], removable: usize) -> Old {
        let age = seconds(self.retention.age);
        let by_line = ages_by_line(backups);
        let is_old = |index: &usize| by_line[*index] > age && self.is_old_by_clocks(backups[*index]);
        let count = (0..backups.len()).rfind(is_old).map_or(0, |last| last + 1).min(removable);

        if count > 0 && self.age_by_clocks(backups[0]) > seconds(self.retention.age_max) {
            return Old { count: 0, stop: Some(StopCause::AboveAgeMax) };
        } else if count == removable {
            return Old { count, stop: None };
        }

        let overdue = age.saturating_add((age / 10).max(DIFFERENCE_MIN_S));
        // A time in the future says nothing about the age.
        let first_dated = (count..removable).find(|index| self.age_by_clocks(backups[*index]) >= 0);
        let stop =
            if let Some(index) = first_dated.filter(|index| self.age_by_clocks(backups[*index]) > overdue) {
                longest_jump(backups, index).map(StopCause::Jump)
            } else {
                (by_line[count] > overdue).then(|| StopCause::Clocks {
                    oldest_ms: backups[count].time_s * 1000,
                    newest_ms: self.newest.time_s * 1000,
                    now_ms: seconds(self.now).saturating_mul(1000),
                })
            };
        Old { count, stop }
    }

    pub(super) fn is_old_by_clocks(&self, backup: &BackupName) -> bool {
        self.age_by_clocks(backup) > seconds(self.retention.age)
    }

    fn age_by_clocks(&self, backup: &BackupName) -> i64 {
        seconds(self.now).min(self.newest.time_s) - backup.time_s
    }
}

fn ages_by_line(backups: &[&BackupName]) -> Vec<i64> {
    let mut ages = vec![0; backups.len()];
    for index in (1..backups.len()).rev() {
        let step =
            if is_jump(backups, index) { 0 } else { backups[index].time_s - backups[index - 1].time_s };
        ages[index - 1] = ages[index] + step;
    }
    ages
}

fn longest_jump(backups: &[&BackupName], after: usize) -> Option<TimeJump> {
    let jumps = (after + 1..backups.len()).filter(|index| is_jump(backups, *index));
    let jumps = jumps.map(|index| TimeJump::between(backups[index - 1], backups[index]));
    jumps.max_by_key(|jump| jump.to_ms - jump.from_ms)
}

fn seconds(time: Duration) -> i64 {
    i64::try_from(time.as_secs()).unwrap_or(i64::MAX)
}
