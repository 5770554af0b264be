//! Opens a lock file without harm to a lock that the program has taken on it itself.
//!
//! Such a lock ends when the process closes any descriptor of the file, and only an open descriptor can tell whether there is one.
//! So that descriptor stays open, one for each file, until a later call finds that the lock has ended.

use super::sys;
use parking_lot::Mutex;
use std::fs::{self, File, Metadata, OpenOptions};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Device and inode.
pub(super) type Id = (u64, u64);

static KEPT_OPEN: Mutex<Vec<File>> = Mutex::new(Vec::new());

pub(super) enum Opened {
    /// The caller may close it.
    File(File),
    /// The program has a write lock on this whole file.
    LockedByProgram(Id),
}

pub(super) fn open(path: &Path, options: &OpenOptions) -> io::Result<Opened> {
    let mut kept = KEPT_OPEN.lock();
    kept.retain(sys::is_locked_by_program);

    if let Ok(wanted) = fs::metadata(path).map(|meta| id(&meta))
        && kept.iter().any(|file| file.metadata().is_ok_and(|meta| id(&meta) == wanted))
    {
        return Ok(Opened::LockedByProgram(wanted));
    }

    let file = options.open(path)?;
    if !sys::is_locked_by_program(&file) {
        return Ok(Opened::File(file));
    }

    let meta = file.metadata();
    kept.push(file);
    Ok(Opened::LockedByProgram(id(&meta?)))
}

pub(super) fn id(meta: &Metadata) -> Id {
    (meta.dev(), meta.ino())
}
