//! Checks whether the disk had the same speed before and after a measurement, with 200 bare syncs of 4 KiB.
//!
//! The *steal* time in `/proc/stat` does not show disturbances better: the wake-ups of a few async tasks alone
//! raise it to a tenth of the busy time.

use crate::bare::{BareLog, Layout};
use crate::clock;
use crate::pairs::median;
use std::path::Path;
use std::time::Duration;

/// Number of syncs for one reading.
const SYNCS: usize = 200;
/// If the guard changes by more than this factor, the measurement is not valid.
pub const MOVED: f64 = 1.5;
/// How often a measurement is made at most, if the speed of the disk changes.
const TRIES: usize = 3;

/// Takes readings with its own file.
#[derive(Debug)]
pub struct Guard {
    log: BareLog,
    block: Vec<u8>,
    last: Duration,
    /// The time that is left for all repeated measurements.
    repeat_time: Duration,
}

impl Guard {
    /// Creates the file in `dir` and takes the first reading.
    pub fn new(dir: &Path) -> Guard {
        let log = BareLog::create(&dir.join("guard"), Layout::Extended);
        let mut guard =
            Guard { log, block: vec![0x6b; 4096], last: Duration::ZERO, repeat_time: Duration::MAX };
        guard.last = guard.reading();
        guard
    }

    /// Repeats no more measurements after the repetitions have taken this time.
    pub fn limit_repeats(&mut self, time: Duration) {
        self.repeat_time = time;
    }

    /// The last reading: the median duration of one sync.
    pub fn last(&self) -> Duration {
        self.last
    }

    /// Runs `work` and takes a new reading. Returns the result and the factor between the two readings (1
    /// or more).
    pub fn watch<T>(&mut self, work: impl FnOnce() -> T) -> (T, f64) {
        let before = self.last;
        let result = work();
        self.last = self.reading();
        let ratio = self.last.as_secs_f64() / before.as_secs_f64();
        (result, ratio.max(1.0 / ratio))
    }

    /// As [`watch`](Guard::watch), but runs `work` up to three times, until the factor is at most [`MOVED`].
    pub fn watch_until_valid<T>(&mut self, mut work: impl FnMut() -> T) -> (T, f64) {
        let mut watched = self.watch(&mut work);
        for _ in 1..TRIES {
            if watched.1 > MOVED && !self.repeat_time.is_zero() {
                let took = clock::time(|| watched = self.watch(&mut work));
                self.repeat_time = self.repeat_time.saturating_sub(took);
            }
        }
        watched
    }

    fn reading(&mut self) -> Duration {
        let syncs = (0..SYNCS).map(|_| clock::time(|| self.log.append(&self.block)));
        Duration::from_secs_f64(median(syncs.map(|sync| sync.as_secs_f64()).collect()))
    }
}
