//! Opens a lock file without harm to a lock that the program has taken on it itself.
//!
//! Such a lock ends when the process closes any descriptor of the file, and only an open descriptor can tell whether there is one.
//! So that descriptor stays open, one for each file, until a later call finds that the lock has ended.

#[cfg(target_os = "linux")]
use super::linux as sys;
#[cfg(not(target_os = "linux"))]
use super::posix as sys;
use super::program::ProgramLock;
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
    /// As it was at the last look.
    lock: ProgramLock,
}

pub(super) enum Opened {
    /// The caller may close it.
    File(File),
    /// The program has a lock on this file.
    LockedByProgram(Id, ProgramLock),
}

pub(super) fn open(path: &Path, options: &OpenOptions) -> io::Result<Opened> {
    let mut kept = KEPT_OPEN.lock();
    kept.retain_mut(|one| sys::lock_of_program(&one.file).map(|lock| one.lock = lock).is_some());

    for one in kept.iter() {
        if let Some(file_id) = one.id
            && is_at(file_id, path).unwrap_or(false)
        {
            return Ok(Opened::LockedByProgram(file_id, one.lock));
        }
    }

    let file = options.open(path)?;
    let Some(lock) = sys::lock_of_program(&file) else { return Ok(Opened::File(file)) };

    let file_id = file.metadata().map(|meta| id(&meta));
    kept.push(Kept { file, id: file_id.as_ref().ok().copied(), lock });
    file_id.map(|file_id| Opened::LockedByProgram(file_id, lock))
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
