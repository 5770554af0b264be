//! A system call as a value. It owns everything that the kernel uses: files, buffers, and names.

use crate::disk::EntryKind;
use bytes::{Bytes, BytesMut};
use rustix::fs::OFlags;
use std::ffi::{CString, OsStr};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::sync::Arc;

/// What a ring can do. An open file stays open until the end of its call, so that its number cannot refer to another file.
pub(crate) enum Call {
    /// Reads up to `len` bytes into the spare capacity of `buf`.
    Read {
        file: Arc<File>,
        position: u64,
        len: usize,
        buf: BytesMut,
    },
    /// `pwritev2`, with `RWF_DSYNC` if `is_synced`.
    Write {
        file: Arc<File>,
        position: u64,
        bufs: Vec<Bytes>,
        is_synced: bool,
    },
    /// `fsync` or `fdatasync`.
    Sync {
        file: Arc<File>,
        is_data_only: bool,
    },
    /// `sync_file_range`.
    SyncRange {
        file: Arc<File>,
        position: u64,
        len: u32,
        flags: u32,
    },
    /// `fallocate`.
    Allocate {
        file: Arc<File>,
        range: Range<u64>,
        keeps_size: bool,
    },
    Open {
        path: CString,
        flags: OFlags,
        mode: u32,
    },
    Stat {
        path: CString,
    },
    CreateDir {
        path: CString,
    },
    Rename {
        from: CString,
        to: CString,
    },
    Remove {
        path: CString,
        is_dir: bool,
    },
    /// Does nothing, and ends as soon as the kernel takes it.
    Nothing,
}

impl Call {
    /// True if the call can change the disk.
    pub(crate) fn is_change(&self) -> bool {
        match self {
            Call::Read { .. } | Call::Stat { .. } | Call::Nothing => false,
            Call::Open { flags, .. } => flags.contains(OFlags::CREATE),
            _ => true,
        }
    }

    /// The paths that the call creates or removes.
    pub(crate) fn changed_names(&self) -> Vec<PathBuf> {
        let to_path = |name: &CString| PathBuf::from(OsStr::from_bytes(name.as_bytes()));
        match self {
            Call::Open { path, .. } if self.is_change() => vec![to_path(path)],
            Call::CreateDir { path } | Call::Remove { path, .. } => vec![to_path(path)],
            Call::Rename { from, to } => vec![to_path(from), to_path(to)],
            _ => Vec::new(),
        }
    }
}

/// What a successful call returns.
pub(crate) enum Value {
    /// The bytes that were written; 0 for calls without a value.
    Count(usize),
    /// The buffer of a read, with the new bytes.
    Read(BytesMut),
    Opened(File),
    Found {
        kind: EntryKind,
        len: u64,
    },
}

/// The result of a call. `None` if the ring could not make it and nothing has changed: then a plain call does the work.
pub(crate) type Answer = Option<io::Result<Value>>;

/// The error of a change whose result was lost with its ring. It means the same as a failed sync.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OutcomeUnknown {
    #[error(
        "the kernel takes no more work from io_uring, so the result is unknown; check free memory and seccomp filters, or set KRAFTLOG_IO=portable; restart the process before you open the log again"
    )]
    RingStopped,
    #[error(
        "the runtime has dropped the task of the log during this call, so the result is unknown; open the log again; in future, close a log before its runtime ends"
    )]
    TaskDropped,
    #[error(
        "the ring of the log's task has given no result for a long time, so the result is unknown; keep the runtime of tokio-uring running, and check free memory and seccomp filters; restart the process before you open the log again"
    )]
    NoResult,
}

impl OutcomeUnknown {
    pub(crate) fn of(error: &io::Error) -> Option<&OutcomeUnknown> {
        error.get_ref()?.downcast_ref()
    }

    /// True if the kernel may still make the change.
    pub(crate) fn may_come_later(&self) -> bool {
        match self {
            OutcomeUnknown::RingStopped | OutcomeUnknown::NoResult => true,
            OutcomeUnknown::TaskDropped => false,
        }
    }
}
