//! The time of this machine, points in time for people, and durations of many operations.

use jiff::{Timestamp, tz::TimeZone};
use kraftlog_codecs::properties::java_date_utc;
use std::sync::LazyLock;
use std::time::Duration;

static SHOWN_ZONE: LazyLock<TimeZone> = LazyLock::new(|| local_zone().unwrap_or(TimeZone::UTC));

/// Milliseconds since 1970.
pub(crate) fn now_ms() -> i64 {
    Timestamp::now().as_millisecond()
}

/// A machine without any setting has UTC.
pub(crate) fn local_zone() -> Result<TimeZone, String> {
    TimeZone::try_system().or_else(|_| match std::env::var_os("TZ") {
        Some(name) => Err(format!("this machine does not know the time zone TZ={}", name.display())),
        None => Ok(TimeZone::UTC),
    })
}

/// A time in a form that is a valid point.
pub(crate) fn utc(time_ms: i64) -> String {
    known(time_ms).map_or_else(|| "unknown".to_owned(), |time| format!("{time:.3}[UTC]"))
}

/// The same as RFC 3339.
pub(crate) fn rfc_3339(time_ms: i64) -> Option<String> {
    known(time_ms).map(|time| format!("{time:.3}"))
}

/// A time in seconds, as a user of this machine would type it.
pub(crate) fn local_time(time_ms: i64) -> String {
    let Some(time) = known(time_ms) else { return "an unknown time".to_owned() };
    format!("{:.0}", SHOWN_ZONE.to_datetime(time)).replacen('T', " ", 1)
}

/// The zone of [`local_time`].
pub(crate) fn local_zone_name() -> String {
    SHOWN_ZONE.iana_name().map_or_else(|| "the zone of this machine".to_owned(), str::to_owned)
}

fn known(time_ms: i64) -> Option<Timestamp> {
    Timestamp::from_millisecond(time_ms).ok().filter(|_| time_ms >= 0)
}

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
