//! The runtime for real disks: a named thread for each lane, and the clocks and random numbers of the
//! machine.
//!
//! If a lane panics, the panic is logged, and everything that the lane owns is dropped. The owner of its
//! queue can use this drop to notify clients. Threads are not joined: a lane ends when its future ends, and a
//! lane itself may drop the last handle of a directory.

use crate::disk::{BoxFuture, Disk};
use crate::error::{IoError, Op, Result, panic_text, with_causes};
use crate::executor::{self, CatchPanic};
use crate::file_system::FileSystem;
use crate::probe::{self, BackendChoice, BackendError, BackendReport};
use crate::rt::{LaneFn, LocalFuture, Rt};
use crate::system::{Route, SystemDisk};
use crate::task::{LocalExecutor, Tasks, unblock};
use crate::timer::{self, Sleep, Timer};
use crate::uring;
use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

/// Threads, clocks, and random numbers of this machine, with one back end.
///
/// The child of a `fork` does not have the threads. It must create a runtime of its own.
#[derive(Debug)]
pub struct ThreadRt {
    route: Route,
    timer: Arc<Timer>,
    tasks: Option<Tasks>,
}

impl ThreadRt {
    /// Chooses the back end for the lanes that will work in `dir`, and reports the choice with its reason.
    ///
    /// This does not read `KRAFTLOG_IO`; see [`BackendChoice::from_env_or`]. It writes nothing.
    ///
    /// # Errors
    /// [`BackendError::Unsupported`] if `choice` is io_uring and it is not available. [`BackendError::Io`]
    /// with the path if `dir` cannot be read. Both can have a [temporary cause](BackendError::is_shortage).
    pub fn open(
        dir: &Path,
        choice: BackendChoice,
    ) -> std::result::Result<(Arc<dyn Rt>, BackendReport), BackendError> {
        let (rt, report) = ThreadRt::choose(dir, choice)?;
        Ok((Arc::new(rt), report))
    }

    /// As [`open`](ThreadRt::open), but the log lane becomes a task of `executor`. With `Uring`, it appends
    /// through the ring of that executor, if there is one, and otherwise through a helper thread. The report
    /// says which way it takes.
    ///
    /// # Errors
    /// Those of [`open`](ThreadRt::open).
    pub async fn open_on(
        executor: &LocalExecutor,
        dir: &Path,
        choice: BackendChoice,
    ) -> std::result::Result<(Arc<dyn Rt>, BackendReport), BackendError> {
        let dir = dir.to_path_buf();
        let (rt, _) = unblock(move || ThreadRt::choose(&dir, choice)).await?;

        let (tasks, report) = Tasks::choose(executor, choice, &rt.timer).await;
        Ok((Arc::new(ThreadRt { tasks: Some(tasks), ..rt }), report))
    }

    fn choose(
        dir: &Path,
        choice: BackendChoice,
    ) -> std::result::Result<(ThreadRt, BackendReport), BackendError> {
        let (route, report) = probe::choose(dir, choice)?;

        match FileSystem::at(dir) {
            Ok(found) if found.ignores_syncs() => tracing::warn!(
                dir = %dir.display(),
                "this overlay has the mount option `volatile` and ignores syncs, so a restart of the machine can lose its files; use a volume"
            ),
            // A missing directory is an error, as with `Auto`.
            Err(error) if choice == BackendChoice::Uring => return Err(error.into()),
            _ => {}
        }
        Ok((ThreadRt::start(dir, route)?, report))
    }

    /// For work that creates `dir`, such as a format. `KRAFTLOG_IO` overrides `choice`, and `dir` need not exist. If the back end is
    /// unknown or not available, this logs a warning and takes the portable one; the report has the reason.
    ///
    /// # Errors
    /// [`BackendError::Io`] if no thread is available.
    pub fn from_env_or_portable(
        dir: &Path,
        choice: BackendChoice,
    ) -> std::result::Result<(Arc<ThreadRt>, BackendReport), BackendError> {
        let existing = dir.ancestors().find(|above| above.exists()).unwrap_or(Path::new("."));
        let chosen = BackendChoice::from_env_or(choice).and_then(|choice| probe::choose(existing, choice));
        let (route, report) = chosen.unwrap_or_else(|error| {
            let report = BackendReport { backend: Route::Plain.backend(), reason: Some(with_causes(&error)) };
            tracing::warn!("the back end is {report}");
            (Route::Plain, report)
        });
        Ok((Arc::new(ThreadRt::start(dir, route)?), report))
    }

    /// A disk with this back end, for a tool without lanes. It works on every thread.
    pub fn disk(&self) -> Arc<dyn Disk> {
        SystemDisk::with(self.route.clone())
    }

    fn start(dir: &Path, route: Route) -> Result<ThreadRt> {
        let timer = timer::start().map_err(|e| IoError::new(Op::StartLane, dir, e))?;
        Ok(ThreadRt { route, timer, tasks: None })
    }
}

impl Rt for ThreadRt {
    fn spawn_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        let route = self.route.clone();
        start_thread(name, dir, move || executor::run_lane(guarded(lane, route)))
    }

    fn spawn_busy_lane(&self, name: &str, dir: &Path, lane: LaneFn) -> Result<()> {
        let route @ Route::Ring(_) = self.route.clone() else { return self.spawn_lane(name, dir, lane) };
        start_thread(name, dir, move || match uring::own() {
            Some(driver) => {
                let route = Route::OwnRing(driver.ring());
                driver.run(guarded(lane, route));
            }
            None => executor::run_lane(guarded(lane, route)),
        })
    }

    fn run_as_task(&self, rest: BoxFuture<'static, ()>) -> LocalFuture<'static, ()> {
        match &self.tasks {
            Some(tasks) => tasks.run(rest, &self.timer),
            None => rest,
        }
    }

    fn parallelism(&self) -> NonZeroUsize {
        std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'static, ()> {
        Box::pin(Sleep::new(&self.timer, time))
    }

    #[expect(clippy::disallowed_methods, reason = "this is the clock of `Rt`")]
    fn now(&self) -> Duration {
        // A clock before 1970 counts as 1970.
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default()
    }

    fn monotonic(&self) -> Duration {
        timer::monotonic()
    }

    fn random(&self) -> u64 {
        // If the system has no random numbers, the keys of std are good enough for ids.
        getrandom::u64().unwrap_or_else(|_| RandomState::new().hash_one(std::process::id()))
    }

    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        if self.tasks.is_some() {
            executor::assert_no_executor();
        }
        executor::run_lane(future);
    }
}

fn start_thread(name: &str, dir: &Path, run: impl FnOnce() + Send + 'static) -> Result<()> {
    let started = std::thread::Builder::new().name(name.to_owned()).spawn(run);
    started.map(drop).map_err(|cause| IoError::new(Op::StartLane, dir, cause))
}

/// The future of a lane, which logs a panic. It is created at its first poll, so that a panic during the creation is caught too.
fn guarded(lane: LaneFn, route: Route) -> LocalFuture<'static, ()> {
    Box::pin(async move {
        if let Err(panic) =
            CatchPanic::new(Box::pin(async move { lane(SystemDisk::with(route)).await })).await
        {
            let (thread, text) = (std::thread::current(), panic_text(&*panic));
            // The first panic may be that of the subscriber. A second one must not end the driver of a ring.
            let _ = catch_unwind(AssertUnwindSafe(|| {
                tracing::error!(lane = thread.name(), panic = text, "an I/O lane panicked and has ended");
            }));
        }
    })
}
