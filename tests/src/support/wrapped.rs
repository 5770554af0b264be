//! The wrapped runtime and the wrapped disk of all tests.
//!
//! A test implements [`Layer`] for the calls that it records or changes. All other calls go to the inner disk.

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt;
use kraftlog_io::error::Result;
use kraftlog_io::{
    Allocate, AppendSyncError, BoxFuture, DirId, Disk, Entry, File, HeldLock, LaneFn, LocalFuture, LockError,
    Op, OpenHow, Rt,
};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// What an append calls between its write and its sync.
pub type Written<'a> = Option<Box<dyn FnOnce() + Send + 'a>>;
/// The result of an append.
pub type Appended = std::result::Result<(), AppendSyncError>;

/// What a test puts between a lane and its disk. Each method gets the inner disk or file.
///
/// A layer that only delays or fails calls needs only [`Layer::before`].
pub trait Layer: Send + Sync + 'static {
    /// The default methods call this before they call the inner disk. An error fails that call.
    fn before(&self, _op: Op, _path: &Path) -> impl Future<Output = Result<()>> + Send {
        async { Ok(()) }
    }

    fn open(
        &self,
        disk: &dyn Disk,
        path: &Path,
        how: OpenHow,
    ) -> impl Future<Output = Result<Arc<dyn File>>> + Send {
        async move {
            self.before(Op::Open, path).await?;
            disk.open(path, how).await
        }
    }

    fn read_at(
        &self,
        file: &dyn File,
        position: u64,
        len: usize,
        buf: BytesMut,
    ) -> impl Future<Output = Result<BytesMut>> + Send {
        async move {
            self.before(Op::Read, file.path()).await?;
            file.read_at(position, len, buf).await
        }
    }

    /// By default nothing is cached, so that each read passes [`Layer::read_at`].
    fn read_cached(&self, _file: &dyn File, _position: u64, _len: usize, _buf: &mut BytesMut) -> usize {
        0
    }

    fn may_stay_open(&self, _file: &dyn File) -> bool {
        false
    }

    fn take(&self, disk: &dyn Disk, step: Step) -> impl Future<Output = Result<()>> + Send {
        async move {
            let (op, path) = step.subject();
            self.before(op, path).await?;
            step.take(disk).await
        }
    }

    /// The inner file is not asked, because it does not know the faults of the layer.
    fn prefers_one_step(&self) -> bool {
        false
    }

    /// Whether an append is a write and a sync, each of which goes through [`Layer::take`]. If not, it is one call of the inner file.
    fn splits_appends(&self) -> bool {
        false
    }

    fn append_and_sync(
        &self,
        disk: &dyn Disk,
        file: &Arc<dyn File>,
        position: u64,
        bufs: &[Bytes],
        written: Written<'_>,
    ) -> impl Future<Output = Appended> + Send {
        async move {
            if self.splits_appends() {
                return append_in_steps(self, disk, file, position, bufs, written).await;
            }
            self.before(Op::Write, file.path()).await.map_err(AppendSyncError::Write)?;
            file.append_and_sync(position, bufs, written).await
        }
    }
}

/// A call that changes the disk, as a value: it can be done now, later, twice, or never.
pub enum Step {
    Write(Arc<dyn File>, u64, Vec<Bytes>),
    /// With position and length.
    Allocate(Arc<dyn File>, Allocate, u64, u64),
    SetLen(Arc<dyn File>, u64),
    SetMode(Arc<dyn File>, u32),
    WriteOut(Arc<dyn File>, Range<u64>),
    SyncData(Arc<dyn File>),
    SyncAll(Arc<dyn File>),
    CreateDir(PathBuf),
    Rename(PathBuf, PathBuf),
    Remove(PathBuf),
    RemoveDir(PathBuf),
    SyncDir(PathBuf),
}

impl Step {
    /// The operation and the path that an error of this step names; for a rename, the old name.
    pub fn subject(&self) -> (Op, &Path) {
        match self {
            Step::Write(file, ..) => (Op::Write, file.path()),
            Step::Allocate(file, ..) => (Op::Allocate, file.path()),
            Step::SetLen(file, _) => (Op::SetLen, file.path()),
            Step::SetMode(file, _) => (Op::SetMode, file.path()),
            Step::WriteOut(file, _) | Step::SyncData(file) | Step::SyncAll(file) => (Op::Sync, file.path()),
            Step::CreateDir(path) => (Op::CreateDir, path),
            Step::Rename(path, _) => (Op::Rename, path),
            Step::Remove(path) | Step::RemoveDir(path) => (Op::Remove, path),
            Step::SyncDir(path) => (Op::SyncDir, path),
        }
    }

    pub async fn take(&self, disk: &dyn Disk) -> Result<()> {
        match self {
            Step::Write(file, position, bufs) => file.write_at(*position, bufs.clone()).await,
            Step::Allocate(file, how, position, len) => file.allocate(*how, *position, *len).await,
            Step::SetLen(file, len) => file.set_len(*len).await,
            Step::SetMode(file, mode) => file.set_mode(*mode).await,
            Step::WriteOut(file, range) => file.write_out(range.clone()).await,
            Step::SyncData(file) => file.sync_data().await,
            Step::SyncAll(file) => file.sync_all().await,
            Step::CreateDir(path) => disk.create_dir(path).await,
            Step::Rename(from, to) => disk.rename(from, to).await,
            Step::Remove(path) => disk.remove(path).await,
            Step::RemoveDir(path) => disk.remove_dir(path).await,
            Step::SyncDir(dir) => disk.sync_dir(dir).await,
        }
    }
}

/// An append as a write and a sync, each of which goes through the layer.
pub async fn append_in_steps(
    layer: &(impl Layer + ?Sized),
    disk: &dyn Disk,
    file: &Arc<dyn File>,
    position: u64,
    bufs: &[Bytes],
    written: Written<'_>,
) -> Appended {
    let write = Step::Write(Arc::clone(file), position, bufs.to_vec());
    layer.take(disk, write).await.map_err(AppendSyncError::Write)?;
    if let Some(written) = written {
        written();
    }
    layer.take(disk, Step::SyncData(Arc::clone(file))).await.map_err(AppendSyncError::Sync)
}

/// A runtime that gives each lane, with its name, to `wrap` and starts the result. After an error, the lane does not start.
pub fn wrap_lanes(
    inner: Arc<dyn Rt>,
    wrap: impl Fn(&str, LaneFn) -> Result<LaneFn> + Send + Sync + 'static,
) -> Arc<dyn Rt> {
    Arc::new(WrappedRt { inner, wrap, wall_clock: Box::new(|now| now) })
}

/// A runtime whose wall clock shows what `wall_clock` makes of the right time.
pub fn with_wall_clock(
    inner: Arc<dyn Rt>,
    wall_clock: impl Fn(Duration) -> Duration + Send + Sync + 'static,
) -> Arc<dyn Rt> {
    Arc::new(WrappedRt { inner, wrap: |_: &str, lane| Ok(lane), wall_clock: Box::new(wall_clock) })
}

/// The message of [`inject_panic`].
pub const INJECTED_PANIC: &str = "a panic that the test has injected";

/// Panics without output. If this ends a lane of [`wrap_lanes`], a simulated machine continues. Any other
/// panic in a lane still fails the test.
pub fn inject_panic() -> ! {
    resume_unwind(Box::new(INJECTED_PANIC))
}

/// The lane, with a layer above its disk.
pub fn with_layer(lane: LaneFn, layer: Arc<impl Layer>) -> LaneFn {
    Box::new(move |inner| lane(Arc::new(WrappedDisk { inner, layer })))
}

fn until_injected_panic(lane: LaneFn) -> LaneFn {
    Box::new(move |disk| {
        let lane = AssertUnwindSafe(lane(disk));
        Box::pin(async move {
            if let Err(panic) = lane.catch_unwind().await
                && panic.downcast_ref() != Some(&INJECTED_PANIC)
            {
                resume_unwind(panic);
            }
        })
    })
}

struct WrappedRt<W> {
    inner: Arc<dyn Rt>,
    wrap: W,
    wall_clock: Box<dyn Fn(Duration) -> Duration + Send + Sync>,
}

impl<W: Fn(&str, LaneFn) -> Result<LaneFn> + Send + Sync> Rt for WrappedRt<W> {
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        self.inner.spawn_lane(name, dir, until_injected_panic((self.wrap)(name, lane)?))
    }
    fn spawn_busy_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        self.inner.spawn_busy_lane(name, dir, until_injected_panic((self.wrap)(name, lane)?))
    }
    fn run_as_task(&self, rest: BoxFuture<'static, ()>) -> LocalFuture<'static, ()> {
        self.inner.run_as_task(rest)
    }
    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.inner.sleep(time)
    }
    fn yield_now(&self) -> BoxFuture<'static, ()> {
        self.inner.yield_now()
    }
    fn now(&self) -> Duration {
        (self.wall_clock)(self.inner.now())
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

struct WrappedDisk<L> {
    inner: Arc<dyn Disk>,
    layer: Arc<L>,
}

impl<L: Layer> WrappedDisk<L> {
    fn take(&self, step: Step) -> BoxFuture<'_, Result<()>> {
        Box::pin(self.layer.take(&*self.inner, step))
    }
}

impl<L: Layer> Disk for WrappedDisk<L> {
    fn backend(&self) -> &'static str {
        self.inner.backend()
    }
    fn open<'a>(&'a self, path: &'a Path, how: OpenHow) -> BoxFuture<'a, Result<Arc<dyn File>>> {
        Box::pin(async move {
            let inner = self.layer.open(&*self.inner, path, how).await?;
            let disk = WrappedDisk { inner: Arc::clone(&self.inner), layer: Arc::clone(&self.layer) };
            Ok(Arc::new(WrappedFile { inner, disk }) as Arc<dyn File>)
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
    fn keep_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.inner.keep_dir(path)
    }
    fn rename<'a>(&'a self, from: &'a Path, to: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.take(Step::Rename(from.into(), to.into()))
    }
    fn create_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.take(Step::CreateDir(path.into()))
    }
    fn remove<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.take(Step::Remove(path.into()))
    }
    fn remove_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.take(Step::RemoveDir(path.into()))
    }
    fn sync_dir<'a>(&'a self, path: &'a Path) -> BoxFuture<'a, Result<()>> {
        self.take(Step::SyncDir(path.into()))
    }
}

struct WrappedFile<L> {
    inner: Arc<dyn File>,
    disk: WrappedDisk<L>,
}

impl<L: Layer> File for WrappedFile<L> {
    fn path(&self) -> &Path {
        self.inner.path()
    }
    fn len<'a>(&'a self) -> BoxFuture<'a, Result<u64>> {
        self.inner.len()
    }
    fn is_at_path<'a>(&'a self) -> BoxFuture<'a, Result<bool>> {
        self.inner.is_at_path()
    }
    fn len_max(&self) -> u64 {
        self.inner.len_max()
    }
    fn next_data<'a>(&'a self, position: u64) -> BoxFuture<'a, Result<Option<Range<u64>>>> {
        self.inner.next_data(position)
    }
    fn read_at<'a>(&'a self, position: u64, len: usize, buf: BytesMut) -> BoxFuture<'a, Result<BytesMut>> {
        Box::pin(self.disk.layer.read_at(&*self.inner, position, len, buf))
    }
    fn read_cached(&self, position: u64, len: usize, buf: &mut BytesMut) -> usize {
        self.disk.layer.read_cached(&*self.inner, position, len, buf)
    }
    fn may_stay_open(&self) -> bool {
        self.disk.layer.may_stay_open(&*self.inner)
    }
    fn append_and_sync<'a>(
        &'a self,
        position: u64,
        bufs: &'a [Bytes],
        written: Written<'a>,
    ) -> BoxFuture<'a, Appended> {
        Box::pin(self.disk.layer.append_and_sync(&*self.disk.inner, &self.inner, position, bufs, written))
    }
    fn prefers_one_step(&self, _position: u64, _bytes: usize) -> bool {
        self.disk.layer.prefers_one_step()
    }
    fn write_at<'a>(&'a self, position: u64, bufs: Vec<Bytes>) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::Write(Arc::clone(&self.inner), position, bufs))
    }
    fn write_out<'a>(&'a self, range: Range<u64>) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::WriteOut(Arc::clone(&self.inner), range))
    }
    fn sync_data<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::SyncData(Arc::clone(&self.inner)))
    }
    fn sync_all<'a>(&'a self) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::SyncAll(Arc::clone(&self.inner)))
    }
    fn allocate<'a>(&'a self, how: Allocate, position: u64, len: u64) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::Allocate(Arc::clone(&self.inner), how, position, len))
    }
    fn set_len<'a>(&'a self, len: u64) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::SetLen(Arc::clone(&self.inner), len))
    }
    fn set_mode<'a>(&'a self, mode: u32) -> BoxFuture<'a, Result<()>> {
        self.disk.take(Step::SetMode(Arc::clone(&self.inner), mode))
    }
}
