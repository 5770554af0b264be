//! `--max-age`: a copy that nobody updates is sound, but of little use.

use crate::output::time::time_and_age;
use std::time::Duration;

/// The verdict.
pub(crate) const TOO_OLD: &str = "too old";

/// Says why, if the newest record is older than `max_age`, or if its time is not known.
pub(crate) fn too_old(newest_ms: Option<i64>, max_age: Option<Duration>, now_ms: i64) -> Option<String> {
    let max_ms = i64::try_from(max_age?.as_millis()).unwrap_or(i64::MAX);
    let Some(time) = newest_ms else {
        return Some("there is no record whose age can be compared with --max-age".to_owned());
    };
    // A wrong clock must not hide that backups have stopped.
    (now_ms.abs_diff(time) > max_ms.unsigned_abs() + if time > now_ms { 60_000 } else { 0 }).then(|| {
        format!("the newest record is from {}, which is outside of --max-age", time_and_age(time, now_ms))
    })
}
