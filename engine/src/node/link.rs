//! The size of the next fetch, its time limit, and the pause before it, from what its link has carried. No I/O.
//!
//! A smaller request does not help with one large batch. So a timeout also doubles the next limit, and the
//! pause after an answer that could not be stored grows with its bytes.

use super::timers::Timers;
use crate::sync::backoff::Backoff;
use crate::values::config::ANSWER_BYTES_MAX;
use std::time::Duration;

/// What a Kafka node asks for by default.
pub(crate) const FETCH_BYTES: usize = 1 << 20;
const BYTES_MIN: usize = 16 << 10;
/// The first time limit, in request timeouts.
const LIMIT_FIRST: u32 = 8;
/// With Kafka's timers, the largest batch then arrives at half a Mbit/s.
const LIMIT_FACTOR_MAX: u32 = 16;
/// With Kafka's timers, a node tries again within eight seconds.
const PAUSE_FACTOR_MAX: u64 = 16;
/// One answer says little about a much larger one.
const GROWTH_MAX: f64 = 8.0;

pub(crate) struct Link {
    timers: Timers,
    bytes: usize,
    timeouts: Backoff,
    failures: Backoff,
    /// The most bytes of records, or of one snapshot, that the node has discarded since its log has last changed.
    discarded: Option<u64>,
}

/// A fetch that was answered.
#[derive(Clone, Copy)]
pub(crate) struct Attempt {
    pub(crate) bytes_max: usize,
    pub(crate) time: Duration,
    /// The bytes of the answer.
    pub(crate) bytes: usize,
    /// The bytes that the node had of the same snapshot.
    pub(crate) bytes_before: u64,
}

impl Link {
    /// Each commit waits for the voters, and they are few. Hundreds of observers can begin at once.
    pub(crate) fn new(is_voter: bool, timers: Timers) -> Link {
        let bytes = if is_voter { ANSWER_BYTES_MAX } else { FETCH_BYTES };
        Link { timers, bytes, timeouts: Backoff::default(), failures: Backoff::default(), discarded: None }
    }

    pub(crate) fn bytes_max(&self) -> usize {
        self.bytes
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.timers.request_timeout * LIMIT_FIRST * self.timeouts.factor(LIMIT_FACTOR_MAX)
    }

    /// Counts a fetch that was not served, and returns the pause after it.
    pub(crate) fn next_pause(&mut self) -> Duration {
        let factor = self.discarded.unwrap_or(0).div_ceil(FETCH_BYTES as u64).clamp(1, PAUSE_FACTOR_MAX);
        self.failures.next_pause(self.timers.retry_backoff, self.timers.fetch_wait() * factor as u32)
    }

    /// A fetch is late. The next one asks for as little as possible, so that it can overtake that one.
    pub(crate) fn note_late(&mut self) {
        self.bytes = BYTES_MIN;
    }

    /// No answer has come. A transport with a timeout of its own may have given up before the limit.
    pub(crate) fn note_failure(&mut self, time: Duration) {
        self.bytes = BYTES_MIN.max(self.bytes / 4);
        if time >= self.timeout() / 2 {
            self.timeouts.fail();
        }
    }

    /// The node could not store the answer.
    pub(crate) fn note_discarded(&mut self, attempt: Attempt) {
        self.bytes = BYTES_MIN.max(attempt.bytes_max / 4);
        self.discarded = self.discarded.max(Some(attempt.reached()));
    }

    /// If an answer arrives within half the request timeout, the next fetch grows to the size that would need that
    /// time.
    pub(crate) fn note_served(&mut self, attempt: Attempt, has_log_changed: bool) {
        let growth = (self.timers.request_timeout / 2).div_duration_f64(attempt.time).min(GROWTH_MAX);
        if growth >= 1.0 {
            self.timeouts.reset();
            self.bytes = self.bytes.max((attempt.bytes as f64 * growth) as usize).min(ANSWER_BYTES_MAX);
        }

        // The first parts of a snapshot that does not fit the disk are no progress.
        self.discarded.take_if(|_| has_log_changed);
        if Some(attempt.reached()) > self.discarded {
            self.failures.reset();
        }
    }
}

impl Attempt {
    fn reached(self) -> u64 {
        self.bytes_before.saturating_add(self.bytes as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(bytes_before: u64) -> Attempt {
        Attempt { bytes_max: FETCH_BYTES, time: Duration::from_millis(10), bytes: FETCH_BYTES, bytes_before }
    }

    #[test]
    fn timeouts_double_the_time_and_shrink_the_size_until_a_quick_answer() {
        let mut link = Link::new(true, Timers::default());
        let attempt = |link: &Link, ms| {
            let bytes_max = link.bytes_max();
            Attempt { bytes_max, time: Duration::from_millis(ms), bytes: bytes_max, bytes_before: 0 }
        };
        let next = |link: &Link| (link.bytes_max() >> 10, link.timeout().as_secs());
        assert_eq!(next(&link), (8192, 16));

        for (ms, expected) in [(16_000, (2048, 32)), (32_000, (512, 64)), (5, (128, 64))] {
            link.note_failure(Duration::from_millis(ms));
            assert_eq!(next(&link), expected);
        }
        for (ms, expected) in [(3000, (128, 64)), (500, (256, 16)), (1, (2048, 16))] {
            link.note_served(attempt(&link, ms), true);
            assert_eq!(next(&link), expected);
        }
        link.note_discarded(attempt(&link, 1));
        assert_eq!(next(&link), (512, 16));
    }

    #[test]
    fn the_pause_grows_while_a_snapshot_fails_at_the_same_place() {
        let mut link = Link::new(false, Timers::default());
        let mut pause_after_transfer = || {
            (0..3).for_each(|number| link.note_served(part(number << 20), false));
            link.note_discarded(part(3 << 20));
            link.next_pause().as_millis()
        };
        assert_eq!([(); 9].map(|()| pause_after_transfer()), [20, 40, 80, 160, 320, 640, 1280, 2000, 2000]);

        link.note_served(part(0), true);
        assert_eq!(link.next_pause().as_millis(), 20);
    }
}
