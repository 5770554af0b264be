//! The back end for Linux, macOS, and FreeBSD: blocking system calls on the thread that runs the lane.
//!
//! Each future does all of its work at the first poll. Dropping it before that means that nothing was done.
//! There is no thread pool.

pub(crate) mod sys;
pub(crate) mod write;
mod zeros;

use crate::disk::{Allocate, AppendSyncError, BoxFuture, Disk, Entry, File, OpenHow};
use crate::error::Result;
use crate::kept_dirs::KeptDirs;
use bytes::{Bytes, BytesMut};
use rustix::fd::{AsFd, BorrowedFd};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use zeros::ZerosEnd;

/// The portable disk. Each lane creates its own.
pub struct PortableDisk {
    dirs: KeptDirs,
}

impl PortableDisk {
    /// A disk for the calling thread: a lane, or a tool without lanes that runs its futures with
    /// [`block_on`](crate::rt::block_on).
    #[expect(clippy::new_ret_no_self, reason = "a disk is only used through the trait")]
    pub fn new() -> Arc<dyn Disk> {
        Arc::new(PortableDisk { dirs: KeptDirs::new() })
    }
}

impl Disk for PortableDisk {
    fn backend(&self) -> &'static str {
        "portable"
    }

    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        Box::pin(async move {
            let file = sys::open(path, how)?;
            Ok(Arc::new(PortableFile { file, path: path.to_path_buf(), zeros: ZerosEnd::default() })
                as Arc<dyn File>)
        })
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        Box::pin(async move { sys::list(dir) })
    }

    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>> {
        Box::pin(async move { sys::stat(path) })
    }

    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move { sys::free_bytes(path) })
    }

    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { sys::create_dir(path) })
    }

    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { sys::rename(from, to) })
    }

    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { sys::remove(path) })
    }

    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.dirs.remove(path) })
    }

    fn keep_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.dirs.keep(dir) })
    }

    fn sync_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { self.dirs.sync(dir) })
    }
}

struct PortableFile {
    file: std::fs::File,
    path: PathBuf,
    zeros: ZerosEnd,
}

impl PortableFile {
    fn fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

impl File for PortableFile {
    fn path(&self) -> &Path {
        &self.path
    }

    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        Box::pin(async move { sys::len(self.fd(), &self.path) })
    }

    fn read_at<'a>(
        &'a self,
        position: u64,
        len: usize,
        mut buf: BytesMut,
    ) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(async move {
            sys::read_at(self.fd(), &self.path, position, len, &mut buf)?;
            Ok(buf)
        })
    }

    fn next_data<'a>(&'a self, position: u64) -> BoxFuture<'a, Result<Option<Range<u64>>>> {
        Box::pin(async move { sys::next_data(self.fd(), &self.path, position) })
    }

    fn write_at<'a>(&'a self, position: u64, bufs: Vec<Bytes>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { write::write_at(self.fd(), &self.path, position, &bufs) })
    }

    fn append_and_sync<'a>(
        &'a self,
        position: u64,
        bufs: &'a [Bytes],
        written: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>> {
        Box::pin(async move {
            if written.is_none() && self.zeros.contain(position, bufs) {
                return write::overwrite_and_sync(self.fd(), &self.path, position, bufs);
            }
            write::append_and_sync(self.fd(), &self.path, position, bufs, written)?;
            self.zeros.synced();
            Ok(())
        })
    }

    fn write_out<'a>(&'a self, range: Range<u64>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { write::write_out(self.fd(), &self.path, range) })
    }

    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            sys::sync_data(self.fd(), &self.path)?;
            self.zeros.synced();
            Ok(())
        })
    }

    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { sys::sync_all(self.fd(), &self.path) })
    }

    fn allocate<'a>(&'a self, how: Allocate, position: u64, len: u64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            sys::allocate(self.fd(), &self.path, how, position, len)?;
            if how == Allocate::Zeros {
                self.zeros.written(position + len);
            }
            Ok(())
        })
    }

    fn set_len<'a>(&'a self, len: u64) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.zeros.truncated(len);
            sys::set_len(self.fd(), &self.path, len)
        })
    }

    fn set_mode<'a>(&'a self, mode: u32) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move { sys::set_mode(self.fd(), &self.path, mode) })
    }
}
