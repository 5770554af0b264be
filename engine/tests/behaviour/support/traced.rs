//! A runtime that records the disk operations of the bulk lane and can make one of them fail.

use bytes::{Bytes, BytesMut};
use kraftlog_io::rt::LaneFn;
use kraftlog_io::{
    Allocate, AppendSyncError, BoxFuture, DirId, Disk, Entry, File, HeldLock, IoError, LockError, Op,
    OpenHow, Rt,
};
use std::future::Future;
use std::ops::Range;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

type Result<T> = std::result::Result<T, IoError>;

/// The steps in their order, and the step that fails.
#[derive(Default)]
pub(crate) struct Trace {
    steps: Mutex<Vec<String>>,
    fails: Mutex<Option<(&'static str, i32)>>,
}

impl Trace {
    /// The steps until now. Equal steps in a row count once.
    pub(crate) fn steps(&self) -> Vec<String> {
        let mut steps = self.steps.lock().unwrap().clone();
        steps.dedup();
        steps
    }

    /// From now on, each step that begins with `step` fails with this error number of the operating system.
    pub(crate) fn fail(&self, step: &'static str, errno: i32) {
        *self.fails.lock().unwrap() = Some((step, errno));
    }

    /// No step fails any more.
    pub(crate) fn repair(&self) {
        *self.fails.lock().unwrap() = None;
    }

    fn step(&self, op: Op, path: &Path, step: String) -> Result<()> {
        self.steps.lock().unwrap().push(step.clone());
        match *self.fails.lock().unwrap() {
            Some((fails, errno)) if step.starts_with(fails) => {
                Err(IoError::new(op, path, std::io::Error::from_raw_os_error(errno)))
            }
            _ => Ok(()),
        }
    }
}

pub(crate) struct TracedRt {
    pub inner: Arc<dyn Rt>,
    pub trace: Arc<Trace>,
}

impl Rt for TracedRt {
    fn spawn_busy_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        if name != "kraftlog-bulk" {
            return self.inner.spawn_busy_lane(name, dir, lane);
        }
        let trace = Arc::clone(&self.trace);
        let lane: LaneFn =
            Box::new(move |inner| lane(Arc::new(TracedDisk { inner, trace }) as Arc<dyn Disk>));
        self.inner.spawn_busy_lane(name, dir, lane)
    }
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        self.inner.spawn_lane(name, dir, lane)
    }
    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.inner.sleep(time)
    }
    fn now(&self) -> Duration {
        self.inner.now()
    }
    fn monotonic(&self) -> Duration {
        self.inner.monotonic()
    }
    fn random(&self) -> u64 {
        self.inner.random()
    }
    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        self.inner.block_on(future);
    }
    fn dir_id(&self, dir: &Path) -> Result<DirId> {
        self.inner.dir_id(dir)
    }
    fn lock_dir(&self, dir: &Path) -> std::result::Result<Box<dyn HeldLock>, LockError> {
        self.inner.lock_dir(dir)
    }
}

struct TracedDisk {
    inner: Arc<dyn Disk>,
    trace: Arc<Trace>,
}

/// `part` for a snapshot file that is being written, or else the file name.
fn short(path: &Path) -> String {
    let name = path.file_name().unwrap().to_str().unwrap();
    if name.ends_with(".part") { "part".to_string() } else { name.to_string() }
}

impl Disk for TracedDisk {
    fn backend(&self) -> &'static str {
        self.inner.backend()
    }
    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        Box::pin(async move {
            if let OpenHow::CreateNew { mode } = how {
                self.trace.step(Op::Create, path, format!("create {} {mode:o}", short(path)))?;
            }
            let inner = self.inner.open(path, how).await?;
            let trace = Arc::clone(&self.trace);
            Ok(Arc::new(TracedFile { inner, trace }) as Arc<dyn File>)
        })
    }
    fn list<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<Vec<Entry>>> {
        self.inner.list(dir)
    }
    fn stat<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<Option<Entry>>> {
        self.inner.stat(path)
    }
    fn free_bytes<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<u64>> {
        self.inner.free_bytes(path)
    }
    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.inner.create_dir(path)
    }
    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.trace.step(Op::Rename, from, format!("rename {} to {}", short(from), short(to)))?;
            self.inner.rename(from, to).await
        })
    }
    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.trace.step(Op::Remove, path, format!("remove {}", short(path)))?;
            self.inner.remove(path).await
        })
    }
    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.trace.step(Op::Remove, path, format!("remove {}", short(path)))?;
            self.inner.remove_dir(path).await
        })
    }
    fn keep_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.inner.keep_dir(dir)
    }
    fn sync_dir<'a>(&'a self, dir: &'a Path) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.trace.step(Op::SyncDir, dir, "sync the directory".to_string())?;
            self.inner.sync_dir(dir).await
        })
    }
}

struct TracedFile {
    inner: Arc<dyn File>,
    trace: Arc<Trace>,
}

impl TracedFile {
    fn step(&self, op: Op, what: &str) -> Result<()> {
        let path = self.inner.path();
        self.trace.step(op, path, format!("{what} {}", short(path)))
    }
}

impl File for TracedFile {
    fn path(&self) -> &Path {
        self.inner.path()
    }
    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        self.inner.len()
    }
    fn read_at<'a>(&'a self, position: u64, len: usize, buf: BytesMut) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(async move {
            self.step(Op::Read, "read")?;
            self.inner.read_at(position, len, buf).await
        })
    }
    fn write_at<'a>(&'a self, position: u64, bufs: Vec<Bytes>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let bytes: usize = bufs.iter().map(Bytes::len).sum();
            assert!(bytes <= 256 * 1024, "{bytes} bytes at once");
            self.step(Op::Write, "write")?;
            self.inner.write_at(position, bufs).await
        })
    }
    fn append_and_sync<'a>(
        &'a self,
        position: u64,
        bufs: &'a [Bytes],
        written: Option<Box<dyn FnOnce() + Send + 'a>>,
    ) -> BoxFuture<'a, std::result::Result<(), AppendSyncError>> {
        self.inner.append_and_sync(position, bufs, written)
    }
    fn write_out<'a>(&'a self, range: Range<u64>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.step(Op::Sync, "write out")?;
            self.inner.write_out(range).await
        })
    }
    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.step(Op::Sync, "fdatasync")?;
            self.inner.sync_data().await
        })
    }
    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.step(Op::Sync, "fsync")?;
            self.inner.sync_all().await
        })
    }
    fn allocate<'a>(&'a self, how: Allocate, position: u64, len: u64) -> BoxFuture<'a, Result<()>> {
        self.inner.allocate(how, position, len)
    }
    fn set_len<'a>(&'a self, len: u64) -> BoxFuture<'a, Result<()>> {
        self.inner.set_len(len)
    }
    fn set_mode<'a>(&'a self, mode: u32) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.step(Op::SetMode, &format!("mode {mode:o}"))?;
            self.inner.set_mode(mode).await
        })
    }
}
