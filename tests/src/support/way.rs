//! The ways in which a log can append to a real disk.

use kraftlog_io::rt::block_on;
use kraftlog_io::{BackendChoice, BackendError, BackendReport, LocalExecutor, Rt, ThreadRt};
use std::path::Path;
use std::sync::{Arc, OnceLock, mpsc};
use tokio::task::{LocalSet, spawn_local};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Way {
    Portable,
    Uring,
    TaskHelper,
    TaskUring,
}

impl Way {
    pub fn choice(self) -> BackendChoice {
        match self {
            Way::Portable | Way::TaskHelper => BackendChoice::Portable,
            Way::Uring | Way::TaskUring => BackendChoice::Uring,
        }
    }

    /// If this machine lacks the way, the test counts as not run.
    pub fn is_available(self) -> bool {
        let reason = match self.open_rt(Path::new(".")) {
            Ok((_, report)) if self == Way::TaskUring && report.backend != "uring" => report.to_string(),
            Ok(_) => return true,
            Err(BackendError::Unsupported { reason }) => reason.to_string(),
            Err(error) => panic!("{error}"),
        };
        kraftlog_not_run::not_run!("{self:?} is not available: {reason}");
        false
    }

    /// A runtime for a test that blocks. All such tests of a way with a task share one executor, on a thread of its own.
    pub fn open_rt(self, dir: &Path) -> Result<(Arc<dyn Rt>, BackendReport), BackendError> {
        static WITH_HELPER: OnceLock<LocalExecutor> = OnceLock::new();
        static WITH_RING: OnceLock<LocalExecutor> = OnceLock::new();

        let shared = match self {
            Way::Portable | Way::Uring => return ThreadRt::open(dir, self.choice()),
            Way::TaskHelper => &WITH_HELPER,
            Way::TaskUring => BackendReport::expected(dir, BackendChoice::Uring).map(|_| &WITH_RING)?,
        };
        block_on(ThreadRt::open_on(shared.get_or_init(|| self.start_executor()), dir, self.choice()))
    }

    fn start_executor(self) -> LocalExecutor {
        let (tell, told) = mpsc::channel();
        std::thread::spawn(move || {
            self.run(async |executor| {
                tell.send(executor).expect("the test waits");
                std::future::pending::<()>().await;
            });
        });
        told.recv().expect("the executor starts")
    }

    /// Runs `work` in a new executor on this thread, and then drops the executor.
    pub fn run<T>(self, work: impl AsyncFnOnce(LocalExecutor) -> T) -> T {
        #[cfg(all(target_os = "linux", target_env = "gnu"))]
        if self == Way::TaskUring {
            return tokio_uring::start(async { work(LocalExecutor::tokio_uring()).await });
        }

        assert_eq!(self, Way::TaskHelper, "this way has no executor");
        let tokio = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        LocalSet::new().block_on(&tokio, async { work(LocalExecutor::new(spawn_local)).await })
    }
}
