//! A store in a folder.
//!
//! A file is written under a temporary name of its own, synced, and renamed; then the folder is synced. A crash can leave the temporary file.
//!
//! What root writes into the store of another user gets that user as its owner, who could not read it otherwise.

use super::objects::{Existing, Found, OBJECTS_MAX, Objects, Sink};
use crate::error::{BackupError, at};
use crate::name::{is_line_name, owner};
use kraftlog_core::bytes::BytesMut;
use kraftlog_core::io::access::{Ownership, is_root};
use kraftlog_core::io::disk::{Entry, EntryKind};
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{Disk, IoError, IoErrorKind, Op, OpenHow, atomic, disk};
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
    fn entries(&self, dir: &Path) -> Result<Vec<Entry>, IoError> {
        match block_on(self.disk.list(dir)) {
            Err(error) if error.kind() == IoErrorKind::NotFound => Ok(Vec::new()),
            listed => listed,
        }
    }

    /// The names of the files of backups among the entries of `dir`. A folder or a pipe with such a name is foreign.
    fn files(&self, dir: &Path, entries: Vec<Entry>) -> Vec<String> {
        let is_file = |entry: &Entry| match entry.kind {
            // The reader reports a link that leads nowhere.
            EntryKind::Other => {
                let target = block_on(self.disk.stat(&dir.join(&entry.name))).ok().flatten();
                target.is_none_or(|target| target.kind == EntryKind::File)
            }
            kind => kind == EntryKind::File,
        };

        let ours = entries.into_iter().filter(|entry| owner(&entry.name).is_some());
        ours.filter(is_file).map(|entry| entry.name).collect()
    }

    fn add_line(&self, line: Entry, found: &mut Found) {
        let dir = self.path.join(&line.name);

        match block_on(self.disk.list(&dir)) {
            Ok(entries) => {
                let files = self.files(&dir, entries);
                found.keys.extend(files.iter().map(|name| format!("{}/{name}", line.name)));
            }
            Err(error) if error.kind() == IoErrorKind::NotADirectory => found.taken_names.push(line.name),
            // It was removed just now. A link that leads nowhere is different: its disk may not be mounted.
            Err(error) if error.kind() == IoErrorKind::NotFound && line.kind == EntryKind::Dir => {}
            Err(error) => found.unlisted.push((line.name, error.into())),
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

    /// The user who gets the files that root writes into a line. `None` if they stay with their writer.
    fn owner_for(&self, line: &Path) -> Option<Ownership> {
        if !is_root() || line == self.path {
            return None;
        }
        let owner_of = |dir: &Path| block_on(self.disk.ownership(dir)).ok().flatten();
        let user_of = |dir: &Path| owner_of(dir).filter(|owner| owner.user != 0);

        // A volume often belongs to root, and the service writes through its group. If everybody can write, a line proves nothing.
        let of_other_line = || {
            owner_of(&self.path).filter(|store| store.mode & 0o002 == 0)?;
            let entries = self.entries(&self.path).ok()?;
            let mut lines =
                entries.iter().filter(|entry| is_line_name(&entry.name) && entry.kind == EntryKind::Dir);
            lines.find_map(|entry| user_of(&self.path.join(&entry.name)))
        };
        user_of(line).or_else(|| user_of(&self.path)).or_else(of_other_line)
    }

    fn give(&self, path: &Path, owner: Option<Ownership>) {
        if let Some(owner) = owner {
            // Some file systems have no owners, or do not let root change them. The backup is still worth having.
            let _ = block_on(self.disk.set_owner(path, owner));
        }
    }

    fn write(
        &self,
        path: &Path,
        owner: Option<Ownership>,
        content: &mut dyn Read,
        sent: &dyn Fn(u64),
    ) -> Result<(), BackupError> {
        let file = block_on(self.disk.open(path, OpenHow::CreateNew { mode: 0o600 }))?;
        self.give(path, owner);

        let mut position = 0;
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
    fn list(&self) -> Result<Found, BackupError> {
        let (lines, others): (Vec<_>, Vec<_>) =
            self.entries(&self.path)?.into_iter().partition(|entry| is_line_name(&entry.name));
        let mut found = Found { keys: self.files(&self.path, others), ..Found::default() };

        for line in lines {
            if line.kind == EntryKind::File {
                found.taken_names.push(line.name);
            } else {
                self.add_line(line, &mut found);
            }
            if found.keys.len() > OBJECTS_MAX {
                return Err(BackupError::TooManyObjects {
                    name: self.path.display().to_string(),
                    max: OBJECTS_MAX,
                });
            }
        }
        Ok(found)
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

        let line = disk::parent(&path);
        let owner = self.owner_for(&line);
        self.give(&line, owner);

        let temporary = self.path.join(format!("{key}.{:016x}.tmp", RandomState::new().hash_one(key)));
        let written = self.write(&temporary, owner, content, sent);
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
