//! Back off until there is progress: each failure doubles the next pause or limit, up to a bound.

use std::time::Duration;

/// The failures in a row.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct Backoff(u32);

impl Backoff {
    pub(crate) fn fail(&mut self) {
        self.0 = self.0.saturating_add(1);
    }

    pub(crate) fn reset(&mut self) {
        self.0 = 0;
    }

    pub(crate) fn failures(self) -> u32 {
        self.0
    }

    pub(crate) fn factor(self, max: u32) -> u32 {
        2_u32.saturating_pow(self.0).min(max)
    }

    /// Counts a failure, and returns the pause after it.
    pub(crate) fn next_pause(&mut self, first: Duration, max: Duration) -> Duration {
        let doubled = first.max(Duration::from_millis(1)).saturating_mul(self.factor(u32::MAX));
        self.fail();
        doubled.min(max).max(first)
    }
}
