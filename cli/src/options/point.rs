//! A point of the log, as the user names it.

use crate::base::clock::{local_zone, utc};
use crate::base::output::say;
use jiff::{
    Span, SpanRelativeTo, Timestamp, ZonedDateTime, civil::DateTime, fmt::temporal::Pieces, tz::TimeZone,
};
use kraftlog_core::Offset;
use kraftlog_tools::offline;
use regex_lite::Regex;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// Explains the values in `--help`.
pub(crate) const HELP: &str = "OFFSET|TIME is the last record to include: an offset, a time (2026-11-30T22:00Z; without a zone \
    it is local time), or an age (90m, 12h, '2 days ago').";
/// For a value that is not valid. It can be the start of a range, too.
const FORMS: &str = "write an offset, a time (2026-11-30T22:00Z; without a zone it is local time), or an age (90m, 12h, '2 days ago')";
const WITH_OFFSET: &str = "write the time with its offset and no zone, such as 2026-11-30T23:00+01:00";

/// The last record to include.
#[derive(Clone, Copy)]
pub(crate) enum Point {
    Offset(i64),
    /// Milliseconds since 1970.
    Time(i64),
}

/// The end of a range. A time includes all of the unit that was typed: `2026-11-30` ends with that day, and `22:00` with that minute.
#[derive(Clone, Copy)]
pub(crate) struct Until(pub(crate) Point);

impl FromStr for Point {
    type Err = String;

    /// Prints a warning if a change of the clocks makes the time ambiguous.
    fn from_str(text: &str) -> Result<Point, String> {
        parse(text).map(|(first, _)| first)
    }
}

impl FromStr for Until {
    type Err = String;

    fn from_str(text: &str) -> Result<Until, String> {
        parse(text).map(|(_, last)| Until(last))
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

/// [`HELP`] with more details, for the commands that show a state.
pub(crate) fn long_help() -> String {
    format!(
        "{HELP} A time can also be written as '2026-11-30 23:00', and can end with a zone such as [Europe/Berlin]. The state at a time ends \
         before the first batch that is newer. An offset after the end of the log is an error. A time after the end gives the state at the \
         end, with a warning."
    )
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

/// The first and the last point that a text means. They differ only for a time with a date.
fn parse(text: &str) -> Result<(Point, Point), String> {
    if let Ok(offset) = text.parse() {
        let point = Point::Offset(offset);
        return (0..i64::MAX).contains(&offset).then_some((point, point)).ok_or_else(|| FORMS.to_owned());
    }

    let text = &in_iso_form(text);
    let Ok(pieces) = Pieces::parse(text) else {
        let point = Point::Time(age(text)?.as_millisecond());
        return Ok((point, point));
    };

    let start = time(text, &pieces)?;
    let first_ms = start.timestamp().as_millisecond();
    let next_ms = if pieces.time().is_some() {
        first_ms + unit_ms(text)
    } else {
        // A day has 23 or 25 hours if the clocks are changed.
        let tomorrow = start.tomorrow().and_then(|day| day.start_of_day());
        tomorrow.map_or(first_ms + 1, |day| day.timestamp().as_millisecond())
    };
    Ok((Point::Time(first_ms), Point::Time(next_ms - 1)))
}

/// People leave out the zero before an hour, and `date` and `git` print a blank before the offset.
fn in_iso_form(text: &str) -> String {
    let usual = Regex::new(r"^(\d{4}-\d\d-\d\d[Tt ]) *(\d\d?)(:[\d:.,]+) *(Z|UTC|[+-][\d:]+)?$");
    let Some(parts) = usual.expect("the expression is valid").captures(text) else { return text.to_owned() };

    let offset = parts.get(4).map_or("", |offset| offset.as_str()).replace("UTC", "Z");
    format!("{}{:0>2}{}{offset}", &parts[1], &parts[2], &parts[3])
}

/// The length of the last unit in a date with a time.
fn unit_ms(text: &str) -> i64 {
    let (_, time) = text.split_once(['T', 't', ' ']).unwrap_or_default();
    let clock = time.chars().take_while(|c| c.is_ascii_digit() || ":.,".contains(*c));

    match clock.filter(char::is_ascii_digit).count() {
        2 => 3_600_000,
        4 => 60_000,
        6 => 1_000,
        7 => 100,
        8 => 10,
        _ => 1,
    }
}

fn time(text: &str, pieces: &Pieces<'_>) -> Result<ZonedDateTime, String> {
    let has_zone = pieces.time_zone_annotation().is_some();
    // The form that we print needs no database of zones.
    if pieces.offset().is_some() && (!has_zone || text.ends_with("Z[UTC]")) {
        return text
            .parse()
            .map(|time: Timestamp| time.to_zoned_datetime(TimeZone::UTC))
            .map_err(|_| FORMS.to_owned());
    }

    let zoned = if has_zone {
        text.parse::<ZonedDateTime>().map_err(|error| format!("{error}; {WITH_OFFSET}"))?
    } else {
        let zone = local_zone().map_err(|unknown| format!("{unknown}; {WITH_OFFSET}"))?;
        zone.to_zoned_datetime(typed(pieces)).map_err(|_| FORMS)?
    };

    if pieces.offset().is_none() && zoned.time_zone().to_ambiguous_timestamp(typed(pieces)).is_ambiguous() {
        let taken = zoned.timestamp().display_with_offset(zoned.offset());
        say(format_args!(
            "warning: the clocks were changed, so {text} exists twice or not at all; it is taken as {taken}. For another time, {WITH_OFFSET}"
        ));
    }
    Ok(zoned)
}

fn typed(pieces: &Pieces<'_>) -> DateTime {
    pieces.date().to_datetime(pieces.time().unwrap_or_default())
}

fn age(text: &str) -> Result<Timestamp, String> {
    // As a span, 14:30:00 would be 14.5 hours.
    if text.contains(':') && !text.contains(char::is_alphabetic) {
        let has_date = text.split(':').next().is_some_and(|start| start.trim().contains(' '));
        let why = if has_date {
            "this is no valid date and time"
        } else {
            "a time needs its date, and an age its unit"
        };
        return Err(format!("{why}; {FORMS}"));
    }
    let time = text.parse::<Span>().and_then(|span| ZonedDateTime::now().checked_sub(span.abs()));
    time.map(|time| time.timestamp()).map_err(|_| FORMS.to_owned())
}
