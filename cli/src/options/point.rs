//! A point of the log, as the user names it.

use crate::base::clock::{local_zone, utc};
use crate::base::output::say;
use jiff::{Span, SpanRelativeTo, Timestamp, Zoned, civil::DateTime, fmt::temporal::Pieces};
use kraftlog::{Offset, offline};
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// Explains the values in `--help`.
pub(crate) const HELP: &str = "OFFSET|TIME is the last record to include: an offset, a time (2026-11-30T22:00Z; without a zone \
    it is local time), or an age (90m, 12h, '2 days ago').";
const WITH_OFFSET: &str = "write the time with its offset and no zone, such as 2026-11-30T23:00+01:00";

/// The last record to include.
#[derive(Clone, Copy)]
pub(crate) enum Point {
    Offset(i64),
    /// Milliseconds since 1970.
    Time(i64),
}

impl FromStr for Point {
    type Err = String;

    /// Prints a warning if a change of the clocks makes the time ambiguous.
    fn from_str(text: &str) -> Result<Point, String> {
        if let Ok(offset) = text.parse() {
            return (0..i64::MAX)
                .contains(&offset)
                .then_some(Point::Offset(offset))
                .ok_or_else(|| HELP.to_owned());
        }
        let time = match Pieces::parse(text) {
            Ok(pieces) => time(text, &pieces)?,
            Err(_) => age(text)?,
        };
        Ok(Point::Time(time.as_millisecond()))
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

impl From<Point> for offline::Point {
    fn from(point: Point) -> offline::Point {
        match point {
            Point::Offset(offset) => offline::Point::Offset(Offset(offset)),
            Point::Time(time_ms) => offline::Point::TimeMs(time_ms),
        }
    }
}

impl Point {
    /// A text that means the same point later, and in every time zone.
    pub(crate) fn argument(self) -> String {
        match self {
            Point::Offset(offset) => offset.to_string(),
            Point::Time(time_ms) => utc(time_ms),
        }
    }
}

/// Without a point, a log is read to its end.
pub(crate) fn or_end(point: Option<Point>) -> offline::Point {
    point.map_or(offline::Point::End, offline::Point::from)
}

/// For a message.
pub(crate) fn name_or_end(point: Option<Point>) -> String {
    point.map_or_else(|| "its end".to_owned(), |point| point.to_string())
}

/// A length of time, written as an age is.
pub(crate) fn duration(text: &str) -> Result<Duration, &'static str> {
    let span = text.parse::<Span>().ok().filter(|span| span.is_positive() && !text.contains(':'));
    let exact = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
    exact
        .map(|exact| exact.unsigned_abs())
        .ok_or("write a number above zero and its unit, such as 90s, 15m, 12h, or 30d")
}

fn time(text: &str, pieces: &Pieces<'_>) -> Result<Timestamp, String> {
    let has_zone = pieces.time_zone_annotation().is_some();
    // The form that we print needs no database of zones.
    if pieces.offset().is_some() && (!has_zone || text.ends_with("Z[UTC]")) {
        return text.parse().map_err(|_| HELP.to_owned());
    }

    let zoned = if has_zone {
        text.parse::<Zoned>().map_err(|error| format!("{error}; {WITH_OFFSET}"))?
    } else {
        let zone = local_zone().map_err(|unknown| format!("{unknown}; {WITH_OFFSET}"))?;
        zone.to_zoned(typed(pieces)).map_err(|_| HELP)?
    };

    if pieces.offset().is_none() && zoned.time_zone().to_ambiguous_timestamp(typed(pieces)).is_ambiguous() {
        let taken = zoned.timestamp().display_with_offset(zoned.offset());
        say(format_args!(
            "warning: the clocks were changed, so {text} exists twice or not at all; it is taken as {taken}. For another time, {WITH_OFFSET}"
        ));
    }
    Ok(zoned.timestamp())
}

fn typed(pieces: &Pieces<'_>) -> DateTime {
    pieces.date().to_datetime(pieces.time().unwrap_or_default())
}

fn age(text: &str) -> Result<Timestamp, String> {
    // As a span, 14:30:00 would be 14.5 hours.
    if text.contains(':') && !text.contains(char::is_alphabetic) {
        return Err(format!("a time needs its date, and an age its unit. {HELP}"));
    }
    let time = text.parse::<Span>().and_then(|span| Zoned::now().checked_sub(span.abs()));
    time.map(|time| time.timestamp()).map_err(|_| HELP.to_owned())
}
