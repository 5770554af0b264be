//! The size and the time limit of a fetch, from what its link has carried. No I/O.
//!
//! A smaller request does not help with one large batch. So a timeout also doubles the next limit.

use super::timers::Timers;
use crate::sync::backoff::Backoff;
use crate::values::config::ANSWER_BYTES_MAX;
use std::time::Duration;

/// What a Kafka node asks for by default.
pub(crate) const FETCH_BYTES: usize = 1 << 20;
const BYTES_MIN: usize = 16 << 10;
/// With Kafka's timers, the largest batch then arrives at half a Mbit/s.
const LIMIT_FACTOR_MAX: u32 = 64;
/// One answer says little about a much larger one.
const GROWTH_MAX: f64 = 8.0;

pub(crate) struct Link {
    bytes: usize,
    request_timeout: Duration,
    timeouts: Backoff,
}

impl Link {
    /// Each commit waits for the voters, and they are few. Hundreds of observers can begin at once.
    pub(crate) fn new(is_voter: bool, timers: &Timers) -> Link {
        let bytes = if is_voter { ANSWER_BYTES_MAX } else { FETCH_BYTES };
        Link { bytes, request_timeout: timers.request_timeout, timeouts: Backoff::default() }
    }

    pub(crate) fn bytes_max(&self, configured: Option<usize>) -> usize {
        self.bytes.min(configured.unwrap_or(usize::MAX))
    }

    pub(crate) fn limit(&self) -> Duration {
        self.request_timeout * self.timeouts.factor(LIMIT_FACTOR_MAX)
    }

    /// No answer has come in this time, or it could not be stored.
    pub(crate) fn fail(&mut self, asked: usize, time: Duration) {
        self.bytes = BYTES_MIN.max(asked / 4);
        if time >= self.limit() / 2 {
            self.timeouts.fail();
        }
    }

    /// An answer is quick in half the request timeout. After a full one, the next may take that long.
    pub(crate) fn succeed(&mut self, bytes: usize, time: Duration) {
        let growth = (self.request_timeout / 2).div_duration_f64(time).min(GROWTH_MAX);
        if growth >= 1.0 {
            self.timeouts.reset();
            self.bytes = self.bytes.max((bytes as f64 * growth) as usize).min(ANSWER_BYTES_MAX);
        }
    }
}
