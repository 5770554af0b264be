//! The disk of the operating system, for both back ends. They take the same steps; `route.rs` says whether a step is a plain
//! system call or goes through io_uring.
//!
//! A plain call does all of its work at the first poll, on the thread that polls. There is no thread pool. Each one is inside
//! `route::blocking`, which keeps it out of the caller's executor.

mod cached_reads;
mod file;
mod handle;
mod kept_dirs;
mod names;
mod plain;
mod prepared;
mod route;
mod write;

pub(crate) use route::Route;

use crate::access::{Ownership, exclude_others};
use crate::disk::{BoxFuture, Disk, Entry, File, OpenHow};
use crate::error::{IoError, Op, Result};
use crate::lock::DirId;
use file::SystemFile;
use kept_dirs::KeptDirs;
use route::blocking;
use std::path::Path;
use std::sync::Arc;

/// The disk of the operating system. Each lane creates its own.
pub struct SystemDisk {
    route: Route,
    dirs: KeptDirs,
}

impl SystemDisk {
    /// A disk with plain system calls, for a lane, or for a tool without lanes that runs its futures with
    /// [`block_on`](crate::rt::block_on).
    #[expect(clippy::new_ret_no_self, reason = "a disk is only used through the trait")]
    pub fn new() -> Arc<dyn Disk> {
        SystemDisk::with(Route::Plain)
    }

    pub(crate) fn with(route: Route) -> Arc<dyn Disk> {
        Arc::new(SystemDisk { route, dirs: KeptDirs::new() })
    }
}

impl Disk for SystemDisk {
    fn backend(&self) -> &'static str {
        self.route.backend()
    }

    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        Box::pin(async move {
            let handle = names::open(&self.route, path, how).await?;
            Ok(Arc::new(SystemFile::new(handle)) as Arc<dyn File>)
        })
    }

    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        Box::pin(blocking(move || plain::list(dir)))
    }

    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>> {
        Box::pin(names::stat(&self.route, path))
    }

    fn dir_id<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Option<DirId>>> {
        Box::pin(blocking(move || DirId::of(dir).map(Some)))
    }

    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>> {
        Box::pin(blocking(move || plain::free_bytes(path)))
    }

    fn ownership<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Ownership>>> {
        Box::pin(blocking(move || {
            Ownership::of(path).map(Some).map_err(|cause| IoError::new(Op::Stat, path, cause))
        }))
    }

    fn set_owner<'a>(&'a self, path: &'a Path, owner: Ownership) -> BoxFuture<'a, Result<()>> {
        Box::pin(blocking(move || owner.give(path).map_err(|cause| IoError::new(Op::SetMode, path, cause))))
    }

    fn exclude_others<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(blocking(move || {
            exclude_others(path).map_err(|cause| IoError::new(Op::SetMode, path, cause))
        }))
    }

    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(names::create_dir(&self.route, path))
    }

    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(names::rename(&self.route, from, to))
    }

    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(names::remove(&self.route, path))
    }

    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.dirs.remove(&self.route, path))
    }

    fn keep_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.dirs.keep(&self.route, dir))
    }

    fn sync_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.dirs.sync(&self.route, dir))
    }
}
