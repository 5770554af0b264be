//! The files that a lane keeps open between reads. Reads that run together share them.
//!
//! Other threads may borrow a file, but never own it. So only a lane closes one, which can wait for the disk.

use kraftlog_io::kept_files::Keeper;
use kraftlog_io::{Disk, File, IoError, OpenHow};
use parking_lot::RwLock;
use std::path::PathBuf;
use std::sync::Arc;

/// Open files by key.
pub(crate) struct OpenFiles<K> {
    /// The limit for the files that are not kept for cached reads.
    files_max: usize,
    /// The oldest first. Only lanes ever wait for this lock.
    files: RwLock<Vec<OpenFile<K>>>,
}

struct OpenFile<K> {
    key: K,
    file: Arc<dyn File>,
    /// It counts against the [limit of the process](File::may_stay_open), and not against `files_max`.
    is_kept: bool,
}

/// How a file will be read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Readers {
    Lane,
    /// Callers will take bytes from the page cache, so the file should stay open.
    LaneAndCallers,
}

impl<K: PartialEq> OpenFiles<K> {
    pub(crate) fn new(files_max: usize) -> OpenFiles<K> {
        OpenFiles { files_max, files: RwLock::default() }
    }

    /// For the lane: the file with this key. It is opened for reading if necessary.
    pub(crate) async fn get(
        &self,
        disk: &dyn Disk,
        key: K,
        readers: Readers,
        path: impl FnOnce() -> PathBuf,
    ) -> Result<Arc<dyn File>, IoError> {
        if let Some(file) = self.find(&key) {
            return Ok(file);
        }

        let file = disk.open(&path(), OpenHow::Read).await?;
        // Another read of the group may have opened it meanwhile.
        Ok(self.find(&key).unwrap_or_else(|| self.add(key, file, readers)))
    }

    /// For any thread: gives the file to `read`, which must not wait. `None` if it is not open, or if the lane changes the list right now.
    pub(crate) fn borrow<T>(&self, key: &K, read: impl FnOnce(&dyn File) -> Option<T>) -> Option<T> {
        let files = self.files.try_read()?;
        read(&*files.iter().find(|open| open.key == *key)?.file)
    }

    /// For any lane: closes the other files, as soon as no read uses them.
    pub(crate) fn retain(&self, stays: impl Fn(&K) -> bool) {
        self.close(|open| !stays(&open.key));
    }

    fn find(&self, key: &K) -> Option<Arc<dyn File>> {
        self.files.read().iter().find(|open| open.key == *key).map(|open| Arc::clone(&open.file))
    }

    fn add(&self, key: K, file: Arc<dyn File>, readers: Readers) -> Arc<dyn File> {
        let is_kept = readers == Readers::LaneAndCallers && file.may_stay_open();
        let mut files = self.files.write();
        files.push(OpenFile { key, file: Arc::clone(&file), is_kept });

        let is_full = files.iter().filter(|open| !open.is_kept).count() > self.files_max;
        let oldest = files.iter().position(|open| is_full && !open.is_kept).map(|at| files.remove(at));
        drop(files);
        drop(oldest);
        file
    }

    /// Closes the selected files outside of the lock.
    fn close(&self, is_selected: impl Fn(&OpenFile<K>) -> bool) {
        // The exclusive lock sends callers to the lane, so it is taken only for a change.
        if !self.files.read().iter().any(&is_selected) {
            return;
        }

        let closed: Vec<_> = self.files.write().extract_if(.., |open| is_selected(open)).collect();
        drop(closed);
    }
}

impl<K: PartialEq + Send + Sync> Keeper for OpenFiles<K> {
    fn close_kept_files(&self) {
        self.close(|open| open.is_kept);
    }
}
