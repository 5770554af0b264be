//! Prints data to standard output and messages to standard error.

pub(crate) mod alias;
pub(crate) mod kafka_text;
pub(crate) mod table;
pub(crate) mod time;

use crate::exit::{Exit, Failure};
use clap::ValueEnum;
use indicatif::{ProgressBar, ProgressStyle};
use jiff::Timestamp;
use serde::Serialize;
use serde_json::json;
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
    out: io::BufWriter<io::Stdout>,
}

impl Output {
    /// Output in this format.
    pub(crate) fn new(format: OutputFormat) -> Output {
        Output { format, out: io::BufWriter::new(io::stdout()) }
    }

    /// True for JSON.
    pub(crate) fn is_json(&self) -> bool {
        self.format == OutputFormat::Json
    }

    /// Prints a line of text. Does nothing if the format is JSON.
    pub(crate) fn line(&mut self, text: impl fmt::Display) -> Result<(), Failure> {
        match (self.is_json(), alias::is_unused()) {
            (true, _) => {}
            (false, true) => writeln!(self.out, "{text}")?,
            (false, false) => writeln!(self.out, "{}", alias::in_text(&text.to_string()))?,
        }
        Ok(())
    }

    /// Prints a JSON object. Does nothing if the format is text.
    pub(crate) fn object(&mut self, object: &impl Serialize) -> Result<(), Failure> {
        if self.is_json() {
            // A survey can have a gigabyte, so it is not copied without need.
            if alias::is_unused() {
                serde_json::to_writer(&mut self.out, object).map_err(io::Error::from)?;
            } else {
                let json = serde_json::to_string(object).map_err(io::Error::from)?;
                self.out.write_all(alias::in_json(&json).as_bytes())?;
            }
            self.out.write_all(b"\n")?;
        }
        Ok(())
    }

    /// Writes everything that was printed so far.
    pub(crate) fn flush(&mut self) -> Result<(), Failure> {
        Ok(self.out.flush()?)
    }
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
    let _ = anstream::stderr().write_all(alias::in_text(&line).as_bytes());
}

/// Prints a failure on standard error: the text alone on the first line, so that it can be compared with
/// Kafka's, then the details. With `--output json`, prints one object.
pub(crate) fn report(failure: &Failure, is_json: bool) {
    if failure.exit == Exit::SOUND {
        return;
    }
    if is_json {
        let error = json!({ "name": failure.name, "text": failure.sentence, "details": failure.details });
        let mut object = json!({ "error": error });
        if let Some(time) = message_time() {
            object["time"] = time.to_string().into();
        }
        say_at(None, alias::in_json(&object.to_string()));
        return;
    }
    say(&failure.sentence);
    for line in &failure.details {
        say(format_args!("  {line}"));
    }
}

/// A progress bar for this many bytes on standard error, if that is a terminal.
pub(crate) fn bytes_bar(size: u64) -> ProgressBar {
    let bar = ProgressBar::new(size);
    if let Ok(style) = ProgressStyle::with_template("{bar:40} {bytes}/{total_bytes} {bytes_per_sec} {eta}") {
        bar.set_style(style);
    }
    bar
}
