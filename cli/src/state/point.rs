//! A point of the log, as the user names it.

use jiff::{Span, Timestamp, Zoned, civil, tz::TimeZone};
use std::fmt;
use std::str::FromStr;

/// Explains the values in `--help`.
pub(crate) const HELP: &str = "OFFSET|TIME is the last record to include: an offset, a time (2026-11-30T22:00Z; without a zone \
    it is local time), or an age (90m, 12h, '2 days ago').";

/// The last record to include.
#[derive(Clone, Copy)]
pub(crate) enum Point {
    Offset(i64),
    /// Milliseconds since 1970.
    Time(i64),
}

impl FromStr for Point {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Point, Self::Err> {
        if let Ok(offset) = text.parse() {
            return (0..i64::MAX).contains(&offset).then_some(Point::Offset(offset)).ok_or(HELP);
        }
        let local = |_| TimeZone::system().to_timestamp(text.parse::<civil::DateTime>()?);
        let age = |_| Zoned::now().checked_sub(text.parse::<Span>()?.abs()).map(|time| time.timestamp());
        let time = text.parse::<Timestamp>().or_else(local).or_else(age);
        time.map(|time| Point::Time(time.as_millisecond())).map_err(|_| HELP)
    }
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Point::Offset(offset) => write!(f, "offset {offset}"),
            Point::Time(time_ms) => f.write_str(&utc(time_ms)),
        }
    }
}

/// A time in a form that is a valid point.
pub(super) fn utc(time_ms: i64) -> String {
    let time = Timestamp::from_millisecond(time_ms).ok().filter(|_| time_ms >= 0);
    time.map_or_else(|| "unknown".to_owned(), |time| format!("{time:.3}[UTC]"))
}
