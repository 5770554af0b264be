//! The mean and the maximum of the last latencies. As in Kafka, they cover 30 to 60 seconds.

use std::time::Duration;

const WINDOW_SECONDS: u64 = 30;

/// All times are those of [`Rt::monotonic`](kraftlog_io::Rt::monotonic).
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct RecentLatencies {
    /// A window with an even number, and one with an odd number.
    windows: [Window; 2],
}

#[derive(Debug, Clone, Copy, Default)]
struct Window {
    number: u64,
    count: u64,
    sum: Duration,
    max: Duration,
}

impl RecentLatencies {
    pub(crate) fn record(&mut self, latency: Duration, now: Duration) {
        let number = now.as_secs() / WINDOW_SECONDS;
        let window = &mut self.windows[(number % 2) as usize];
        if window.number != number {
            *window = Window { number, ..Window::default() };
        }

        window.count += 1;
        window.sum = window.sum.saturating_add(latency);
        window.max = window.max.max(latency);
    }

    /// `None` without a recent latency.
    #[cfg_attr(not(feature = "metrics"), allow(dead_code, reason = "only gauges show it"))]
    pub(crate) fn mean_and_max(&self, now: Duration) -> Option<(Duration, Duration)> {
        let current = now.as_secs() / WINDOW_SECONDS;
        let recent = || self.windows.iter().filter(|window| window.count > 0 && window.number + 1 >= current);

        let max = recent().map(|window| window.max).max()?;
        let sum: Duration = recent().map(|window| window.sum).sum();
        let count: u64 = recent().map(|window| window.count).sum();
        Some((sum.div_f64(count as f64), max))
    }
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;

    #[test]
    fn a_latency_counts_until_the_end_of_the_next_window() {
        let seconds = Duration::from_secs;
        let mut recent = RecentLatencies::default();
        assert_eq!(recent.mean_and_max(seconds(0)), None);

        recent.record(seconds(6), seconds(29));
        recent.record(seconds(2), seconds(30));
        assert_eq!(recent.mean_and_max(seconds(59)), Some((seconds(4), seconds(6))));
        assert_eq!(recent.mean_and_max(seconds(60)), Some((seconds(2), seconds(2))));

        recent.record(seconds(4), seconds(60));
        assert_eq!(recent.mean_and_max(seconds(60)), Some((seconds(3), seconds(4))));
        assert_eq!(recent.mean_and_max(seconds(120)), None);
    }
}
