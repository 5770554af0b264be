//! The lock of a metadata directory, and the wait of a later open in this process until an earlier use has freed it.

use crate::sync::observed::Observed;
use crate::sync::{AtomicBool, Mutex, Ordering};
use kraftlog_io::task::{UnblockDrop, unblock};
use kraftlog_io::{DirId, DirLock, HeldLock, LockError, Rt};
use std::collections::HashMap;
use std::path::Path;
use std::sync::{Arc, OnceLock, Weak};

/// The lock of a directory, for which a later open in this process can wait.
pub(super) struct Lock {
    file_lock: Box<dyn HeldLock>,
    /// Last field, so that it is dropped after the lock.
    _freed: Freed,
}

impl Lock {
    pub(super) fn is_intact(&self) -> bool {
        self.file_lock.is_intact()
    }

    fn register(
        in_use: &mut InUse,
        id: DirId,
        file_lock: Box<dyn HeldLock>,
        use_: Arc<Use>,
    ) -> UnblockDrop<Lock> {
        in_use.retain(|_, used| used.strong_count() > 0);
        in_use.insert(id, Arc::downgrade(&use_));
        UnblockDrop::new(Lock { file_lock, _freed: Freed(use_) })
    }
}

/// What a later open of the same directory in this process waits for.
struct Use {
    handles_gone: AtomicBool,
    /// It is closed when the lock is free.
    locked: Observed<()>,
}

/// Held by handles only, never by lanes: when the last one is dropped, only lanes are left.
pub(super) struct Held {
    use_: Arc<Use>,
}

impl Default for Held {
    fn default() -> Held {
        Held { use_: Arc::new(Use { handles_gone: AtomicBool::new(false), locked: Observed::default() }) }
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        self.use_.handles_gone.store(true, Ordering::SeqCst);
    }
}

/// Wakes waiting opens after the lock is free.
struct Freed(Arc<Use>);

impl Drop for Freed {
    fn drop(&mut self) {
        self.0.locked.close();
    }
}

type InUse = HashMap<DirId, Weak<Use>>;

fn in_use() -> &'static Mutex<InUse> {
    static IN_USE: OnceLock<Mutex<InUse>> = OnceLock::new();
    IN_USE.get_or_init(|| Mutex::new(HashMap::new()))
}

/// Takes over a lock that the program has.
pub(super) fn adopt(lock: DirLock, id: DirId) -> (Held, UnblockDrop<Lock>) {
    let held = Held::default();
    let lock = Lock::register(&mut in_use().lock(), id, Box::new(lock), Arc::clone(&held.use_));
    (held, lock)
}

/// Takes the lock through `rt`, or on this machine. Waits for lanes of this process that are still closing a log.
pub(super) async fn lock(
    path: &Path,
    rt: Option<&Arc<dyn Rt>>,
) -> Result<(Held, UnblockDrop<Lock>), LockError> {
    // If this future is dropped, another thread may still take the lock. The drop of `held` makes the next open wait for its release.
    let held = Held::default();
    loop {
        let (path, rt, use_) = (path.to_path_buf(), rt.cloned(), Arc::clone(&held.use_));
        match unblock(move || try_lock(&path, rt.as_deref(), use_)).await? {
            Attempt::Taken(lock) => return Ok((held, lock)),
            Attempt::Draining(used) => used.locked.closed().await,
        }
    }
}

enum Attempt {
    Taken(UnblockDrop<Lock>),
    /// An earlier use in this process has the lock, and will free it.
    Draining(Arc<Use>),
}

fn try_lock(path: &Path, rt: Option<&dyn Rt>, use_: Arc<Use>) -> Result<Attempt, LockError> {
    let id = rt.map_or_else(|| DirId::of(path), |rt| rt.dir_id(path))?;

    // Held until the new lock is registered, so that no other attempt finds a lock without its use. `DirLock` also locks
    // only one directory at a time.
    let mut in_use = in_use().lock();
    // Looked up before the lock is tried, so that a lock that is freed in between shows as free.
    let used = in_use.get(&id).and_then(Weak::upgrade).filter(|used| !used.locked.is_closed());

    let acquired = match rt {
        Some(rt) => rt.lock_dir(path),
        None => DirLock::acquire_new(path).map(|lock| Box::new(lock) as Box<dyn HeldLock>),
    };
    match (acquired, used) {
        (Ok(file_lock), _) => Ok(Attempt::Taken(Lock::register(&mut in_use, id, file_lock, use_))),
        (Err(LockError::Locked { .. }), Some(used)) if used.handles_gone.load(Ordering::SeqCst) => {
            Ok(Attempt::Draining(used))
        }
        (Err(error), _) => Err(error),
    }
}
