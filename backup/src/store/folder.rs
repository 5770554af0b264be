//! A store in a folder.
//!
//! A file is written under a temporary name of its own, synced, and renamed; then the folder is synced. A crash can leave the temporary file.

use super::objects::{Existing, OBJECTS_MAX, Objects, Sink};
use crate::error::{BackupError, at};
use crate::name::is_line_name;
use kraftlog::bytes::BytesMut;
use kraftlog::io::rt::block_on;
use kraftlog::io::{Disk, IoErrorKind, Op, OpenHow, atomic, disk};
use std::hash::{BuildHasher, RandomState};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const CHUNK_BYTES: usize = 1 << 20;

pub(super) struct Folder {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) path: PathBuf,
}

impl Folder {
    fn names(&self, folder: &str) -> Result<Vec<String>, BackupError> {
        match block_on(self.disk.list(&self.path.join(folder))) {
            Err(error) if error.kind() == IoErrorKind::NotFound => Ok(Vec::new()),
            listed => Ok(listed?.into_iter().map(|entry| entry.name).collect()),
        }
    }

    fn publish(&self, temporary: &Path, path: &Path, existing: Existing) -> Result<(), BackupError> {
        if existing == Existing::Replace {
            return Ok(block_on(atomic::publish(&*self.disk, temporary, path))?);
        }
        let temporary = tempfile::TempPath::try_from_path(temporary).map_err(at(Op::Rename, temporary))?;
        temporary.persist_noclobber(path).map_err(|refused| match refused.error.kind() {
            std::io::ErrorKind::AlreadyExists => BackupError::Exists { name: path.display().to_string() },
            _ => at(Op::Rename, path)(refused.error),
        })?;
        Ok(block_on(self.disk.sync_dir(&disk::parent(path)))?)
    }

    fn write(&self, path: &Path, content: &mut dyn Read, sent: &dyn Fn(u64)) -> Result<(), BackupError> {
        let (file, mut position) = (block_on(self.disk.open(path, OpenHow::CreateNew { mode: 0o600 }))?, 0);
        loop {
            let mut chunk = Vec::new();
            let read =
                content.take(CHUNK_BYTES as u64).read_to_end(&mut chunk).map_err(at(Op::Write, path))? as u64;
            if read == 0 {
                return Ok(block_on(file.sync_all())?);
            }
            block_on(file.write_at(position, vec![chunk.into()]))?;
            position += read;
            sent(read);
        }
    }
}

impl Objects for Folder {
    fn list(&self) -> Result<Vec<String>, BackupError> {
        let (lines, mut keys): (Vec<_>, Vec<_>) =
            self.names("")?.into_iter().partition(|name| is_line_name(name));
        for line in lines {
            keys.extend(self.names(&line)?.iter().map(|name| format!("{line}/{name}")));
            if keys.len() > OBJECTS_MAX {
                return Err(BackupError::TooManyObjects {
                    name: self.path.display().to_string(),
                    max: OBJECTS_MAX,
                });
            }
        }
        Ok(keys)
    }

    fn get(&self, key: &str, begin: &dyn Fn(u64), sink: Sink<'_>) -> Result<(), BackupError> {
        let path = self.path.join(key);
        let file = match block_on(self.disk.open(&path, OpenHow::Read)) {
            Err(error) if error.kind() == IoErrorKind::NotFound => {
                return Err(BackupError::Missing { name: path.display().to_string() });
            }
            opened => opened?,
        };
        let len = block_on(file.len())?;
        begin(len);
        (0..len)
            .step_by(CHUNK_BYTES)
            .try_for_each(|position| sink(&block_on(file.read_at(position, CHUNK_BYTES, BytesMut::new()))?))
    }

    fn put(
        &self,
        key: &str,
        existing: Existing,
        content: &mut dyn Read,
        sent: &dyn Fn(u64),
    ) -> Result<(), BackupError> {
        let path = self.path.join(key);
        // The writer that has created one of them may have ended before its sync.
        for dir in [&self.path, &disk::parent(&path)] {
            block_on(atomic::create_dir_all_durably(&*self.disk, dir))?;
        }
        for above in self.path.ancestors().skip(2) {
            // These are usually old, and may be on a file system without syncs.
            let _ = block_on(self.disk.sync_dir(above));
        }
        let temporary = self.path.join(format!("{key}.{:016x}.tmp", RandomState::new().hash_one(key)));
        let written = self.write(&temporary, content, sent);
        let published = written.and_then(|()| self.publish(&temporary, &path, existing));
        if published.is_err() {
            // If this fails, too, the retention removes it.
            let _ = block_on(self.disk.remove(&temporary));
        }
        published
    }

    fn sync(&self, folder: &str) -> Result<(), BackupError> {
        Ok(block_on(self.disk.sync_dir(&self.path.join(folder)))?)
    }

    fn remove(&self, key: &str) -> Result<(), BackupError> {
        Ok(block_on(atomic::remove_durably(&*self.disk, &self.path.join(key)))?)
    }
}
