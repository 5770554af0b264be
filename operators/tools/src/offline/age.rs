//! Whether a copy is recent. One that nobody updates is sound, but of little use.

use std::time::Duration;

/// The clock of a controller may be this much ahead of ours.
const CLOCK_AHEAD_MAX: Duration = Duration::from_secs(60);

/// The newest record of a copy, compared with a limit for its age.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Age {
    /// The time of that record, in milliseconds since 1970. `None` if it is not known.
    pub newest_ms: Option<i64>,
    /// Also true if its time is not known, or is far in the future: a wrong clock must not hide that backups have stopped.
    pub is_too_old: bool,
}

impl Age {
    /// Compares the time of the newest record with `age_max`. `now` is the time since 1970.
    pub fn new(newest_ms: Option<i64>, age_max: Duration, now: Duration) -> Age {
        let now_ms = i64::try_from(now.as_millis()).unwrap_or(i64::MAX);
        let is_recent = |time_ms: i64| {
            let tolerance = if time_ms > now_ms { CLOCK_AHEAD_MAX } else { Duration::ZERO };
            Duration::from_millis(now_ms.abs_diff(time_ms)) <= age_max.saturating_add(tolerance)
        };

        Age { newest_ms, is_too_old: !newest_ms.is_some_and(is_recent) }
    }
}
