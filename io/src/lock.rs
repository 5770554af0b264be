//! The lock on a directory. It keeps out a running JVM, and respects the lock of one.
//!
//! Kafka locks `DIR/.lock` with `FileChannel.tryLock`, which is a POSIX record lock (`fcntl`) on the complete
//! file. Such a lock belongs to the process: a second lock by the same process succeeds, and closing *any*
//! descriptor of the file releases the lock. Therefore this process opens `.lock` only here, under one
//! registry of the directories that it holds (`registry.rs`), and never while it holds that directory. The
//! registry identifies a directory by device and inode, so two names of one directory share a lock.
//!
//! Other code of the program may open the file anyway. On Linux the directory stays locked then
//! (`lock/linux.rs`). On other systems the lock is lost, and [`DirLock::is_intact`] does not detect it.
//!
//! Kafka deletes the file when it releases the lock, and so do we. A lock on a file that was deleted in the
//! meantime protects nothing, so the name is checked again after locking. We delete the file *before* the
//! release. Kafka deletes it after the release, which can delete the new file of another process within
//! microseconds. [`DirLock::is_intact`] detects this.
//!
//! So each lock needs a free inode. There is no safe way around that: only this file keeps Kafka out, and a file that stays behind, such
//! as one of root, can keep Kafka from starting.
//!
//! A crash can leave the file. The lock itself ends with its process, so the file does no harm. On Linux, a child
//! that was forked without `exec` keeps it until its own end.

#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "rustix does not support the locks of open file descriptions")]
mod linux;
mod open;
#[cfg(not(target_os = "linux"))]
mod posix;
mod program;

#[cfg(target_os = "linux")]
use linux as sys;
#[cfg(not(target_os = "linux"))]
use posix as sys;

use crate::error::{IoError, Op, Result};
use crate::registry::Registry;
use open::{Id, Opened, id, is_at, open};
use program::ProgramLock;
use rustix::io::Errno;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The name of the lock file, as in Kafka.
pub const LOCK_FILE: &str = ".lock";

/// How often the lock file may be deleted while we lock it. After that, the directory counts as locked: each
/// time another process had it.
const ATTEMPTS_MAX: usize = 100;

/// Why a directory could not be locked.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum LockError {
    /// The directory is locked by another process (a running Kafka node, or kraftlog) or by this one.
    #[error("{} is in use by {}", path.display(), holder_text(*this_process, *holder_pid))]
    Locked {
        /// The directory, as the caller named it.
        path: PathBuf,
        /// The process that holds the lock, if the system knows it.
        holder_pid: Option<u32>,
        /// Whether this process holds it.
        this_process: bool,
    },
    /// The lock file could not be opened, or the file system does not support locks.
    #[error(transparent)]
    Io(#[from] IoError),
}

fn holder_text(this_process: bool, pid: Option<u32>) -> String {
    match (this_process, pid) {
        (true, _) => {
            "this process; close it first, or declare the program's own lock with `DirLock::assume_held`; after an unknown result of io_uring, restart the process"
                .into()
        }
        (false, Some(pid)) => format!("process {pid}; stop that node first"),
        (false, None) => "another process; stop that node first".into(),
    }
}

/// The holder of a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LockHolder {
    /// The process, if the system knows it (not on another machine or in another PID namespace).
    pub pid: Option<u32>,
    /// Whether it is this process.
    pub this_process: bool,
}

/// The identity of a directory, independent of its path. Only values of the same machine are comparable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DirId {
    /// 0 for this machine, or the number of a simulated one.
    machine: u64,
    id: Id,
}

impl DirId {
    /// Identifies a directory of this machine.
    ///
    /// # Errors
    /// If it does not exist or is not a directory.
    pub fn of(dir: &Path) -> Result<DirId> {
        Ok(DirId { machine: 0, id: dir_id(dir)? })
    }

    #[cfg(feature = "sim")]
    pub(crate) fn simulated(machine: u64, inode: u64) -> DirId {
        DirId { machine, id: (0, inode) }
    }

    #[cfg(feature = "sim")]
    pub(crate) fn inode(&self) -> u64 {
        self.id.1
    }
}

/// A lock on a directory of this machine or of a simulated one. Dropping it releases the lock.
pub trait HeldLock: Send + Sync {
    /// Whether the lock still keeps other processes out.
    fn is_intact(&self) -> bool;
}

impl HeldLock for DirLock {
    fn is_intact(&self) -> bool {
        DirLock::is_intact(self)
    }
}

/// The directories that this process holds. All code that opens or closes a `.lock` uses it.
static HELD: LazyLock<Registry<Id>> = LazyLock::new(Registry::new);

/// A lock on a directory. Dropping it deletes the lock file and releases the lock, unless that belongs to the program
/// ([`assume_held`](DirLock::assume_held)).
#[derive(Debug)]
pub struct DirLock {
    /// The only descriptor of the lock file in this process; `None` if the program has it.
    file: Option<File>,
    file_id: Id,
    dir: PathBuf,
    dir_id: Id,
}

impl DirLock {
    /// Locks a directory, or fails at once if it is locked. Creates `.lock` if it does not exist.
    ///
    /// Nothing is made durable, because the lock ends with the process. If the program has a write lock on the whole file itself, this
    /// does on Linux what [`assume_held`](DirLock::assume_held) does: the program must keep that lock.
    /// [`acquire_new`](DirLock::acquire_new) refuses instead.
    ///
    /// # Errors
    /// [`LockError::Locked`] if the directory is locked. [`LockError::Io`] with the path of the directory if
    /// that cannot be read or is not a directory, or with the path of the lock file if that cannot be created
    /// or locked.
    pub fn acquire(dir: &Path) -> std::result::Result<DirLock, LockError> {
        DirLock::acquire_with(dir, || {})
    }

    /// As [`acquire`](DirLock::acquire), but never relies on a lock of the program, which the program may release at any time.
    ///
    /// # Errors
    /// Those of [`acquire`](DirLock::acquire). On Linux also [`LockError::Locked`] if the program has locked the file itself. Its lock stays.
    pub fn acquire_new(dir: &Path) -> std::result::Result<DirLock, LockError> {
        DirLock::register(dir, || match open_locked(dir, || {})? {
            (None, _) => Err(locked_here(dir)),
            taken => Ok(taken),
        })
    }

    /// Tests use `opened`, which is called between opening and locking the file.
    fn acquire_with(dir: &Path, opened: impl FnMut()) -> std::result::Result<DirLock, LockError> {
        DirLock::register(dir, || open_locked(dir, opened))
    }

    /// Stands for a lock on `DIR/.lock` that this program has taken itself, as a Kafka controller does. The program must keep
    /// its lock until this value is dropped. **Nothing checks that it has one.** After an error that says to restart the process,
    /// or after a panic of the log, it must keep the lock until the process ends.
    ///
    /// It must be a write lock by `fcntl` on the whole file, as Java's `FileChannel.tryLock` takes. `flock` and Rust's `File::lock`
    /// keep out neither Kafka nor kraftlog.
    ///
    /// While the value exists, kraftlog does not open the file, and refuses a second lock in this process. Dropping the value
    /// leaves file and lock as they are. At other times, kraftlog opens the file to look for a lock, also in its offline tools. On Linux,
    /// that keeps the lock of the program, because kraftlog then leaves its own descriptor open. On other systems, and on a Linux that
    /// refuses OFD locks, it releases that lock.
    ///
    /// # Errors
    /// [`LockError::Locked`] if this process has another `DirLock` of the directory. [`LockError::Io`] if there is no `.lock`.
    pub fn assume_held(dir: &Path) -> std::result::Result<DirLock, LockError> {
        let path = dir.join(LOCK_FILE);

        DirLock::register(dir, || {
            let meta = fs::metadata(&path).map_err(|e| IoError::new(Op::Lock, &path, e))?;
            Ok((None, id(&meta)))
        })
    }

    /// Calls `take` for the lock file and its identity, unless this process holds the directory.
    fn register(
        dir: &Path,
        take: impl FnOnce() -> std::result::Result<(Option<File>, Id), LockError>,
    ) -> std::result::Result<DirLock, LockError> {
        let dir_id = dir_id(dir)?;
        let taken = HELD.acquire(dir_id, take);

        let (file, file_id) = taken.unwrap_or_else(|| Err(locked_here(dir)))?;
        Ok(DirLock { file, file_id, dir: dir.to_path_buf(), dir_id })
    }

    /// The holder of the lock on a directory, if it is locked. Writes nothing, and does not affect a `DirLock` of
    /// this process; see [`assume_held`](DirLock::assume_held) for other locks. The answer may be outdated when the caller gets it.
    ///
    /// # Errors
    /// Errors of the disk, with the path.
    pub fn probe(dir: &Path) -> Result<Option<LockHolder>> {
        let dir_id = dir_id(dir)?;
        let this_process = LockHolder { pid: Some(std::process::id()), this_process: true };

        // The registry also covers the close, which would release a lock that this process takes meanwhile.
        let looked = HELD.unless_held(dir_id, || {
            let path = dir.join(LOCK_FILE);
            let file = match open(&path, OpenOptions::new().read(true)) {
                Ok(Opened::File(file)) => file,
                Ok(Opened::LockedByProgram(..)) => return Ok(Some(this_process)),
                Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(None),
                Err(e) => return Err(IoError::new(Op::Lock, &path, e)),
            };
            Ok(conflict(&file, &path)?.map(|pid| LockHolder { pid, this_process: false }))
        });
        looked.unwrap_or(Ok(Some(this_process)))
    }

    /// The directory, as the caller named it.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Whether the lock file still has its name. If it was deleted, another process can create and lock a new
    /// one. Check this before the first write to a directory.
    pub fn is_intact(&self) -> bool {
        is_at(self.file_id, &self.dir.join(LOCK_FILE)).unwrap_or(false)
    }
}

impl Drop for DirLock {
    fn drop(&mut self) {
        HELD.release(self.dir_id, || {
            let Some(file) = self.file.take() else { return };

            if self.is_intact() {
                // If the file cannot be deleted, it stays, and blocks no other process.
                let _ = fs::remove_file(self.dir.join(LOCK_FILE));
            }
            sys::release(file);
        });
        // The file is still here only if the lock is kept.
        std::mem::forget(self.file.take());
    }
}

/// The directories above `path` that this process has locked stay locked until it ends. This is for a change of `path` that the kernel may
/// still make at any time: it would overwrite what the next owner of the directory has written.
#[allow(dead_code, reason = "only a build with io_uring has such a change")]
pub(crate) fn keep_locks_of_ancestors(path: &Path) {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    absolute.ancestors().filter_map(|dir| dir_id(dir).ok()).for_each(|id| HELD.keep(id));
}

/// Opens or creates the lock file of a directory, and locks it. Returns no file if the program has the lock.
fn open_locked(dir: &Path, mut opened: impl FnMut()) -> std::result::Result<(Option<File>, Id), LockError> {
    let path = dir.join(LOCK_FILE);
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(true).truncate(false);

    for _ in 0..ATTEMPTS_MAX {
        let file = match open(&path, &options).map_err(|e| IoError::new(Op::Lock, &path, e))? {
            Opened::File(file) => file,
            Opened::LockedByProgram(file_id, ProgramLock::Exclusive) => return Ok((None, file_id)),
            Opened::LockedByProgram(_, ProgramLock::Weaker) => return Err(locked_here(dir)),
        };
        opened();
        match sys::lock(&file) {
            Ok(()) => {}
            Err(Errno::ACCESS | Errno::AGAIN) => return Err(locked(dir, holder(&file, &path)?, false)),
            Err(Errno::INTR) => continue,
            Err(e) => return Err(IoError::new(Op::Lock, &path, e).into()),
        }

        let file_id = id(&file.metadata().map_err(|e| IoError::new(Op::Lock, &path, e))?);
        if is_at(file_id, &path).map_err(|e| IoError::new(Op::Lock, &path, e))? {
            return Ok((Some(file), file_id));
        }
    }
    Err(locked(dir, None, false))
}

fn locked(dir: &Path, holder_pid: Option<u32>, this_process: bool) -> LockError {
    LockError::Locked { path: dir.to_path_buf(), holder_pid, this_process }
}

fn locked_here(dir: &Path) -> LockError {
    locked(dir, Some(std::process::id()), true)
}

fn dir_id(dir: &Path) -> Result<Id> {
    let meta = fs::metadata(dir).map_err(|e| IoError::new(Op::Lock, dir, e))?;
    if !meta.is_dir() {
        return Err(IoError::new(Op::Lock, dir, io::ErrorKind::NotADirectory));
    }
    Ok(id(&meta))
}

/// The process whose lock made ours fail; `None` if it released the lock meanwhile or is not known.
fn holder(file: &File, path: &Path) -> Result<Option<u32>> {
    Ok(conflict(file, path)?.flatten())
}

/// The process whose lock conflicts with ours, if it is known.
fn conflict(file: &File, path: &Path) -> Result<Option<Option<u32>>> {
    sys::conflict(file).map_err(|e| IoError::new(Op::Lock, path, e))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_on_a_deleted_file_is_tried_again_on_the_new_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(LOCK_FILE);
        let mut times = 0;
        let lock = DirLock::acquire_with(dir.path(), || {
            // Twice, the holder releases the lock between our open and our lock.
            times += 1;
            if times <= 2 {
                fs::remove_file(&path).unwrap();
            }
        });
        assert!(lock.unwrap().is_intact());
        assert_eq!(times, 3);
    }

    #[test]
    fn a_directory_whose_lock_file_is_always_deleted_counts_as_locked() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join(LOCK_FILE);
        let lock = DirLock::acquire_with(dir.path(), || fs::remove_file(&path).unwrap());
        assert!(matches!(lock, Err(LockError::Locked { this_process: false, .. })), "{lock:?}");
        // The failed attempts left nothing in the registry.
        drop(DirLock::acquire(dir.path()).unwrap());
    }
}
