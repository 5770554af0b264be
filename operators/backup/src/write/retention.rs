//! Says which backups of a line are old. No I/O.
//!
//! A line loses its backups in the order of their offsets, and no single clock decides. Only a backup whose time can be true is asked for
//! its age. It is old if both measures say so:
//!
//! - by the clocks: its time is more than the age before that of the writer, and before that of the new backup;
//! - by the line: the believed steps from it to the new backup add up to more than the age.
//!
//! Then all before it are old, too, whatever their own times say.
//!
//! `clock.rs` says which times can be true, and which steps are believed. With hourly backups and an age of 30 days, this follows:
//!
//! | what has happened | result |
//! | --- | --- |
//! | 40 days ago, the controller's clock was a year ahead for one day | The backups of that day go together with those around them |
//! | All clocks jump a year ahead | If the line had two backups before, none goes early. A stop is reported until those from before the jump are gone |
//! | The cluster was down for 10 days | That looks like a jump, so these days do not count. The oldest backup gets 40 days old |
//! | The store was down for 10 days, but the cluster ran | The new records prove that the time has passed, so it counts |
//! | The clock of the writer or of the controller is behind | A backup goes only when it is old by that clock, too |
//!
//! A delay is reported as a stop if it is more than a tenth of the age, and more than an hour: here when the oldest backup is 33 days old, or
//! has a time 3 days in the future. A jump of which at least half counts is not reported.

use crate::clock::{Steps, TimeJump, well_dated};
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
    /// Each line keeps this many backups, however old they are. It also keeps this many intact ones, up to three.
    pub at_least: NonZeroUsize,
    /// A line whose first backup is older than this loses nothing. It limits the harm of an `age` that may be a mistake.
    pub age_max: Duration,
}

/// A line keeps backups that seem to be old.
#[derive(Debug, Clone)]
pub struct RetentionStop {
    /// The path or URL of the line.
    pub line: String,
    /// Why.
    pub cause: StopCause,
}

/// Why a retention has stopped.
#[derive(Debug, Clone)]
pub enum StopCause {
    /// They are old only if this time has really passed. They go when enough later backups have come.
    Jump(TimeJump),
    /// The first one has a time in the future, or is old by only one of the two clocks. Times are in milliseconds since 1970.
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
    /// Too few later backups are intact, or the directory of the new one is not sound.
    NoIntactBackup,
    /// A request for a line other than that of the new backup has failed.
    Failed(Arc<BackupError>),
    /// The line has the backups of several clusters, so their ages and numbers mean nothing.
    MixedLine,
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
        let places = well_dated(backups, self.now_s());
        let dated = Vec::from_iter(places.iter().map(|place| backups[*place]));
        let steps = Steps::of(&dated);

        // Without this backup, a later one that is dated too early would look well dated.
        let is_needed =
            |place: usize| backups.get(place + 1).is_some_and(|next| next.time_s < backups[place].time_s);
        let mut age_by_line = 0;
        let last_old = (1..dated.len()).rev().find(|next| {
            age_by_line += steps.believed_seconds(*next);
            age_by_line > seconds(self.retention.age)
                && self.is_old_by_clocks(dated[next - 1])
                && !is_needed(places[next - 1])
        });
        let count = last_old.map_or(0, |next| places[next - 1] + 1).min(removable);

        if count > 0 && self.age_by_clocks(dated[0]) > seconds(self.retention.age_max) {
            return Old { count: 0, stop: Some(StopCause::AboveAgeMax) };
        } else if count == removable {
            return Old { count, stop: None };
        }

        let first = places.partition_point(|place| *place < count);
        let jumps = (first + 1..dated.len()).filter_map(|next| steps.jump_ahead(next));
        let jump =
            jumps.max_by_key(|jump| jump.to_ms - jump.from_ms).filter(|_| self.is_overdue(dated[first]));
        Old { count, stop: jump.map(StopCause::Jump).or_else(|| self.wrong_clocks(&backups[count..])) }
    }

    fn is_overdue(&self, backup: &BackupName) -> bool {
        self.age_by_clocks(backup) > self.overdue_s()
    }

    fn overdue_s(&self) -> i64 {
        seconds(self.retention.age).saturating_add(self.difference_max_s())
    }

    /// `backups` are those that stay.
    fn wrong_clocks(&self, backups: &[&BackupName]) -> Option<StopCause> {
        let (oldest_s, newest_s, now_s) =
            (backups.first()?.time_s, backups.last()?.time_s, seconds(self.now));

        let is_in_future = oldest_s - newest_s.min(now_s) > self.difference_max_s();
        let waits_for_earlier_clock = (newest_s - now_s).abs() > self.difference_max_s()
            && newest_s.max(now_s) - oldest_s > self.overdue_s();

        (is_in_future || waits_for_earlier_clock).then(|| StopCause::Clocks {
            oldest_ms: oldest_s * 1000,
            newest_ms: newest_s * 1000,
            now_ms: now_s.saturating_mul(1000),
        })
    }

    fn difference_max_s(&self) -> i64 {
        (seconds(self.retention.age) / 10).max(DIFFERENCE_MIN_S)
    }

    pub(super) fn is_old_by_clocks(&self, backup: &BackupName) -> bool {
        self.age_by_clocks(backup) > seconds(self.retention.age)
    }

    fn age_by_clocks(&self, backup: &BackupName) -> i64 {
        self.now_s() - backup.time_s
    }

    /// The earlier one of the two clocks.
    fn now_s(&self) -> i64 {
        seconds(self.now).min(self.newest.time_s)
    }
}

fn seconds(time: Duration) -> i64 {
    i64::try_from(time.as_secs()).unwrap_or(i64::MAX)
}

#[cfg(test)]
#[path = "retention_tests.rs"]
mod tests;
