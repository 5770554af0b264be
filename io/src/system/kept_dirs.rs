//! Directories that stay open, so that [`sync_dir`](crate::Disk::sync_dir) needs no new file handle.
//!
//! Without them, a process that has used all its file handles could rename a file and then not make the new name durable.

use super::handle::Handle;
use super::route::{Route, blocking};
use super::{names, plain};
use crate::error::{IoError, Op, Result};
use crate::sync::Mutex;
use std::path::Path;

/// The open directories of one lane.
pub(super) struct KeptDirs {
    open: Mutex<Vec<Handle>>,
}

impl KeptDirs {
    pub(super) fn new() -> KeptDirs {
        KeptDirs { open: Mutex::new(Vec::new()) }
    }

    /// Opens a directory, unless it is open.
    ///
    /// # Errors
    /// Also if another directory has this path now. What is created there would be missing in the first one.
    pub(super) async fn keep(&self, route: &Route, dir: &Path) -> Result<()> {
        let Some(handle) = self.get(dir) else {
            let handle = names::open_dir(route, dir).await?;
            let mut open = self.open.lock();
            // Another operation may have opened it meanwhile.
            if !open.iter().any(|kept| *kept.path == *dir) {
                open.push(handle);
            }
            return Ok(());
        };
        match blocking(|| plain::is_at(handle.fd(), dir)).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(replaced(dir, Op::Open)),
            Err(cause) => Err(IoError::new(Op::Open, dir, cause)),
        }
    }

    /// Makes the names in a directory durable, with its open handle if it has one.
    pub(super) async fn sync(&self, route: &Route, dir: &Path) -> Result<()> {
        let failed = |error| IoError { op: Op::SyncDir, ..error };
        let handle = match self.get(dir) {
            Some(handle) if blocking(|| plain::is_at(handle.fd(), dir)).await == Ok(false) => {
                return Err(replaced(dir, Op::SyncDir));
            }
            Some(handle) => handle,
            // If it cannot be opened, the names in it are not durable, as after a failed sync.
            None => names::open_dir(route, dir).await.map_err(failed)?,
        };
        handle.sync_all().await.map_err(failed)
    }

    /// Removes an empty directory. A new one may get its path.
    pub(super) async fn remove(&self, route: &Route, dir: &Path) -> Result<()> {
        names::remove_dir(route, dir).await?;
        self.open.lock().retain(|kept| *kept.path != *dir);
        Ok(())
    }

    fn get(&self, dir: &Path) -> Option<Handle> {
        self.open.lock().iter().find(|kept| *kept.path == *dir).cloned()
    }
}

fn replaced(dir: &Path, op: Op) -> IoError {
    let text = "the directory that was opened here was moved or replaced";
    IoError::new(op, dir, std::io::Error::new(std::io::ErrorKind::NotFound, text))
}
