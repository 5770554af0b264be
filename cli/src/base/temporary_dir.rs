//! A temporary directory that is also removed after Ctrl-C.
//!
//! It is removed when the value is dropped, and when one of the signals in `signals.rs` ends the process. What SIGKILL or a crash has
//! left is removed by the next one that creates a directory at the same place. A lock on the directory tells whether its
//! process still runs.

use crate::base::signals::{ABORTING, STOPPING, is_ignored};
use signal_hook::flag::register_conditional_default;
use signal_hook::iterator::Signals;
use signal_hook::low_level::emulate_default_handler;
use std::fs::{File, Permissions, TryLockError};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
#[cfg(feature = "observe")]
use {
    super::exit::{Exit, Failure},
    super::quoting::printable,
};

/// Kafka and kraftlog ignore directories with this name in `__cluster_metadata-0`. No user gives it to a directory.
pub(crate) const PREFIX: &str = "kraftlog.tmp-";
/// Another thread or process may create a file while the directory is being removed.
const REMOVE_ATTEMPTS: usize = 100;

/// The directories that must be removed. The thread that waits for signals shares them.
static EXISTING: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// Only its owner can read it.
pub(crate) struct TemporaryDir {
    path: PathBuf,
    _lock: File,
}

impl TemporaryDir {
    /// Removes what killed processes have left in `parent`, and creates a new directory there.
    pub(crate) fn create_in(parent: &Path) -> io::Result<TemporaryDir> {
        static HANDLES_SIGNALS: AtomicBool = AtomicBool::new(false);
        if !HANDLES_SIGNALS.swap(true, Ordering::SeqCst) {
            remove_on_signal(&[&STOPPING[..], &ABORTING].concat())?;
        }
        TemporaryDir::without_signals(parent)
    }

    /// The same for files with credentials. Its path has no link, so that it is the same in every message. `advice` says how to name another parent.
    #[cfg(feature = "observe")]
    pub(crate) fn for_copies(parent: &Path, advice: &str) -> Result<TemporaryDir, Failure> {
        parent.canonicalize().and_then(|real| TemporaryDir::create_in(&real)).map_err(|error| {
            let sentence = format!(
                "could not create a directory in {}: {error}; {advice}",
                printable(&parent.to_string_lossy())
            );
            Failure::new(Exit::IO, "IoError", sentence)
        })
    }

    /// As [`for_copies`](TemporaryDir::for_copies), in the directory for temporary files.
    #[cfg(feature = "observe")]
    pub(crate) fn for_copies_in_tmp() -> Result<TemporaryDir, Failure> {
        TemporaryDir::for_copies(&std::env::temp_dir(), "set TMPDIR to another place")
    }

    /// As [`create_in`](TemporaryDir::create_in), for a command that handles signals itself.
    pub(crate) fn without_signals(parent: &Path) -> io::Result<TemporaryDir> {
        remove_left_overs(parent);
        let mut existing = existing();
        let (path, lock) = create_locked(parent)?;
        existing.push(path.clone());
        Ok(TemporaryDir { path, _lock: lock })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TemporaryDir {
    fn drop(&mut self) {
        let mut existing = existing();
        existing.retain(|path| *path != self.path);
        remove(&self.path);
    }
}

fn existing() -> MutexGuard<'static, Vec<PathBuf>> {
    EXISTING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// From now on, each of these signals removes all temporary directories before it ends the process.
pub(crate) fn remove_on_signal(signals: &[i32]) -> io::Result<()> {
    let wanted = signals.iter().copied().filter(|signal| !is_ignored(*signal));

    // The disk may hang, so the second signal ends the process at once.
    let is_second = Arc::new(AtomicBool::new(false));
    for signal in wanted.clone() {
        register_conditional_default(signal, Arc::clone(&is_second))?;
    }

    let mut signals = Signals::new(wanted)?;
    let wait = move || {
        let Some(signal) = signals.forever().next() else { return };
        is_second.store(true, Ordering::SeqCst);
        // This lock is kept until the process ends. The command waits for it in `drop`, so it does not report the files that
        // are missing now.
        let existing = existing();
        existing.iter().for_each(|path| remove(path));
        // The process ends here, by the signal, so that a shell script ends, too.
        let _ = emulate_default_handler(signal);
    };

    std::thread::Builder::new().name("signals".to_owned()).spawn(wait)?;
    Ok(())
}

/// Creates a directory and locks it. Another process may remove it before it is locked; then this creates the next one.
fn create_locked(parent: &Path) -> io::Result<(PathBuf, File)> {
    loop {
        let dir = tempfile::Builder::new()
            .prefix(PREFIX)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let lock = match File::open(dir.path()) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            opened => opened?,
        };
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) => continue,
            // Without locks, no process removes the directory of another one.
            Ok(()) | Err(TryLockError::Error(_)) => {}
        }
        if dir.path().exists() {
            return Ok((dir.keep(), lock));
        }
    }
}

/// Removes the directories whose lock is free. Those of other users may stay.
pub(crate) fn remove_left_overs(parent: &Path) {
    for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_ours = entry.file_name().as_encoded_bytes().starts_with(PREFIX.as_bytes());
        if is_ours
            && entry.file_type().is_ok_and(|kind| kind.is_dir())
            && let Ok(dir) = File::open(entry.path())
            && dir.try_lock().is_ok()
        {
            remove(&entry.path());
        }
    }
}

/// An error here is not a reason for a command to fail: the next process tries again.
fn remove(dir: &Path) {
    for _ in 0..REMOVE_ATTEMPTS {
        if std::fs::remove_dir_all(dir).is_ok() {
            return;
        }
    }
}
