//! What the errors of this crate share: [`ErrorKind`] tells the caller what to do, and [`Fenced`] has the first failure
//! after which nothing more was written.
//!
//! The enums are in `values/outcome/`, in `values/snapshot/`, or in the folder of their layer.

use kraftlog_io::{BackendError, IoError, IoErrorKind, LockError};

/// What a caller can do about an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The same call may work later (queue or disk full; no file handles, threads, or memory; other nodes must answer first). Nothing was changed, except for the vote of a campaign.
    Retry,
    /// The call is wrong and will stay wrong. A missing file has this kind, too.
    Invalid,
    /// The call is understood and refused, because it could lose or mix data. Missing permissions have this kind, too.
    Refused,
    /// Bytes on disk or from the leader are damaged, files are lost, or the disk has reported an error.
    Corrupt,
    /// The log is fenced or closed, and writes nothing more. Open it again.
    Fenced,
    /// Another process, or another handle in this one, has locked the directory.
    Locked,
    /// This build or this machine cannot do it.
    Unsupported,
    /// The leadership is over. Records that were not committed yet may be committed by the next leader, or removed. Follow again.
    /// So the outcome of a `Commit` is unknown. A `Leadership::write` with this error has changed nothing.
    LeadershipEnded,
    /// `Leadership::write` has appended its records, but cannot learn whether they will be committed. Read before you write them again.
    OutcomeUnknown,
    /// A `Wal` or a `RaftStore` has purged the record. Continue at the start of the log, or from a snapshot.
    Purged,
}

/// The log is fenced: a sync failed, its outcome is unknown, or another process has changed or removed its files. The first cause is
/// kept.
///
/// A panic in a lane of the log or of its loader fences it, too. The cause then has the message of the panic,
/// and the operation [`RunLane`](kraftlog_io::Op::RunLane). Such a log also refuses reads.
#[derive(Debug, Clone, thiserror::Error)]
#[error(
    "the log is fenced after an error with {} and writes nothing more; remove the cause, then open it again to find out what is durable",
    cause.path.display()
)]
pub struct Fenced {
    /// The first failure.
    #[source]
    pub cause: IoError,
}

/// The kind of an I/O error that did not fence the directory.
pub fn io_kind(error: &IoError) -> ErrorKind {
    match error.kind() {
        _ if error.is_shortage() => ErrorKind::Retry,
        IoErrorKind::NoSpace => ErrorKind::Retry,
        IoErrorKind::PermissionDenied | IoErrorKind::ReadOnly => ErrorKind::Refused,
        IoErrorKind::NotFound | IoErrorKind::AlreadyExists | IoErrorKind::NotADirectory => ErrorKind::Invalid,
        // For example, a file that is mounted by itself cannot be replaced.
        _ if error.cause.kind() == std::io::ErrorKind::ResourceBusy => ErrorKind::Refused,
        _ => ErrorKind::Corrupt,
    }
}

pub(crate) fn lock_kind(error: &LockError) -> ErrorKind {
    if let LockError::Io(cause) = error { io_kind(cause) } else { ErrorKind::Locked }
}

pub(crate) fn backend_kind(error: &BackendError) -> ErrorKind {
    match error {
        BackendError::Io(cause) => io_kind(cause),
        _ if error.is_shortage() => ErrorKind::Retry,
        _ => ErrorKind::Unsupported,
    }
}

/// True if after this failure the state of the disk is unknown, so that the log must be fenced.
pub(crate) fn fences(error: &IoError) -> bool {
    matches!(error.op, kraftlog_io::Op::Sync | kraftlog_io::Op::SyncDir)
}

/// The causes of an error in one line, for the field `reason` of an event. The text of the error itself lacks them.
pub(crate) fn reason(error: &dyn std::error::Error) -> Option<String> {
    error.source().map(with_causes)
}

/// An error and its causes in one line.
pub fn with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    let all = std::iter::successors(Some(error), |error| error.source());
    all.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Why an entry with the name of a segment or snapshot cannot be used.
pub(crate) fn not_a_file() -> std::io::Error {
    let text = "it is not a regular file; if it is a link, check that its target exists and can be read";
    std::io::Error::new(std::io::ErrorKind::InvalidInput, text)
}

/// The queue is closed and accepts no more operations.
#[derive(Debug, Clone)]
pub(crate) enum QueueClosed {
    /// The program has closed or dropped the log, or its runtime.
    ByProgram,
    /// A lane has panicked.
    AfterPanic(Fenced),
}

impl QueueClosed {
    /// The error of a call: the fence after a panic, or else `closed`.
    pub(crate) fn fenced_or<E: From<Fenced>>(self, closed: E) -> E {
        match self {
            QueueClosed::ByProgram => closed,
            QueueClosed::AfterPanic(fenced) => fenced.into(),
        }
    }
}
