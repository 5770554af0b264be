//! A locked metadata directory, with its runtime and back end.
//!
//! The lock is held by each clone of [`MetadataDir`] and by the lanes of an open log. Handles of a log do not hold it:
//! a closed log frees the directory, even if clones of its handle are left. Another open of the same directory in this
//! process waits while only lanes are left, and is refused (`Locked`) while there are handles of a log whose close has not begun.
//!
//! `dir_lock.rs` takes the lock, and this file chooses the back end. It reads and writes nothing in the directory.

use crate::files::dir_lock::{Held, Lock, adopt, lock};
use crate::sync::observed::{Observed, View};
use crate::sync::{AtomicBool, AtomicU64, Mutex, Ordering};
use crate::values::ids::Offset;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::names;
use kraftlog_io::task::{UnblockDrop, unblock};
use kraftlog_io::{
    BackendChoice, BackendReport, DirId, DirLock, IoError, LocalExecutor, LockError, Op, Rt, ThreadRt,
};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// One locked directory: the metadata log and the vote in it share a lane and a fence.
#[derive(Clone)]
pub struct MetadataDir {
    inner: Arc<DirInner>,
    held: Arc<Held>,
}

/// What lanes need of the directory. It keeps the lock.
pub(crate) struct DirInner {
    path: PathBuf,
    rt: Arc<dyn Rt>,
    backend: BackendReport,
    /// A directory has one open log at a time.
    log: Observed<LogPlace>,
    next_log: AtomicU64,
    /// The durable end of a log whose folder was taken away. The marker of an only voter tells less: it has no offset, and
    /// other voters have none.
    end_of_lost_log: Mutex<Option<Offset>>,
    /// The cluster id, if a node has stored it here after its start. An open log uses it at once.
    pub(crate) learned_cluster_id: SharedClusterId,
    /// Locked while `meta.properties` is compared and written.
    pub(crate) identity_writer: futures_util::lock::Mutex<IdentityWriter>,
    /// The application has written `meta.properties` through this handle, or has confirmed its content.
    pub(crate) has_written_identity: AtomicBool,
    lock: UnblockDrop<Lock>,
}

/// Who may write `meta.properties`.
pub(crate) enum IdentityWriter {
    AnyHandle,
    /// It knows the content, and does not read the file again.
    Node,
    /// Nobody: the next sync can return `Ok` although the data is lost.
    SyncFailed(IoError),
}

/// A cluster id that is set once, when it is durable.
pub(crate) type SharedClusterId = Arc<OnceLock<String>>;

/// Whether a log is open in a directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LogPlace {
    Free,
    /// There are handles of the log with this number.
    Open(u64),
    /// Only lanes are left.
    Draining,
}

impl View for LogPlace {
    type Seen = LogPlace;

    fn view(&self) -> LogPlace {
        *self
    }
}

impl MetadataDir {
    /// Takes the lock of the directory with `meta.properties`, as a running Kafka does, and chooses the back end: `KRAFTLOG_IO`
    /// if it is set, otherwise `choice`. The directory must exist.
    ///
    /// If an earlier log of this process is still being closed in the directory, this waits for it.
    ///
    /// The lock needs a new file, `.lock`. Without a free inode, the open fails with the kind `Retry`. After the removal of any other file, the
    /// log opens, and can be cleaned.
    ///
    /// # Errors
    /// [`OpenError::Lock`] if a process, or a handle in this one, has the directory. On Linux, that includes an `fcntl` lock of the
    /// program itself, which stays; use [`with_lock`](MetadataDir::with_lock) then. [`OpenError::OfTheLog`] for `__cluster_metadata-0`.
    /// [`OpenError::Backend`] if this machine does not have the back end that `choice` requires.
    ///
    /// # Cancel safety
    /// Dropping the future frees the lock.
    pub async fn open(path: &Path, choice: BackendChoice) -> Result<MetadataDir, OpenError> {
        MetadataDir::lock_and_choose(None, path, choice).await
    }

    /// As [`open`](MetadataDir::open), but the log runs its log lane as a task of `executor`. Tasks of that executor then append with
    /// fewer wake-ups of threads. [`LocalExecutor`] has the rules.
    ///
    /// # Errors
    /// Those of [`open`](MetadataDir::open).
    ///
    /// # Cancel safety
    /// Dropping the future frees the lock. The next open in this process waits for that.
    pub async fn open_on(
        executor: &LocalExecutor,
        path: &Path,
        choice: BackendChoice,
    ) -> Result<MetadataDir, OpenError> {
        MetadataDir::lock_and_choose(Some(executor), path, choice).await
    }

    async fn lock_and_choose(
        executor: Option<&LocalExecutor>,
        path: &Path,
        choice: BackendChoice,
    ) -> Result<MetadataDir, OpenError> {
        let path = path.to_path_buf();
        let path = unblock(move || real_path(&path)).await?;
        check_path(&path)?;

        let (held, lock) = lock(&path, None).await?;
        let (rt, backend) = open_rt(executor, path.clone(), choice).await?;
        Ok(MetadataDir::new(&path, rt, backend, held, lock))
    }

    /// As [`open`](MetadataDir::open), for a directory that this program has locked already: with [`DirLock::acquire`], or with its
    /// own `fcntl`, which it declares with [`DirLock::assume_held`]. The lock is dropped when the directory is free again.
    ///
    /// # Errors
    /// Those of [`open`](MetadataDir::open). The lock is dropped.
    pub fn with_lock(lock: DirLock, choice: BackendChoice) -> Result<MetadataDir, OpenError> {
        let path = real_path(lock.dir())?;
        check_path(&path)?;
        let id = DirId::of(&path).map_err(LockError::from)?;

        let (rt, backend) = ThreadRt::open(&path, BackendChoice::from_env_or(choice)?)?;
        let (held, lock) = adopt(lock, id);
        Ok(MetadataDir::new(&path, rt, backend, held, lock))
    }

    /// Opens a directory on the caller's runtime, for example a simulated one. Takes the lock.
    ///
    /// # Errors
    /// [`OpenError::Lock`], [`OpenError::OfTheLog`].
    pub async fn with_rt(
        path: &Path,
        rt: Arc<dyn Rt>,
        backend: BackendReport,
    ) -> Result<MetadataDir, OpenError> {
        check_path(path)?;
        let (held, lock) = lock(path, Some(&rt)).await?;
        Ok(MetadataDir::new(path, rt, backend, held, lock))
    }

    fn new(
        path: &Path,
        rt: Arc<dyn Rt>,
        backend: BackendReport,
        held: Held,
        lock: UnblockDrop<Lock>,
    ) -> MetadataDir {
        let inner = Arc::new(DirInner {
            path: path.to_path_buf(),
            rt,
            backend,
            log: Observed::new(LogPlace::Free),
            next_log: AtomicU64::new(0),
            end_of_lost_log: Mutex::new(None),
            learned_cluster_id: Arc::default(),
            identity_writer: futures_util::lock::Mutex::new(IdentityWriter::AnyHandle),
            has_written_identity: AtomicBool::new(false),
            lock,
        });
        MetadataDir { inner, held: Arc::new(held) }
    }

    /// The path of the directory. [`open`](MetadataDir::open) has replaced all links in it.
    pub fn path(&self) -> &Path {
        &self.inner.path
    }

    /// The back end, and why it was chosen.
    pub fn backend(&self) -> &BackendReport {
        &self.inner.backend
    }

    /// Clock, sleep and lanes of the directory.
    pub fn rt(&self) -> &Arc<dyn Rt> {
        &self.inner.rt
    }

    pub(crate) fn inner(&self) -> &Arc<DirInner> {
        &self.inner
    }

    /// What the handles of a log keep, so that another open is refused and does not wait.
    pub(crate) fn hold(&self) -> DirInUse {
        DirInUse(Mutex::new(Some(Arc::clone(&self.held))))
    }

    /// Keeps the lock, but is no handle: another open waits for its drop.
    pub(crate) fn into_lock_only(self) -> MetadataDir {
        MetadataDir { inner: self.inner, held: Arc::default() }
    }
}

/// The directory as the handles of a log have it: without its lock.
#[derive(Default)]
pub(crate) struct DirInUse(Mutex<Option<Arc<Held>>>);

impl DirInUse {
    /// The close has begun. From now on, the handles of the log do not make another open fail.
    pub(crate) fn begin_close(&self) {
        *self.0.lock() = None;
    }
}

impl DirInner {
    /// Reserves the directory for one log, until the lease is dropped.
    pub(crate) fn claim_log(self: &Arc<DirInner>) -> Option<LogLease> {
        self.log.change_quietly(|place| match place {
            LogPlace::Free => {
                let number = self.next_log.fetch_add(1, Ordering::SeqCst);
                *place = LogPlace::Open(number);
                Some(LogLease { other_locks: Mutex::new(None), dir: Arc::clone(self), number })
            }
            LogPlace::Open(_) | LogPlace::Draining => None,
        })
    }

    /// True if there is no handle of an open log, so that waiting for [`log_freed`](DirInner::log_freed) makes sense.
    pub(crate) fn log_is_draining(&self) -> bool {
        !matches!(self.log.view(), LogPlace::Open(_))
    }

    /// Refuses a log that ends before the one whose folder was taken away. `end` is `None` if the folder is still missing.
    pub(crate) fn check_log_is_back(&self, end: Option<Offset>) -> Result<(), OpenError> {
        let mut lost = self.end_of_lost_log.lock();
        match *lost {
            Some(offset) if end < Some(offset) => {
                Err(OpenError::FolderLost { path: self.path.join(names::METADATA_PARTITION_DIR), offset })
            }
            _ => {
                *lost = None;
                Ok(())
            }
        }
    }

    /// Whether the lock still keeps others out. A Kafka that stops deletes the lock file, even if another process has
    /// locked it in the meantime.
    pub(crate) fn lock_is_intact(&self) -> bool {
        self.lock.is_intact()
    }

    /// Waits until the lanes of a dropped log have ended. Several opens may wait; the first one gets the directory,
    /// and the others then find an open log.
    pub(crate) async fn log_freed(&self) {
        self.log.wait(|place| (place != LogPlace::Draining).then_some(())).await;
    }
}

/// The right to be the one open log of a directory. Held by the log's lanes and dropped when all have ended.
pub(crate) struct LogLease {
    /// What a node that closes has left to the lanes.
    pub(crate) other_locks: Mutex<Option<Arc<dyn Send + Sync>>>,
    dir: Arc<DirInner>,
    number: u64,
}

impl LogLease {
    /// The folder of this log is gone, or is another one now.
    pub(crate) fn folder_is_lost(&self, durable_end: Offset) {
        *self.dir.end_of_lost_log.lock() = Some(durable_end);
    }

    /// The last handle of this log was dropped.
    pub(crate) fn drains(&self) {
        self.dir.log.change_quietly(|place| {
            if *place == LogPlace::Open(self.number) {
                *place = LogPlace::Draining;
            }
        });
    }
}

impl Drop for LogLease {
    fn drop(&mut self) {
        self.dir.log.change(|place| *place = LogPlace::Free);
    }
}

/// With this path, the log stays in its directory also if a link or the working directory changes later.
pub(crate) fn real_path(path: &Path) -> Result<PathBuf, OpenError> {
    Ok(path.canonicalize().map_err(|cause| LockError::Io(IoError::new(Op::Lock, path, cause)))?)
}

/// In the directory of the log, an open would create another log.
pub(crate) fn check_path(path: &Path) -> Result<(), OpenError> {
    match path.file_name().is_some_and(|name| name == names::METADATA_PARTITION_DIR) {
        true => Err(OpenError::OfTheLog { path: path.to_path_buf() }),
        false => Ok(()),
    }
}

/// The runtime for the existing directory `dir`. `KRAFTLOG_IO` overrides `choice`.
pub(crate) async fn open_rt(
    executor: Option<&LocalExecutor>,
    dir: PathBuf,
    choice: BackendChoice,
) -> Result<(Arc<dyn Rt>, BackendReport), OpenError> {
    let choice = BackendChoice::from_env_or(choice)?;
    Ok(match executor {
        Some(executor) => ThreadRt::open_on(executor, &dir, choice).await?,
        None => unblock(move || ThreadRt::open(&dir, choice)).await?,
    })
}
