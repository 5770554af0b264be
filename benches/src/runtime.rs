//! The runtime of clients that are tasks, on the calling thread.

use kraftlog_io::{BackendChoice, LocalExecutor};
use tokio::task::{LocalSet, spawn_local};

/// Creates a runtime, if this machine can have it.
pub type NewRuntime = fn() -> Option<Runtime>;

/// The two ways in which the log lane is a task of its clients' runtime.
pub const TASK_WAYS: [(&str, NewRuntime); 2] =
    [("task with ring", Runtime::tokio_uring), ("task with helper", || Some(Runtime::tokio()))];

/// A runtime that can spawn local tasks.
pub enum Runtime {
    /// Plain tokio.
    Tokio(LocalSet, tokio::runtime::Runtime),
    /// tokio-uring.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    Uring(tokio_uring::Runtime),
}

impl Runtime {
    /// Plain tokio.
    pub fn tokio() -> Runtime {
        Runtime::Tokio(
            LocalSet::new(),
            tokio::runtime::Builder::new_current_thread().build().expect("a runtime"),
        )
    }

    /// Plain tokio, on which tasks can sleep.
    pub fn tokio_with_timers() -> Runtime {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        Runtime::Tokio(LocalSet::new(), runtime.expect("a runtime"))
    }

    /// `None` if a log would not use its ring.
    pub(crate) fn tokio_uring() -> Option<Runtime> {
        #[cfg(all(target_os = "linux", target_env = "gnu"))]
        {
            use kraftlog_io::ThreadRt;

            let runtime = Runtime::Uring(tokio_uring::Runtime::new(&tokio_uring::builder()).ok()?);
            let choice = BackendChoice::from_env_or(runtime.choice()).ok()?;
            let (_, report) =
                runtime.block_on(ThreadRt::open_on(&runtime.executor(), ".".as_ref(), choice)).ok()?;
            if report.backend == "uring" {
                return Some(runtime);
            }
        }
        None
    }

    /// Runs the tasks until `future` ends.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        match self {
            Runtime::Tokio(tasks, runtime) => tasks.block_on(runtime, future),
            #[cfg(all(target_os = "linux", target_env = "gnu"))]
            Runtime::Uring(runtime) => runtime.block_on(future),
        }
    }

    /// The back end for a log whose lane runs here. Only `Uring` uses the ring of the runtime.
    pub fn choice(&self) -> BackendChoice {
        match self {
            Runtime::Tokio(..) => BackendChoice::Auto,
            #[cfg(all(target_os = "linux", target_env = "gnu"))]
            Runtime::Uring(_) => BackendChoice::Uring,
        }
    }

    /// For a log whose lane runs here. This thread can then make no blocking call until the runtime is dropped.
    pub fn executor(&self) -> LocalExecutor {
        self.block_on(async {
            match self {
                Runtime::Tokio(..) => LocalExecutor::new(spawn_local),
                #[cfg(all(target_os = "linux", target_env = "gnu"))]
                Runtime::Uring(_) => LocalExecutor::tokio_uring(),
            }
        })
    }
}
