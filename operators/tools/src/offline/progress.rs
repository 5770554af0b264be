//! How far long work has come.

/// How far long work has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// A task of about this many bytes begins.
    Begin(Task, u64),
    /// This many more bytes of it are done.
    Bytes(u64),
}

/// A part of the work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Task {
    /// Reads files.
    Read,
    /// Replays records.
    Replay,
    /// Compares logs.
    Compare,
    /// Writes files.
    Write,
    /// Sends a file to a store.
    Upload,
    /// Gets a file from a store.
    Download,
}

pub(crate) type OnProgress<'a> = &'a (dyn Fn(Progress) + Sync);
