//! What a reader tells while it works.

use crate::clock::TimeJump;
use crate::error::BackupError;
use crate::source::{Source, UnsoundOrigin};
use crate::store::MixedLine;
use kraftlog_core::Offset;
use kraftlog_tools::offline::Progress;

/// Gets the events of a [`Reader`](crate::Reader).
pub type OnRead<'a> = &'a (dyn Fn(ReadEvent<'_>) + Sync);

/// Progress, or something that an operator should know.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum ReadEvent<'a> {
    /// The work on one log.
    Progress(Progress),
    /// A verification of all backups of a line has come this far.
    #[non_exhaustive]
    Checked {
        /// The number of backups so far.
        done: usize,
        /// The number of all.
        all: usize,
    },
    /// Of a store, the backup with this path or URL is read.
    Picked(&'a str),
    /// A backup or a manifest cannot be used, and the reading continues without it.
    PassedOver(&'a BackupError),
    /// The store has several histories.
    #[non_exhaustive]
    OneOfSeveralLines {
        /// The folder of the one that is read.
        line: &'a str,
        /// Their number.
        lines: usize,
    },
    /// This archive may be newer than all that is read. It does not count, because it has no manifest.
    WithoutManifest(&'a StoredArchive),
    /// A time was asked for, but the times of the records jump. The state may not be the one that the cluster had then.
    UnsureTime(TimeJump),
    /// A backup that is read was made of a directory that was not sound.
    UnsoundOrigin(&'a UnsoundOrigin),
    /// A line has the backups of several clusters.
    #[non_exhaustive]
    MixedLine {
        /// What it has.
        line: &'a MixedLine,
        /// The cluster whose backups count. With `None`, the reading fails if it needs this line.
        cluster: Option<&'a str>,
    },
}

/// An archive in a store. A reader takes its name in the place of the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredArchive {
    /// Its path or URL.
    pub name: String,
    /// The offset after its last record.
    pub end: Offset,
}

/// For the functions that only report progress.
pub(super) fn progress_to(on: OnRead<'_>) -> impl Fn(Progress) + Sync {
    move |progress| on(ReadEvent::Progress(progress))
}

/// For each backup that the caller gets.
pub(super) fn tell_of_origin(source: &Source, on: OnRead<'_>) -> Result<(), BackupError> {
    if let Some(origin) = source.unsound_origin()? {
        on(ReadEvent::UnsoundOrigin(&origin));
    }
    Ok(())
}
