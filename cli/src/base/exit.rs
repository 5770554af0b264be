//! Exit statuses, and the errors that lead to them.
//!
//! The five commands of `kafka-storage` exit with 0 or 1, as in Kafka; the others use all statuses below.
//! If the reader of standard output closes the pipe, the command has succeeded, unless it has a verdict.

use std::fmt;
use std::io;
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

/// The exit status of the process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Exit(u8);

impl Exit {
    /// Success, no findings.
    pub(crate) const SOUND: Exit = Exit(0);
    /// The command has findings, or a command of kafka-storage failed.
    pub(crate) const FINDINGS: Exit = Exit(1);
    /// The command line is not valid.
    pub(crate) const USAGE: Exit = Exit(2);
    /// An I/O operation failed.
    pub(crate) const IO: Exit = Exit(3);
    /// A running node uses the directory.
    pub(crate) const LOCKED: Exit = Exit(4);
    /// The command would be unsafe.
    pub(crate) const REFUSED: Exit = Exit(5);
    /// Nothing wrong was found, but backups could not be replayed.
    #[cfg(feature = "observe")]
    pub(crate) const NOT_REPLAYED: Exit = Exit(6);

    /// Ends the process, from any thread.
    #[cfg(feature = "observe")]
    pub(crate) fn now(self) -> ! {
        std::process::exit(self.0.into())
    }

    /// For a status that is a verdict: a closed pipe must not turn it into success.
    pub(crate) fn after(self, printed: Result<(), Failure>) -> Result<Exit, Failure> {
        match printed {
            Ok(()) => Ok(self),
            Err(closed) if closed.exit == Exit::SOUND => {
                Err(Failure::new(self, closed.name, "the output was closed before its end"))
            }
            Err(failure) => Err(failure),
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit.0)
    }
}

/// Why a command failed: one sentence, lines with details, and the exit status.
#[derive(Debug)]
pub(crate) struct Failure {
    /// Printed unchanged, because it may be a text of Kafka.
    pub(crate) sentence: String,
    /// Printed after the sentence, one per line.
    pub(crate) details: Vec<String>,
    /// The exit status.
    pub(crate) exit: Exit,
    /// Short name for programs, printed with `--output json`.
    pub(crate) name: &'static str,
    /// The value of the option that was refused, to find its line in an argument file. It is never printed.
    pub(crate) value: Option<String>,
}

impl Failure {
    /// A failure without details.
    pub(crate) fn new(exit: Exit, name: &'static str, sentence: impl fmt::Display) -> Failure {
        Failure { sentence: sentence.to_string(), details: Vec::new(), exit, name, value: None }
    }

    /// A mistake on the command line.
    pub(crate) fn usage(sentence: impl fmt::Display) -> Failure {
        Failure::new(Exit::USAGE, "UsageError", sentence)
    }

    /// A failure whose sentence contains the error and its causes.
    pub(crate) fn of(exit: Exit, name: &'static str, error: &dyn std::error::Error) -> Failure {
        Failure::new(exit, name, chain(error))
    }

    /// The same failure with the only status that the commands of kafka-storage have for one.
    pub(crate) fn with_kafka_status(self) -> Failure {
        Failure { exit: Exit::FINDINGS, ..self }
    }

    /// Adds details.
    pub(crate) fn with(mut self, details: impl IntoIterator<Item = String>) -> Failure {
        self.details.extend(details);
        self
    }
}

impl From<io::Error> for Failure {
    /// Converts errors of standard output only. For other errors, the sentence must contain the path.
    fn from(error: io::Error) -> Failure {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Failure::new(Exit::SOUND, "ClosedPipe", ""),
            _ => Failure::new(Exit::IO, "IoError", format!("could not write to standard output: {error}")),
        }
    }
}

/// A failure for a file that the user has named. `what` is a verb.
pub(crate) fn io_failure(path: &Path, what: &str, error: &io::Error) -> Failure {
    let cause = kraftlog_core::settings::FileFault::dangling_link(path).map(|fault| fault.to_string());
    Failure::new(Exit::IO, "IoError", format!("could not {what} {}: {error}", path.display())).with(cause)
}

/// What the user can do about an error of the operating system, if one is among the causes.
pub(crate) fn next_step(error: &(dyn std::error::Error + 'static)) -> Option<String> {
    io_cause(error).and_then(advice).map(str::to_owned)
}

/// The error of the operating system among the causes.
pub(crate) fn io_cause<'e>(error: &'e (dyn std::error::Error + 'static)) -> Option<&'e io::Error> {
    let mut next = Some(error);
    while let Some(error) = next {
        let shared = error.downcast_ref::<Arc<io::Error>>().map(AsRef::as_ref);
        if let Some(cause) = shared.or_else(|| error.downcast_ref::<io::Error>()) {
            return Some(cause);
        }
        next = error.source();
    }
    None
}

fn advice(cause: &io::Error) -> Option<&'static str> {
    match cause.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            Some("free some space there, or raise the limit, and run the command again")
        }
        io::ErrorKind::FileTooLarge => {
            Some("raise the limit on the size of files (`ulimit -f`), and run the command again")
        }
        io::ErrorKind::ReadOnlyFilesystem => {
            Some("mount the file system for writing, or use another directory")
        }
        io::ErrorKind::PermissionDenied => {
            Some("run the command as the user that owns the directory, or as one of its group")
        }
        io::ErrorKind::NotADirectory => Some("a part of this path is a file; name a directory"),
        _ => None,
    }
}

/// An error and its causes in one line, without repetitions.
pub(crate) fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        let more = cause.to_string();
        if !text.contains(&more) {
            text.push_str(": ");
            text.push_str(&more);
        }
        next = cause.source();
    }
    text
}
