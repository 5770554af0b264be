//! Points in time for people, and durations of many operations.

use kraftlog_codecs::properties::java_date_utc;
use std::time::Duration;

/// The time and its age, for example `Mon Nov 30 20:31:57 UTC 2026 (5 minutes ago)`. Both are milliseconds since 1970.
pub(crate) fn time_and_age(time_ms: i64, now_ms: i64) -> String {
    format!("{} ({})", java_date_utc(time_ms), age(time_ms, now_ms))
}

pub(crate) fn age(time_ms: i64, now_ms: i64) -> String {
    let seconds = now_ms.saturating_sub(time_ms) / 1000;
    let (count, unit) = match seconds {
        ..0 => return "in the future: the clocks differ".to_owned(),
        0..120 => (seconds, "second"),
        120..7200 => (seconds / 60, "minute"),
        7200..172_800 => (seconds / 3600, "hour"),
        _ => (seconds / 86_400, "day"),
    };
    format!("{count} {unit}{} ago", if count == 1 { "" } else { "s" })
}

/// A latency: in microseconds below one millisecond, otherwise in milliseconds.
pub(crate) fn latency(time: Duration) -> String {
    if time < Duration::from_millis(1) {
        format!("{} µs", time.as_micros())
    } else {
        format!("{:.1} ms", time.as_secs_f64() * 1e3)
    }
}

/// The duration that `rank` of 1,000 operations did not exceed. `sorted` is in ascending order.
pub(crate) fn per_mille(sorted: &[Duration], rank: usize) -> Duration {
    let last = sorted.len().saturating_sub(1);
    sorted.get((sorted.len() * rank / 1000).min(last)).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A user saw `half within 0.0 ms`.
    #[test]
    fn a_short_latency_is_not_zero() {
        for (micros, text) in [(40, "40 µs"), (999, "999 µs"), (1_000, "1.0 ms"), (12_340, "12.3 ms")] {
            assert_eq!(latency(Duration::from_micros(micros)), text);
        }
    }
}
