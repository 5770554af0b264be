//! The output of a dump: collects lines, keeps messages in order with them, and decides the exit status.

use super::kind::Kind;
use super::options::Options;
use super::path::DumpPath;
use super::{json, text};
use crate::base::blocking::Blocking;
use crate::base::exit::{Exit, Failure};
use crate::base::output::say;
use std::fmt;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd;

/// Number of output bytes that are collected before a write.
const OUTPUT_BYTES: usize = 1 << 20;

pub(super) struct Printer<'o> {
    pub(super) options: &'o Options,
    pub(super) out: Vec<u8>,
    stdout: File,
    /// Number of faults that were reported.
    pub(super) findings: u64,
    /// True if a value was left out, because it is or may be a secret.
    pub(super) has_hidden: bool,
    /// The same for the bytes of a record in a WAL or a Raft store.
    pub(super) has_hidden_bytes: bool,
    /// True while it dumps a directory, of which only the records that are not purged are shown.
    pub(super) omits_purged: bool,
    /// True if a file could not be read.
    failed: bool,
    /// True if standard output cannot be written.
    closed: bool,
}

impl<'o> Printer<'o> {
    pub(super) fn new(options: &'o Options) -> Result<Printer<'o>, Failure> {
        // `io::Stdout` would search every buffer for line ends.
        let stdout = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        Ok(Printer {
            options,
            out: Vec::with_capacity(2 * OUTPUT_BYTES),
            stdout,
            findings: 0,
            has_hidden: false,
            has_hidden_bytes: false,
            omits_purged: false,
            failed: false,
            closed: false,
        })
    }

    /// Reports why a file cannot be read, after all output before it. Returns failures of standard output.
    pub(super) fn skip(&mut self, failure: Failure) -> Result<(), Failure> {
        if self.closed {
            return Err(failure);
        }
        self.flush()?;
        self.failed = true;
        crate::base::output::report(&failure, self.options.json);
        Ok(())
    }

    /// Writes the rest of the output and returns the exit status.
    pub(super) fn finish(mut self) -> Result<Exit, Failure> {
        self.flush()?;
        if self.has_hidden && !self.options.hides_all {
            say("note: secrets and values that are not decoded were left out; --show-secrets prints them");
        }
        if self.has_hidden_bytes && !self.options.hides_all {
            say(
                "note: the bytes of the records were left out, because they may contain secrets; --show-secrets prints them",
            );
        }

        Ok(match (self.failed, self.findings > 0) {
            (true, _) => Exit::IO,
            (false, true) => Exit::FINDINGS,
            (false, false) => Exit::SOUND,
        })
    }

    pub(super) fn begin_file(&mut self, path: &DumpPath, size: u64, kind: Kind) -> Result<(), Failure> {
        if self.options.json {
            let name = path.file_name();
            json::file(&mut self.out, &name, size, kind);
            return self.flush_if_full();
        }
        self.text_line(format_args!("Dumping {}", path.display()))?;
        match kind {
            Kind::Log(Some(base_offset)) => {
                self.text_line(format_args!("Log starting offset: {base_offset}"))
            }
            Kind::Checkpoint(end_offset, epoch) | Kind::Part(end_offset, epoch) => {
                self.text_line(format_args!("Snapshot end offset: {end_offset}, epoch: {epoch}"))
            }
            Kind::Bootstrap => self.text_line("KRaft bootstrap snapshot"),
            _ => Ok(()),
        }
    }

    pub(super) fn damage(
        &mut self,
        path: &DumpPath,
        position: u64,
        bytes: u64,
        error: &str,
    ) -> Result<(), Failure> {
        if self.options.json {
            let name = path.file_name();
            json::damage(&mut self.out, &name, position, bytes, error);
            return self.flush_if_full();
        }
        self.text_line(format_args!("Found {bytes} invalid bytes at position {position}: {error}"))
    }

    /// The line of an index entry.
    pub(super) fn entry(&mut self, fields: &[(&'static str, i64)]) -> Result<(), Failure> {
        if self.options.json {
            json::entry(&mut self.out, fields);
        } else {
            text::entry(&mut self.out, fields);
        }
        self.flush_if_full()
    }

    pub(super) fn end_entries(&mut self, entries: u64) -> Result<(), Failure> {
        if self.options.json {
            writeln!(self.out, r#"{{"kind":"end","entries":{entries}}}"#)?;
        }
        self.flush_if_full()
    }

    /// A line of the text; nothing in JSON.
    pub(super) fn text_line(&mut self, line: impl fmt::Display) -> Result<(), Failure> {
        if !self.options.json {
            writeln!(self.out, "{line}")?;
        }
        self.flush_if_full()
    }

    /// Reports a fault on standard error, after all output before it. The exit status will be 1.
    pub(super) fn finding(&mut self, text: impl fmt::Display) {
        self.findings += 1;
        self.note(text);
    }

    /// Kafka's message about a file of another kind.
    pub(super) fn ignore(&mut self, path: &DumpPath) {
        self.note(format_args!("Ignoring unknown file {}", path.display()));
    }

    /// Prints a message on standard error, after all output before it.
    pub(super) fn note(&mut self, text: impl fmt::Display) {
        // If this fails, the next write returns the error.
        let _ = self.flush();
        say(text);
    }

    pub(super) fn flush_if_full(&mut self) -> Result<(), Failure> {
        if self.out.len() >= OUTPUT_BYTES { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), Failure> {
        let result = Blocking(&self.stdout).write_all(&self.out);
        self.out.clear();
        self.out.shrink_to(2 * OUTPUT_BYTES);
        self.closed |= result.is_err();
        Ok(result?)
    }
}
