//! Chooses the back end for a directory, and reports the reason.
//!
//! `Auto` never measures, so it makes the same choice on each run. It uses the table in `file_system.rs`. Nothing is written to
//! the directory.

pub use crate::refusal::UringRefusal;

use crate::error::{IoError, with_causes};
use crate::file_system::FileSystem;
use crate::system::Route;
use crate::uring;
use std::ffi::OsString;
use std::fmt;
use std::path::Path;

/// The environment variable that [`BackendChoice::from_env_or`] reads.
pub const BACKEND_ENV: &str = "KRAFTLOG_IO";

/// The back end of lanes on threads. A [task](crate::LocalExecutor) appends through the ring of its runtime
/// only with `Uring`, and otherwise through a helper thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
#[doc(alias("io_uring"))]
pub enum BackendChoice {
    /// The faster way for each kind of work: io_uring for syncs and reads that wait for the disk [`together`](crate::together()),
    /// and plain calls for all others. It is the same as `Portable` without io_uring, under a seccomp filter, and on file systems
    /// for which no gain was measured. The [report](BackendReport) says which case applies.
    #[default]
    Auto,
    /// Blocking system calls on the thread that runs the lane.
    Portable,
    /// io_uring for reads, writes, syncs, and changes of names. An error if it is not available.
    Uring,
}

impl BackendChoice {
    /// The value of `KRAFTLOG_IO` (`auto`, `portable`, or `uring`), or `default` if it is not set or empty.
    ///
    /// # Errors
    /// [`BackendError::UnknownChoice`] for any other value.
    pub fn from_env_or(default: BackendChoice) -> Result<BackendChoice, BackendError> {
        BackendChoice::parse_or(std::env::var_os(BACKEND_ENV), default)
    }

    fn parse_or(value: Option<OsString>, default: BackendChoice) -> Result<BackendChoice, BackendError> {
        let Some(value) = value else { return Ok(default) };
        match value.to_str() {
            Some("") => Ok(default),
            Some("auto") => Ok(BackendChoice::Auto),
            Some("portable") => Ok(BackendChoice::Portable),
            Some("uring") => Ok(BackendChoice::Uring),
            _ => Err(BackendError::UnknownChoice { value: value.to_string_lossy().into_owned() }),
        }
    }
}

/// The chosen back end. `Display` is one line for people.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackendReport {
    /// The back end of appends: `portable` or `uring`, like [`Disk::backend`](crate::Disk::backend).
    pub backend: &'static str,
    /// What runs where, or why; `None` if the back end that the caller chose does everything.
    pub reason: Option<String>,
}

impl BackendReport {
    /// The back end that an open of `dir` with `choice` would use. Writes nothing.
    ///
    /// # Errors
    /// Errors of [`ThreadRt::open`](crate::ThreadRt::open).
    pub fn expected(dir: &Path, choice: BackendChoice) -> Result<BackendReport, BackendError> {
        Ok(choose(dir, choice)?.1)
    }
}

impl fmt::Display for BackendReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.reason {
            Some(reason) => write!(f, "{} ({reason})", self.backend),
            None => write!(f, "{} (as configured)", self.backend),
        }
    }
}

/// Why no back end is available.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum BackendError {
    /// io_uring was chosen, but it is not available. That can be [temporary](BackendError::is_shortage).
    #[error("io_uring is not available{} use `auto` or `portable`", if reason.is_shortage() { " at the moment; try again, or" } else { ";" })]
    Unsupported {
        /// The reason.
        #[source]
        reason: UringRefusal,
    },
    /// `KRAFTLOG_IO` names an unknown back end.
    #[error("KRAFTLOG_IO is `{value}`; use `auto`, `portable`, or `uring`")]
    UnknownChoice {
        /// The value.
        value: String,
    },
    /// The directory could not be read, or a thread could not start.
    #[error(transparent)]
    Io(#[from] IoError),
}

impl BackendError {
    /// True if file handles, threads, or memory are short, so that a later attempt may work.
    pub fn is_shortage(&self) -> bool {
        match self {
            BackendError::Unsupported { reason } => reason.is_shortage(),
            BackendError::Io(cause) => cause.is_shortage(),
            BackendError::UnknownChoice { .. } => false,
        }
    }
}

/// Chooses the back end for a directory. A refusal is not remembered: each choice tries again.
pub(crate) fn choose(dir: &Path, choice: BackendChoice) -> Result<(Route, BackendReport), BackendError> {
    let (route, reason) = match choice {
        BackendChoice::Portable => (Route::Plain, None),
        BackendChoice::Uring => {
            match uring::shared().map_err(|reason| BackendError::Unsupported { reason })? {
                (ring, true) => (Route::Ring(ring), None),
                (ring, false) => {
                    (Route::RingForReads(ring), Some("only for reads; writes need Linux 5.12".to_owned()))
                }
            }
        }
        BackendChoice::Auto => {
            let (ring, reason) =
                decide(FileSystem::at(dir)?, seccomp_risk(), uring::test_kernel, uring::shared);
            (ring.map_or(Route::Plain, Route::RingIfTogether), Some(reason))
        }
    };
    let backend = route.backend();
    Ok((route, BackendReport { backend, reason }))
}

/// The rule of `Auto`: the ring, if it is used, and the reason. It cannot fail: a problem with io_uring becomes the reason.
fn decide<R>(
    at: FileSystem,
    risk: Option<&str>,
    test: impl FnOnce() -> Result<bool, UringRefusal>,
    start: impl FnOnce() -> Result<(R, bool), UringRefusal>,
) -> (Option<R>, String) {
    if let Some(risk) = risk {
        return (None, format!("io_uring is not tried, because {risk}"));
    }
    let name = at.name;
    let reason = match at.uring_is_faster {
        Some(true) => match start() {
            Ok((ring, true)) => {
                let reason =
                    "plain calls for appends and scans, io_uring only for several reads or syncs at once";
                return (Some(ring), reason.to_owned());
            }
            Ok((_, false)) => "io_uring is chosen only with Linux 5.12 or later".to_owned(),
            Err(refusal) => with_causes(&refusal),
        },
        // The reason still tells an operator if io_uring is forbidden.
        measured => match (test(), measured) {
            (Ok(_), Some(_)) => format!("io_uring is not faster on {name}"),
            (Ok(_), None) => format!("the speed of io_uring on {name} has not been measured"),
            (Err(refusal), Some(_)) => {
                format!("{}; it is not faster on {name} either", with_causes(&refusal))
            }
            (Err(refusal), None) => {
                format!("{}; its speed on {name} has not been measured either", with_causes(&refusal))
            }
        },
    };
    (None, reason)
}

/// Why a call of io_uring might end this process. A process cannot read its own filter, and the filter may forbid `prctl` too.
#[doc(hidden)] // For `kraftlog demo`, which tries `Uring` without being asked to.
pub fn seccomp_risk() -> Option<&'static str> {
    if !uring::IS_BUILT {
        return None;
    }
    let Ok(status) = std::fs::read("/proc/thread-self/status") else {
        return Some("/proc does not tell whether a seccomp filter may end the process for it");
    };
    let mode = status.split(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(b"Seccomp:"))?;
    (mode.trim_ascii() != b"0").then_some("a seccomp filter may end the process for it")
}

#[cfg(test)]
#[path = "probe_tests.rs"]
mod tests;
