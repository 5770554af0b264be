//! Chooses the back end for a directory, and reports the reason.
//!
//! `Auto` never measures, so it makes the same choice on each run. It uses the table in `file_system.rs`. If
//! io_uring is faster on the file system, the probe creates a ring, and tests two reads at once on a file in the
//! directory. The file is unlinked before the first write, so a failure leaves nothing. If io_uring is not faster, `Auto` still checks whether it is
//! available, without a file. So the reason tells an operator if io_uring is forbidden.

use crate::disk::{BoxFuture, Disk, File, OpenHow};
use crate::error::{IoError, IoErrorKind, Op};
use crate::file_system::FileSystem;
use crate::uring::Ring;
use bytes::{Bytes, BytesMut};
use rustix::io::Errno;
use std::error::Error;
use std::ffi::OsString;
use std::fmt;
use std::future::poll_fn;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{RecvTimeoutError, sync_channel};
use std::task::Poll;
use std::time::Duration;

/// The environment variable that [`BackendChoice::from_env_or`] reads.
pub const BACKEND_ENV: &str = "KRAFTLOG_IO";

/// The name of the probe's file, which exists only for a moment.
pub const PROBE_FILE: &str = "kraftlog.probe";

/// The back end to use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum BackendChoice {
    /// The best one that is available on this file system. Never fails because of io_uring.
    #[default]
    Auto,
    /// Blocking system calls on the thread that runs the lane.
    Portable,
    /// io_uring, for reads, except those of lanes from [`Rt::spawn_shared_lane`](crate::Rt::spawn_shared_lane). An error if it is not
    /// available.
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
    /// `portable` or `uring`, like [`Disk::backend`].
    pub backend: &'static str,
    /// Why `Auto` chose it; `None` if the caller chose it.
    pub reason: Option<String>,
}

impl BackendReport {
    /// The back end that an open of `dir` with `choice` would use. Writes nothing, so the probe with a file
    /// is left to the open.
    ///
    /// # Errors
    /// Errors of [`ThreadRt::open`](crate::ThreadRt::open).
    pub fn expected(dir: &Path, choice: BackendChoice) -> Result<BackendReport, BackendError> {
        let (backend, reason) = match choice {
            BackendChoice::Portable => (Backend::Portable, None),
            BackendChoice::Uring => {
                answers().map_err(|reason| BackendError::Unsupported { reason })?;
                (Backend::Uring, None)
            }
            BackendChoice::Auto => {
                let (backend, reason) = decide(FileSystem::at(dir)?, answers, || Ok(Backend::Uring));
                (backend, Some(reason))
            }
        };
        Ok(report(backend, reason).1)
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
    /// io_uring was chosen, but it is not available.
    #[error("io_uring is not available; use `auto` or `portable`")]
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
    /// The directory could not be read, or the probe failed in it.
    #[error(transparent)]
    Io(#[from] IoError),
}

/// Why io_uring is not available.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum UringRefusal {
    /// Another operating system, or a build without the feature.
    #[error("this build has no io_uring (it needs Linux with glibc and the feature `uring`)")]
    NotBuilt,
    /// `EPERM` or `EACCES`.
    #[error("io_uring is forbidden here (sysctl kernel.io_uring_disabled, or a container's seccomp profile)")]
    Forbidden,
    /// `ENOSYS`.
    #[error("this kernel has no io_uring")]
    NoKernelSupport,
    /// `ENOMEM`.
    #[error("there is no memory for a ring (raise the limit on locked memory, `ulimit -l`)")]
    NoMemory,
    /// `EINVAL` or `EOPNOTSUPP`.
    #[error("the io_uring of this kernel is too old; Linux 5.6 or later is needed")]
    TooOld,
    /// The ring was created, but its operations do not complete.
    #[error("io_uring does not answer; a sandbox may intercept it")]
    Silent,
    /// The probe did not end in time.
    #[error("a read through io_uring did not end within {seconds} seconds")]
    TimedOut {
        /// The time limit.
        seconds: u64,
    },
    /// Any other error.
    #[error("io_uring failed")]
    Failed(#[source] Arc<io::Error>),
}

impl UringRefusal {
    /// The reason for an error of a ring operation; `None` if the error is about the disk.
    fn from_operation(error: &io::Error) -> Option<UringRefusal> {
        Some(match error.raw_os_error().map(Errno::from_raw_os_error)? {
            Errno::PERM | Errno::ACCESS => UringRefusal::Forbidden,
            Errno::NOSYS => UringRefusal::NoKernelSupport,
            Errno::NOMEM => UringRefusal::NoMemory,
            Errno::INVAL | Errno::OPNOTSUPP => UringRefusal::TooOld,
            _ => return None,
        })
    }

    /// The reason for an error while creating the ring.
    fn from_start(error: io::Error) -> UringRefusal {
        UringRefusal::from_operation(&error).unwrap_or_else(|| UringRefusal::Failed(Arc::new(error)))
    }
}

/// The back end of a lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Backend {
    Portable,
    Uring,
}

/// Why a probe failed.
#[derive(Debug)]
enum Trouble {
    Refused(UringRefusal),
    Disk(IoError),
}

/// Chooses the back end for a directory.
pub(crate) fn choose(dir: &Path, choice: BackendChoice) -> Result<(Backend, BackendReport), BackendError> {
    match choice {
        BackendChoice::Portable => Ok(report(Backend::Portable, None)),
        BackendChoice::Uring => match uring(dir) {
            Ok(backend) => Ok(report(backend, None)),
            Err(Trouble::Refused(reason)) => Err(BackendError::Unsupported { reason }),
            Err(Trouble::Disk(error)) => Err(error.into()),
        },
        BackendChoice::Auto => {
            let (backend, reason) = decide(FileSystem::at(dir)?, answers, || uring(dir));
            Ok(report(backend, Some(reason)))
        }
    }
}

fn report(backend: Backend, reason: Option<String>) -> (Backend, BackendReport) {
    let name = match backend {
        Backend::Portable => "portable",
        Backend::Uring => "uring",
    };
    (backend, BackendReport { backend: name, reason })
}

/// The rule of `Auto`. It cannot fail: a problem with io_uring becomes the reason, and a problem with the
/// disk will fail the caller's own first operation, which reports it better.
fn decide(
    at: FileSystem,
    answers: impl FnOnce() -> Result<(), UringRefusal>,
    probe: impl FnOnce() -> Result<Backend, Trouble>,
) -> (Backend, String) {
    let name = at.name;
    let reason = match (at.uring_is_faster, answers()) {
        (Some(false), Ok(())) => format!("io_uring does not make durable appends faster on {name}"),
        (Some(false), Err(refusal)) => {
            format!("{}; it does not make durable appends faster on {name} either", with_causes(&refusal))
        }
        (None, Ok(())) => format!("the speed of io_uring on {name} has not been measured"),
        (None, Err(refusal)) => {
            format!("{}; its speed on {name} has not been measured either", with_causes(&refusal))
        }
        (Some(true), Err(refusal)) => with_causes(&refusal),
        (Some(true), Ok(())) => match probe() {
            Ok(backend) => return (backend, format!("io_uring is faster on {name}")),
            Err(Trouble::Refused(refusal)) => with_causes(&refusal),
            Err(Trouble::Disk(error)) => format!("the test of io_uring {}", with_causes(&error)),
        },
    };
    (Backend::Portable, reason)
}

/// Whether io_uring is available.
fn answers() -> Result<(), UringRefusal> {
    if !Ring::BUILT {
        return Err(UringRefusal::NotBuilt);
    }
    match Ring::answers() {
        Ok(true) => Ok(()),
        Ok(false) => Err(UringRefusal::Silent),
        Err(error) => Err(UringRefusal::from_start(error)),
    }
}

/// An error and its causes in one line.
fn with_causes(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

/// Tests a ring in `dir`, on a separate thread, because the kernel may never answer.
fn uring(dir: &Path) -> Result<Backend, Trouble> {
    /// A sync on a busy disk can take seconds. A ring that does not answer takes forever.
    const TIMEOUT_SECONDS: u64 = 10;

    answers().map_err(Trouble::Refused)?;
    let path = dir.join(PROBE_FILE);
    let (answer, answered) = sync_channel(1);
    std::thread::Builder::new()
        .name("kraftlog-probe".into())
        .spawn(move || drop(answer.send(probe(path))))
        .map_err(|e| Trouble::Disk(IoError::new(Op::StartLane, dir, e)))?;
    match answered.recv_timeout(Duration::from_secs(TIMEOUT_SECONDS)) {
        Ok(answer) => answer.map(|()| Backend::Uring),
        Err(RecvTimeoutError::Timeout) => {
            Err(Trouble::Refused(UringRefusal::TimedOut { seconds: TIMEOUT_SECONDS }))
        }
        Err(RecvTimeoutError::Disconnected) => {
            Err(Trouble::Refused(UringRefusal::Failed(Arc::new(io::Error::other("the probe panicked")))))
        }
    }
}

fn probe(path: PathBuf) -> Result<(), Trouble> {
    const CONTENT: &[u8] = &[0x6B; 512];

    // An error of a read can come from the ring or from the disk.
    fn told_apart(error: IoError) -> Trouble {
        match UringRefusal::from_operation(&error.cause) {
            Some(refusal) => Trouble::Refused(refusal),
            None => Trouble::Disk(error),
        }
    }

    let ring = Ring::new().map_err(|e| Trouble::Refused(UringRefusal::from_start(e)))?;
    ring.run(move |disk: Arc<dyn Disk>| async move {
        let file = nameless(&*disk, &path).await.map_err(Trouble::Disk)?;
        file.write_at(0, vec![Bytes::from_static(CONTENT); 2]).await.map_err(Trouble::Disk)?;
        let len = CONTENT.len();
        for read in both([0, len].map(|at| file.read_at(at as u64, len, BytesMut::new()))).await {
            if read.map_err(told_apart)? != CONTENT {
                let cause = io::Error::other("the probe read other bytes than it wrote");
                return Err(Trouble::Refused(UringRefusal::Failed(Arc::new(cause))));
            }
        }
        Ok(())
    })
}

/// Runs two operations at the same time.
async fn both<T>(mut operations: [BoxFuture<'_, T>; 2]) -> impl Iterator<Item = T> {
    let mut answers = [None, None];
    poll_fn(|cx| {
        for (operation, answer) in operations.iter_mut().zip(&mut answers) {
            if answer.is_none()
                && let Poll::Ready(ready) = operation.as_mut().poll(cx)
            {
                *answer = Some(ready);
            }
        }
        if answers.iter().all(Option::is_some) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    answers.into_iter().flatten()
}

/// Creates a file and unlinks it. Another probe may work in the same directory, so each may find or remove
/// the file of the other.
async fn nameless(disk: &dyn Disk, path: &Path) -> Result<Arc<dyn File>, IoError> {
    const ATTEMPTS_MAX: usize = 100;

    let mut attempt = 1;
    loop {
        let opened = disk.open(path, OpenHow::CreateNew { mode: 0o600 }).await;
        match disk.remove(path).await {
            Err(e) if e.kind() != IoErrorKind::NotFound && opened.is_ok() => return Err(e),
            _ => {}
        }
        match opened {
            Err(e) if e.kind() == IoErrorKind::AlreadyExists && attempt < ATTEMPTS_MAX => attempt += 1,
            opened => return opened,
        }
    }
}

#[cfg(test)]
#[path = "probe_tests.rs"]
mod tests;
