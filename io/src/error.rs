//! Errors with the operation and the path.

use rustix::io::Errno;
use std::any::Any;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The operation that failed. `Display` is an infinitive: "could not {op} {path}".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Op {
    /// Opening an existing file.
    Open,
    /// Creating a file.
    Create,
    /// Creating a directory.
    CreateDir,
    /// Listing a directory.
    List,
    /// Reading the size, kind, or mode of a file.
    Stat,
    /// Reading.
    Read,
    /// Writing.
    Write,
    /// Allocating space.
    Allocate,
    /// Changing a file's length.
    SetLen,
    /// Syncing a file.
    Sync,
    /// Syncing a directory.
    SyncDir,
    /// Renaming.
    Rename,
    /// Removing.
    Remove,
    /// Changing a file's mode.
    SetMode,
    /// Locking a directory.
    Lock,
    /// Starting the thread of a lane.
    StartLane,
    /// Running a lane, which has panicked. The cause has the message of the panic.
    RunLane,
}

impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Op::Open => "open",
            Op::Create => "create",
            Op::CreateDir => "create the directory",
            Op::List => "list the directory",
            Op::Stat => "read the metadata of",
            Op::Read => "read",
            Op::Write => "write",
            Op::Allocate => "reserve space for",
            Op::SetLen => "set the length of",
            Op::Sync => "sync",
            Op::SyncDir => "sync the directory",
            Op::Rename => "rename",
            Op::Remove => "remove",
            Op::SetMode => "change the mode of",
            Op::Lock => "lock",
            Op::StartLane => "start an I/O lane for",
            Op::RunLane => "continue an I/O lane for",
        })
    }
}

/// The kind of an [`IoError`], for callers that react to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum IoErrorKind {
    /// The file or directory does not exist.
    NotFound,
    /// The file or directory exists already.
    AlreadyExists,
    /// A part of the path is not a directory, or a file has the name of the expected directory.
    NotADirectory,
    /// The user of this process has no permission.
    PermissionDenied,
    /// The file system is read-only.
    ReadOnly,
    /// No space, no inodes, quota exceeded, or file too large.
    NoSpace,
    /// This process or the machine has no free file descriptors.
    TooManyOpenFiles,
    /// The machine, or the limits of this process, have no free thread, memory, or lock at the moment.
    NoResources,
    /// The file system or kernel does not support the operation.
    Unsupported,
    /// The device or file system failed (`EIO` and everything else).
    Failed,
}

/// A failed I/O operation, with its path and cause. Cheap to clone, so that a fenced log can return its first
/// cause many times.
#[derive(Debug, Clone, thiserror::Error)]
#[error("could not {op} {}", path.display())]
pub struct IoError {
    /// The operation that failed.
    pub op: Op,
    /// The file or directory.
    pub path: PathBuf,
    /// The error of the operating system.
    #[source]
    pub cause: Arc<io::Error>,
}

impl IoError {
    /// Adds the operation and the path to an error of the operating system.
    pub fn new(op: Op, path: impl AsRef<Path>, cause: impl Into<io::Error>) -> IoError {
        IoError { op, path: path.as_ref().to_path_buf(), cause: Arc::new(cause.into()) }
    }

    /// The panic of the lane with this name, which worked in `dir`. Its operation is [`Op::RunLane`].
    pub fn of_panic(lane: &str, dir: &Path, panic: &(dyn Any + Send)) -> IoError {
        IoError::new(Op::RunLane, dir, io::Error::other(format!("{lane} panicked: {}", panic_text(panic))))
    }

    /// The kind of the failure.
    pub fn kind(&self) -> IoErrorKind {
        IoErrorKind::of(&self.cause)
    }

    /// True if the process or the machine has no free file handle, thread, memory, or lock at the moment. That says nothing about
    /// the file or its disk, and the same call may work later. A full disk is [`IoErrorKind::NoSpace`] instead.
    pub fn is_shortage(&self) -> bool {
        self.kind().is_shortage()
    }
}

impl IoErrorKind {
    pub(crate) fn is_shortage(self) -> bool {
        matches!(self, IoErrorKind::TooManyOpenFiles | IoErrorKind::NoResources)
    }

    pub(crate) fn of(cause: &io::Error) -> IoErrorKind {
        match cause.kind() {
            io::ErrorKind::NotFound => IoErrorKind::NotFound,
            io::ErrorKind::AlreadyExists => IoErrorKind::AlreadyExists,
            io::ErrorKind::NotADirectory | io::ErrorKind::IsADirectory => IoErrorKind::NotADirectory,
            io::ErrorKind::PermissionDenied => IoErrorKind::PermissionDenied,
            io::ErrorKind::ReadOnlyFilesystem => IoErrorKind::ReadOnly,
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
                IoErrorKind::NoSpace
            }
            io::ErrorKind::Unsupported => IoErrorKind::Unsupported,
            io::ErrorKind::OutOfMemory => IoErrorKind::NoResources,
            // std has no `ErrorKind` for some of these.
            _ => match cause.raw_os_error().map(Errno::from_raw_os_error) {
                Some(Errno::MFILE | Errno::NFILE) => IoErrorKind::TooManyOpenFiles,
                Some(Errno::AGAIN | Errno::NOLCK) => IoErrorKind::NoResources,
                Some(Errno::NOSYS | Errno::OPNOTSUPP) => IoErrorKind::Unsupported,
                _ => IoErrorKind::Failed,
            },
        }
    }
}

/// Shorthand for results of this crate.
pub type Result<T> = std::result::Result<T, IoError>;

/// An error and its causes in one line.
pub(crate) fn with_causes(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

/// The message of a panic.
pub(crate) fn panic_text(panic: &(dyn Any + Send)) -> &str {
    if let Some(text) = panic.downcast_ref::<&'static str>() {
        text
    } else if let Some(text) = panic.downcast_ref::<String>() {
        text
    } else {
        "a panic without a message"
    }
}
