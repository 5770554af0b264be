//! A disk that shows temporary directories under other names. It only reads them. All other paths are those of the disk below it.

use kraftlog_core::Bytes;
use kraftlog_core::bytes::BytesMut;
use kraftlog_core::io::access::Ownership;
use kraftlog_core::io::error::Result;
use kraftlog_core::io::{
    Allocate, AppendSyncError, BoxFuture, DirId, Disk, Entry, File, IoError, LockHolder, Op, OpenHow,
};
use std::future::ready;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tempfile::TempDir;

/// A directory of this machine, and the name under which it is shown.
#[derive(Debug)]
pub(super) struct NamedDir {
    pub(super) name: PathBuf,
    pub(super) local: PathBuf,
    /// It has `local`, and removes it.
    pub(super) _temporary: TempDir,
}

pub(super) struct NamedDisk {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) dirs: Vec<Arc<NamedDir>>,
}

/// A file in a named directory.
struct NamedFile {
    file: Arc<dyn File>,
    name: PathBuf,
}

impl NamedDir {
    /// `None` if the path is not in it.
    pub(super) fn local_path_of(&self, path: &Path) -> Option<PathBuf> {
        Some(self.local.join(path.strip_prefix(&self.name).ok()?))
    }
}

impl NamedDisk {
    fn local_path_of(&self, path: &Path) -> Option<PathBuf> {
        self.dirs.iter().find_map(|dir| dir.local_path_of(path))
    }

    /// Gives `read` the path on this machine. An error has the name.
    fn read<'a, T: 'a>(
        &'a self,
        path: &'a Path,
        read: impl for<'p> FnOnce(&'p dyn Disk, &'p Path) -> BoxFuture<'p, Result<T>> + Send + 'a,
    ) -> BoxFuture<'a, Result<T>> {
        match self.local_path_of(path) {
            None => read(&*self.disk, path),
            Some(local) => Box::pin(async move { read(&*self.disk, &local).await.map_err(named(path)) }),
        }
    }

    /// Refuses a change in a named directory.
    fn write<'a>(
        &self,
        op: Op,
        path: &Path,
        write: impl FnOnce() -> BoxFuture<'a, Result<()>>,
    ) -> BoxFuture<'a, Result<()>> {
        if self.local_path_of(path).is_some() { refused(op, path) } else { write() }
    }
}

impl Disk for NamedDisk {
    fn backend(&self) -> &'static str {
        self.disk.backend()
    }

    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        match self.local_path_of(path) {
            None => self.disk.open(path, how),
            Some(_) if how != OpenHow::Read => refused(Op::Write, path),
            Some(local) => Box::pin(async move {
                let file = self.disk.open(&local, how).await.map_err(named(path))?;
                Ok(Arc::new(NamedFile { file, name: path.to_path_buf() }) as Arc<dyn File>)
            }),
        }
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        self.read(dir, |disk, dir| disk.list(dir))
    }

    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>> {
        self.read(path, |disk, path| disk.stat(path))
    }

    fn dir_id<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Option<DirId>>> {
        self.read(dir, |disk, dir| disk.dir_id(dir))
    }

    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>> {
        self.read(path, |disk, path| disk.free_bytes(path))
    }

    fn ownership<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Ownership>>> {
        self.read(path, |disk, path| disk.ownership(path))
    }

    /// No node runs on a backup.
    fn lock_holder(&self, dir: &Path) -> Result<Option<LockHolder>> {
        if self.local_path_of(dir).is_some() { Ok(None) } else { self.disk.lock_holder(dir) }
    }

    fn set_owner<'a>(&'a self, path: &'a Path, owner: Ownership) -> BoxFuture<'a, Result<()>> {
        self.write(Op::SetMode, path, || self.disk.set_owner(path, owner))
    }

    fn exclude_others<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::SetMode, path, || self.disk.exclude_others(path))
    }

    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::CreateDir, path, || self.disk.create_dir(path))
    }

    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::Rename, from, || self.write(Op::Rename, to, || self.disk.rename(from, to)))
    }

    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::Remove, path, || self.disk.remove(path))
    }

    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::Remove, path, || self.disk.remove_dir(path))
    }

    fn keep_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::SyncDir, dir, || self.disk.keep_dir(dir))
    }

    fn sync_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.write(Op::SyncDir, dir, || self.disk.sync_dir(dir))
    }
}

impl File for NamedFile {
    fn path(&self) -> &Path {
        &self.name
    }

    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move { self.file.len().await.map_err(named(&self.name)) })
    }

    fn read_at<'a>(&'a self, position: u64, len: usize, buf: BytesMut) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(async move { self.file.read_at(position, len, buf).await.map_err(named(&self.name)) })
    }

    fn write_at<'a>(&'a self, _: u64, _: Vec<Bytes>) -> BoxFuture<'a, Result<()>> {
        refused(Op::Write, &self.name)
    }

    fn append_and_sync<'a>(
        &'a self,
        _: u64,
        _: &'a [Bytes],
        _: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>> {
        Box::pin(async move { refused(Op::Write, &self.name).await.map_err(AppendSyncError::Write) })
    }

    fn write_out<'a>(&'a self, _: Range<u64>) -> BoxFuture<'a, Result<()>> {
        refused(Op::Sync, &self.name)
    }

    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        refused(Op::Sync, &self.name)
    }

    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        refused(Op::Sync, &self.name)
    }

    fn allocate<'a>(&'a self, _: Allocate, _: u64, _: u64) -> BoxFuture<'a, Result<()>> {
        refused(Op::Allocate, &self.name)
    }

    fn set_len<'a>(&'a self, _: u64) -> BoxFuture<'a, Result<()>> {
        refused(Op::SetLen, &self.name)
    }

    fn set_mode<'a>(&'a self, _: u32) -> BoxFuture<'a, Result<()>> {
        refused(Op::SetMode, &self.name)
    }
}

/// For `map_err`.
fn named(name: &Path) -> impl Fn(IoError) -> IoError {
    move |error| IoError { path: name.to_path_buf(), ..error }
}

fn refused<'a, T: Send + 'a>(op: Op, path: &Path) -> BoxFuture<'a, Result<T>> {
    let cause = io::Error::new(
        io::ErrorKind::Unsupported,
        "it is in a backup; unpack that with `tar`, and change the result",
    );
    Box::pin(ready(Err(IoError::new(op, path, cause))))
}
