//! The few files that a lane keeps open between reads. Reads that run together share them.

use kraftlog_io::{Disk, File, IoError, OpenHow};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;

/// Open files by key.
pub(crate) struct OpenFiles<K> {
    disk: Arc<dyn Disk>,
    files_max: usize,
    /// Most recently used last.
    files: RefCell<VecDeque<(K, Arc<dyn File>)>>,
}

impl<K: PartialEq> OpenFiles<K> {
    pub(crate) fn new(disk: Arc<dyn Disk>, files_max: usize) -> OpenFiles<K> {
        OpenFiles { disk, files_max, files: RefCell::default() }
    }

    /// The file with this key. It is opened for reading if necessary.
    pub(crate) async fn get(&self, key: K, path: impl FnOnce() -> PathBuf) -> Result<Arc<dyn File>, IoError> {
        let known =
            self.files.borrow().iter().find(|(known, _)| *known == key).map(|(_, file)| Arc::clone(file));
        let file = match known {
            Some(file) => file,
            None => self.disk.open(&path(), OpenHow::Read).await?,
        };
        self.retain(|known| *known != key);
        let mut files = self.files.borrow_mut();
        if files.len() >= self.files_max {
            files.pop_front();
        }
        files.push_back((key, Arc::clone(&file)));
        Ok(file)
    }

    /// Closes the other files, as soon as no read uses them.
    pub(crate) fn retain(&self, stays: impl Fn(&K) -> bool) {
        self.files.borrow_mut().retain(|(key, _)| stays(key));
    }
}
