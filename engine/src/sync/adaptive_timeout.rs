//! How long to wait for progress: a time that doubles when it was too short, and halves when it is not needed.

use std::time::Duration;

/// With Kafka's timers, that is about three minutes, in which the largest batch arrives at half a Mbit/s.
const FACTOR_MAX: u32 = 64;
/// A period halves after so many first lengths without a wait that has needed it. With Kafka's timers, that is two
/// minutes, so that a client can repeat its write after a pause.
const LENGTHS_UNTIL_HALVED: u32 = 40;

/// Each `now` is a time of the monotonic clock.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AdaptiveTimeout {
    first: Duration,
    length: Duration,
    needed_at: Duration,
}

/// Where some work is, and since when.
#[derive(Default)]
pub(crate) struct Standstill<T>(Option<(T, Duration)>);

impl<T: PartialEq> Standstill<T> {
    /// Takes the place of the work, if any waits. Returns the time since it was first seen there.
    pub(crate) fn note(&mut self, place: Option<T>, now: Duration) -> Duration {
        let before = self.0.take();
        self.0 = place.map(|place| before.filter(|(seen, _)| *seen == place).unwrap_or((place, now)));
        self.0.as_ref().map_or(Duration::ZERO, |(_, since)| now.saturating_sub(*since))
    }
}

impl AdaptiveTimeout {
    pub(crate) fn new(first: Duration) -> AdaptiveTimeout {
        AdaptiveTimeout { first, length: first, needed_at: Duration::ZERO }
    }

    pub(crate) fn length(&mut self, now: Duration) -> Duration {
        while self.length > self.first && now >= self.needed_at + self.first * LENGTHS_UNTIL_HALVED {
            self.needed_at += self.first * LENGTHS_UNTIL_HALVED;
            self.length = self.first.max(self.length / 2);
        }
        self.length
    }

    /// To be called while something waits without progress. True if that has lasted for the period, which then
    /// doubles.
    pub(crate) fn note_wait(&mut self, waited: Duration, now: Duration) -> bool {
        let length = self.length(now);
        if waited >= length {
            self.cover(length * 2, now);
        }
        if waited > length / 3 {
            self.needed_at = now;
        }
        waited >= length
    }

    /// Makes the period at least as long as a wait that is expected.
    pub(crate) fn cover(&mut self, wait: Duration, now: Duration) {
        if wait > self.length(now) {
            (self.length, self.needed_at) = (wait.min(self.first * FACTOR_MAX), now);
        }
    }

    /// Makes the period no longer than a wait that has been seen to be enough.
    pub(crate) fn cut(&mut self, wait: Duration) {
        self.length = self.length.min(wait).max(self.first);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(count: u64) -> Duration {
        Duration::from_secs(count)
    }

    #[test]
    fn it_doubles_at_each_end_up_to_its_limit() {
        let mut period = AdaptiveTimeout::new(seconds(3));
        let ends = (1..=200).filter(|waited| period.note_wait(seconds(*waited), seconds(*waited)));

        assert_eq!(Vec::from_iter(ends.take(7)), [3, 6, 12, 24, 48, 96, 192]);
        assert_eq!(period.length(seconds(200)), seconds(192));
    }

    #[test]
    fn it_halves_with_time_unless_long_waits_need_it() {
        let mut period = AdaptiveTimeout::new(seconds(3));
        period.cover(seconds(12), seconds(0));

        assert!(!period.note_wait(seconds(5), seconds(40)) && !period.note_wait(seconds(1), seconds(80)));
        assert_eq!(
            [159, 160, 279, 280, 9999].map(|now| period.length(seconds(now)).as_secs()),
            [12, 6, 6, 3, 3]
        );
    }
}
