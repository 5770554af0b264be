//! What a lane needs from its environment: a thread, clocks, and random numbers.
//!
//! A **lane** is a future that owns a [`Disk`] and serves a queue. With the portable and the io_uring back
//! end, each lane has its own thread, and may also have a [task](crate::task). A simulated [`Rt`] runs all lanes and clients on one executor with a
//! seed, so that a seed repeats a run. Code that uses this crate takes time and random numbers only from
//! here.

use crate::disk::{self, Disk};
use crate::error::Result;
use crate::lock::{DirId, DirLock, HeldLock, LockError};
use crate::runs_on::{self, RunsOn};
use std::future::{Future, poll_fn};
use std::num::NonZeroUsize;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

pub use crate::executor::{block_on, blocking_depth};

/// A future that stays on its thread.
pub type LocalFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// Creates the lane's future on the lane's thread, from the disk of the back end.
pub type LaneFn = Box<dyn FnOnce(Arc<dyn Disk>) -> LocalFuture<'static, ()> + Send>;

/// The environment of a lane.
///
/// A runtime that wraps another one must forward each method, also those that have a default. The same holds for a [`Disk`] and its files.
pub trait Rt: Send + Sync {
    /// Starts a lane that will work in `dir`. It ends when its future ends.
    ///
    /// If a lane panics, it ends, and everything that it owns is dropped. Use this drop to notify clients
    /// that wait for the lane.
    ///
    /// # Errors
    /// If no thread is available. `lane` was not called in this case.
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()>;

    /// As [`spawn_lane`](Rt::spawn_lane), for a lane that makes many calls, one after the other. With io_uring, it gets a ring on its
    /// own thread, which makes each call faster. Other threads may use its disk and its files too; they do not wait for that ring.
    ///
    /// If the lane drops a write or another change that has begun, later ones may overtake it.
    ///
    /// The default calls [`spawn_lane`](Rt::spawn_lane), whose disk must then work on every thread. A runtime that wraps
    /// another one must forward this, or the log gets no ring of its own.
    ///
    /// # Errors
    /// Those of [`spawn_lane`](Rt::spawn_lane).
    fn spawn_busy_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        self.spawn_lane(name, dir, lane)
    }

    /// Runs the rest of the calling lane as a [task of the caller](crate::task), if this runtime was
    /// [opened for that](crate::ThreadRt::open_on). Await the result to its end, on the thread of the lane.
    ///
    /// The default returns `rest`. A runtime that wraps another one must forward this, or the log lane stays on its thread.
    fn run_as_task(&self, rest: disk::BoxFuture<'static, ()>) -> LocalFuture<'static, ()> {
        rest
    }

    /// How many lanes can compute at the same time.
    ///
    /// The default is one, so that a simulated run does not depend on the machine. A runtime that wraps another one must forward this,
    /// or snapshots are loaded on one lane.
    fn parallelism(&self) -> NonZeroUsize {
        NonZeroUsize::MIN
    }

    /// Completes after `time`, on any executor, and never earlier. If the clock cannot represent the end, it
    /// never completes.
    ///
    /// # Cancel safety
    /// Dropping the future removes the deadline.
    fn sleep(&self, time: Duration) -> disk::BoxFuture<'static, ()>;

    /// Lets other threads run for a moment. A lane repeats this in a wait that is too short for a [`sleep`](Rt::sleep).
    ///
    /// The default yields the processor, or in a [task](crate::task) the executor. A simulation lets a few microseconds pass instead, in which its other tasks run. A runtime that
    /// wraps a simulated one must forward this, or the log forms smaller groups.
    fn yield_now(&self) -> disk::BoxFuture<'static, ()> {
        if runs_on::current() == Some(RunsOn::Task) {
            return Box::pin(runs_on::yield_task());
        }

        // This future has no size, so its box allocates nothing.
        Box::pin(poll_fn(|_| {
            std::thread::yield_now();
            Poll::Ready(())
        }))
    }

    /// Wall clock: time since the Unix epoch.
    fn now(&self) -> Duration;

    /// A clock that never goes back. Its start is arbitrary.
    fn monotonic(&self) -> Duration;

    /// 64 random bits, for ids, not for secrets.
    fn random(&self) -> u64;

    /// Runs a future to its end on the calling thread.
    ///
    /// # Panics
    /// On a thread that the lanes of this runtime need.
    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>);

    /// Identifies a directory, so that two paths of one directory are recognised.
    ///
    /// The default is for directories of this machine. A runtime that wraps another one must forward this and
    /// [`lock_dir`](Rt::lock_dir).
    ///
    /// # Errors
    /// If it does not exist or is not a directory.
    fn dir_id(&self, dir: &Path) -> Result<DirId> {
        DirId::of(dir)
    }

    /// Locks a directory until the returned value is dropped, against other processes and this one. The
    /// default also keeps out a running JVM: see [`DirLock::acquire_new`].
    ///
    /// # Errors
    /// Errors of [`DirLock::acquire_new`].
    fn lock_dir(&self, dir: &Path) -> std::result::Result<Box<dyn HeldLock>, LockError> {
        Ok(Box::new(DirLock::acquire_new(dir)?))
    }
}
