//! Opens a lock file without harm to a lock that the program has taken on it itself.
//!
//! Such a lock ends when the process closes any descriptor of the file, and only an open descriptor can tell whether there is one.
//! So that descriptor stays open, one for each file, until a later call finds that the lock has ended.

#[cfg(target_os = "linux")]
use super::linux as sys;
#[cfg(not(target_os = "linux"))]
use super::posix as sys;
use parking_lot::Mutex;
use std::fs::{self, File, Metadata, OpenOptions};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Device and inode.
pub(super) type Id = (u64, u64);

static KEPT_OPEN: Mutex<Vec<Kept>> = Mutex::new(Vec::new());

struct Kept {
    file: File,
    /// `None` if the system did not tell it. The file must stay open all the same.
    id: Option<Id>,
}

pub(super) enum Opened {
    /// The caller may close it.
    File(File),
    /// The program has a write lock on this whole file.
    LockedByProgram(Id),
}

pub(super) fn open(path: &Path, options: &OpenOptions) -> io::Result<Opened> {
    let mut kept = KEPT_OPEN.lock();
    kept.retain(|one| sys::is_locked_by_program(&one.file));

    if let Some(file_id) = kept.iter().filter_map(|one| one.id).find(|id| is_at(*id, path).unwrap_or(false)) {
        return Ok(Opened::LockedByProgram(file_id));
    }

    let file = options.open(path)?;
    if !sys::is_locked_by_program(&file) {
        return Ok(Opened::File(file));
    }

    let file_id = file.metadata().map(|meta| id(&meta));
    kept.push(Kept { file, id: file_id.as_ref().ok().copied() });
    file_id.map(Opened::LockedByProgram)
}

/// Whether `path` still names this file. The file is open, so no other one can have got its inode.
pub(super) fn is_at(file_id: Id, path: &Path) -> io::Result<bool> {
    match fs::metadata(path) {
        Ok(there) => Ok(id(&there) == file_id),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(e) => Err(e),
    }
}

pub(super) fn id(meta: &Metadata) -> Id {
    (meta.dev(), meta.ino())
}
