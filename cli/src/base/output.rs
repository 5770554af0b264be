//! Prints data to standard output and messages to standard error.

use crate::base::blocking::Blocking;
use crate::base::exit::{Exit, Failure};
use clap::ValueEnum;
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;
use std::fmt;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

static HAS_TIMES: AtomicBool = AtomicBool::new(false);

/// Format of the result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum OutputFormat {
    /// Text.
    #[value(alias = "text")]
    Human,
    /// JSON: one object, or one object per line.
    Json,
}

/// Standard output of one command.
pub(crate) struct Output {
    format: OutputFormat,
    out: io::BufWriter<Blocking<io::Stdout>>,
}

#[derive(Serialize)]
struct FailureView<'a> {
    error: ErrorView<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    time: Option<String>,
}

#[derive(Serialize)]
struct ErrorView<'a> {
    name: &'a str,
    text: &'a str,
    details: &'a [String],
}

impl Output {
    /// Output in this format.
    pub(crate) fn new(format: OutputFormat) -> Output {
        Output { format, out: io::BufWriter::new(Blocking(io::stdout())) }
    }

    /// True for JSON.
    pub(crate) fn is_json(&self) -> bool {
        self.format == OutputFormat::Json
    }

    /// Prints a line of text. Does nothing if the format is JSON.
    pub(crate) fn line(&mut self, text: impl fmt::Display) -> Result<(), Failure> {
        if !self.is_json() {
            writeln!(self.out, "{text}")?;
        }
        Ok(())
    }

    /// Prints a JSON object with sorted keys. Does nothing if the format is text.
    pub(crate) fn object(&mut self, view: &impl Serialize) -> Result<(), Failure> {
        if !self.is_json() {
            return Ok(());
        }
        self.object_as_it_is(&sorted(view)?)
    }

    /// The same with the keys in the order of the type. It needs no copy, so it suits a survey of a gigabyte, or a million objects.
    pub(crate) fn object_as_it_is(&mut self, view: &impl Serialize) -> Result<(), Failure> {
        if self.is_json() {
            serde_json::to_writer(&mut self.out, view).map_err(io::Error::from)?;
            self.out.write_all(b"\n")?;
        }
        Ok(())
    }

    /// Writes everything that was printed so far.
    pub(crate) fn flush(&mut self) -> Result<(), Failure> {
        Ok(self.out.flush()?)
    }
}

/// The keys of a `Value` are sorted.
pub(crate) fn sorted(view: &impl Serialize) -> Result<Value, Failure> {
    Ok(serde_json::to_value(view).map_err(io::Error::from)?)
}

/// From now on, each message of this process begins with its time.
#[cfg(feature = "observe")]
pub(crate) fn add_time_to_messages() {
    HAS_TIMES.store(true, Ordering::Relaxed);
}

/// When something has happened. It is printed in UTC, with milliseconds.
#[derive(Clone, Copy)]
pub(crate) struct MessageTime(Timestamp);

impl fmt::Display for MessageTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.3}", self.0)
    }
}

/// The time for a message of now, if messages have one.
pub(crate) fn message_time() -> Option<MessageTime> {
    HAS_TIMES.load(Ordering::Relaxed).then(|| MessageTime(Timestamp::now()))
}

/// Prints a message on standard error. An error here is ignored.
pub(crate) fn say(text: impl fmt::Display) {
    say_at(message_time(), text);
}

/// As [`say`], for something that has happened earlier.
pub(crate) fn say_at(time: Option<MessageTime>, text: impl fmt::Display) {
    let line = time.map_or_else(|| format!("{text}\n"), |time| format!("{time} {text}\n"));
    let _ = anstream::stderr().write_all(line.as_bytes());
}

/// Prints a failure on standard error: the text alone on the first line, so that it can be compared with
/// Kafka's, then the details. With `--output json`, prints one object.
pub(crate) fn report(failure: &Failure, is_json: bool) {
    if failure.exit == Exit::SOUND {
        return;
    }

    if is_json {
        let error = ErrorView { name: failure.name, text: &failure.sentence, details: &failure.details };
        let view = FailureView { error, time: message_time().map(|time| time.to_string()) };
        return say_at(None, sorted(&view).unwrap_or_default());
    }

    say(&failure.sentence);
    for line in &failure.details {
        say(format_args!("  {line}"));
    }
}
