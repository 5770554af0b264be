//! The runtime of this machine, with a wall clock that only the script moves: batches and snapshots contain the time.

use kraftlog_io::BoxFuture;
use kraftlog_io::error::Result;
use kraftlog_io::{DirId, HeldLock, LaneFn, LockError, Rt};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

pub(crate) struct ScriptClock {
    rt: Arc<dyn Rt>,
    now_ms: AtomicU64,
}

impl ScriptClock {
    pub(crate) fn new(rt: Arc<dyn Rt>) -> ScriptClock {
        ScriptClock { rt, now_ms: AtomicU64::new(0) }
    }

    pub(crate) fn set(&self, now_ms: u64) {
        self.now_ms.store(now_ms, Ordering::Relaxed);
    }
}

impl Rt for ScriptClock {
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        self.rt.spawn_lane(name, dir, lane)
    }

    fn spawn_busy_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        self.rt.spawn_busy_lane(name, dir, lane)
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        self.rt.sleep(time)
    }

    fn now(&self) -> Duration {
        Duration::from_millis(self.now_ms.load(Ordering::Relaxed))
    }

    fn monotonic(&self) -> Duration {
        self.rt.monotonic()
    }

    fn random(&self) -> u64 {
        self.rt.random()
    }

    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        self.rt.block_on(future);
    }

    fn dir_id(&self, dir: &Path) -> Result<DirId> {
        self.rt.dir_id(dir)
    }

    fn lock_dir(&self, dir: &Path) -> std::result::Result<Box<dyn HeldLock>, LockError> {
        self.rt.lock_dir(dir)
    }
}
