//! A histogram of latencies. Threads record without a lock and without an allocation.
//!
//! Each bucket ends at a power of two of microseconds, so a quantile is at most twice too high.

use crate::sync::{AtomicU64, Ordering};
use std::time::Duration;

/// The last bucket but one ends at 2^26 microseconds, 67 seconds. The last one has no end.
const BUCKETS: usize = 28;

/// Latencies that are still being recorded.
#[derive(Debug)]
pub(crate) struct Latencies {
    counts: [AtomicU64; BUCKETS],
    nanos: AtomicU64,
}

impl Latencies {
    pub(crate) fn new() -> Latencies {
        Latencies { counts: std::array::from_fn(|_| AtomicU64::new(0)), nanos: AtomicU64::new(0) }
    }

    pub(crate) fn record(&self, latency: Duration) {
        self.record_many(latency, 1);
    }

    pub(crate) fn record_many(&self, latency: Duration, count: u64) {
        let nanos = u64::try_from(latency.as_nanos()).unwrap_or(u64::MAX);
        self.counts[bucket(nanos)].fetch_add(count, Ordering::Relaxed);
        self.nanos.fetch_add(nanos.saturating_mul(count), Ordering::Relaxed);
    }

    pub(crate) fn read(&self) -> LatencyHistogram {
        LatencyHistogram {
            counts: std::array::from_fn(|at| self.counts[at].load(Ordering::Relaxed)),
            sum: Duration::from_nanos(self.nanos.load(Ordering::Relaxed)),
        }
    }
}

/// The first bucket whose end is not below this latency.
fn bucket(nanos: u64) -> usize {
    let micros = nanos.div_ceil(1000).max(1);
    let bits = u64::BITS - (micros - 1).leading_zeros();
    (bits as usize).min(BUCKETS - 1)
}

/// The end of a bucket; `None` for the last one.
fn end(bucket: usize) -> Option<Duration> {
    (bucket < BUCKETS - 1).then(|| Duration::from_micros(1 << bucket))
}

/// Latencies until one moment: how many there were, and how long they took.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LatencyHistogram {
    counts: [u64; BUCKETS],
    sum: Duration,
}

impl LatencyHistogram {
    /// Number of recorded latencies.
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// All recorded latencies together.
    pub fn sum(&self) -> Duration {
        self.sum
    }

    /// The latency that this part of all recorded ones did not exceed, for example 0.99, rounded up to a power of two of
    /// microseconds. `None` if nothing was recorded, or if the latency was above 67 seconds.
    pub fn quantile(&self, part: f64) -> Option<Duration> {
        let count = self.count();
        let wanted = (count as f64 * part.clamp(0.0, 1.0)).ceil().max(1.0);
        self.buckets().find(|(_, below)| count > 0 && *below as f64 >= wanted).and_then(|(end, _)| end)
    }

    /// The end of each bucket, and how many latencies did not exceed it. The last bucket has no end and contains all.
    pub fn buckets(&self) -> impl Iterator<Item = (Option<Duration>, u64)> + '_ {
        let counts = self.counts.iter().enumerate();
        counts.scan(0, |below, (at, count)| {
            *below += count;
            Some((end(at), *below))
        })
    }
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;

    #[test]
    fn each_latency_is_in_the_first_bucket_that_does_not_end_before_it() {
        for (nanos, micros) in [
            (0, Some(1)),
            (1000, Some(1)),
            (1001, Some(2)),
            (2000, Some(2)),
            (2001, Some(4)),
            (1_000_000, Some(1024)),
            (67_108_864_000, Some(1 << 26)),
            (67_108_864_001, None),
            (u64::MAX, None),
        ] {
            assert_eq!(end(bucket(nanos)), micros.map(Duration::from_micros), "{nanos} ns");
        }
    }

    #[test]
    fn quantiles_are_the_ends_of_buckets() {
        let latencies = Latencies::new();
        assert_eq!(latencies.read().quantile(0.5), None);
        for micros in [3, 3, 3, 3, 3, 3, 3, 3, 3, 900] {
            latencies.record(Duration::from_micros(micros));
        }
        let read = latencies.read();
        assert_eq!((read.count(), read.sum()), (10, Duration::from_micros(927)));
        for (part, micros) in [(0.0, 4), (0.5, 4), (0.9, 4), (0.91, 1024), (1.0, 1024)] {
            assert_eq!(read.quantile(part), Some(Duration::from_micros(micros)), "{part}");
        }
        assert_eq!(read.buckets().last(), Some((None, 10)));
    }
}
