//! The caller's executor, and the choice between its ring and plain calls.
//!
//! Only the thread of an executor can spawn a local task, but any thread may open a log. So a first task spawns all later ones.

use super::lane;
use super::mailbox::{Closing, Mailbox};
use super::unblock::unblock;
use crate::disk::BoxFuture;
use crate::place::ExecutorThread;
use crate::probe::{BackendChoice, BackendReport};
use crate::rt::LocalFuture;
use crate::timer::Timer;
use crate::uring::{self, RingFd};
use futures_channel::oneshot;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

/// Creates a task on the thread of the executor.
type TaskFn = Box<dyn FnOnce() -> LocalFuture<'static, ()> + Send>;

/// An executor of your program, on which a log runs its log lane as a task. Give it to `MetadataDir::open_on`, or put it into the
/// `StartOptions` of a node. Any number of logs can share it.
///
/// - **Keep the executor running** while a log is open. Appends and the close wait for it, also those of other threads.
/// - **Make no blocking call of kraftlog on its thread** until you have dropped the executor itself. Such a call panics, because
///   it could wait for ever.
/// - If the executor is dropped, the log continues on a thread. An append that is in the ring at that moment has an unknown outcome,
///   which fences the log.
#[derive(Clone)]
pub struct LocalExecutor {
    to_spawn: Arc<Closing<TaskFn>>,
    is_tokio_uring: bool,
}

impl LocalExecutor {
    /// Any executor that runs on the calling thread. A helper thread makes the writes and syncs as plain calls.
    ///
    /// `spawn` starts a task there, as `tokio::task::spawn_local` does. Its result is dropped, so detach the task if that would
    /// cancel it.
    ///
    /// # Panics
    /// If `spawn` does. It is called at once.
    pub fn new<R>(spawn: impl Fn(LocalFuture<'static, ()>) -> R + 'static) -> LocalExecutor {
        let to_spawn = Mailbox::<TaskFn>::new();
        let spawn = Rc::new(spawn);

        let owned = (Closing(Arc::clone(&to_spawn)), Rc::clone(&spawn), ExecutorThread::mark());
        spawn(Box::pin(async move {
            let (Closing(to_spawn), spawn, _thread) = &owned;
            while let Some(task) = to_spawn.receive().await {
                spawn(task());
            }
        }));
        LocalExecutor { to_spawn: Arc::new(Closing(to_spawn)), is_tokio_uring: false }
    }

    /// The runtime of tokio-uring 0.5 in which this is called. Appends go through its ring.
    ///
    /// With [`BackendChoice::Portable`], or if the ring cannot be used, this works like [`new`](LocalExecutor::new). The
    /// [report](BackendReport) of the open says why.
    ///
    /// # Panics
    /// Outside of such a runtime.
    #[cfg(all(target_os = "linux", target_env = "gnu", feature = "uring"))]
    pub fn tokio_uring() -> LocalExecutor {
        LocalExecutor { is_tokio_uring: true, ..LocalExecutor::new(tokio_uring::spawn) }
    }

    /// If the executor is gone, `task` is only dropped.
    fn spawn<F: Future<Output = ()> + 'static>(&self, task: impl FnOnce() -> F + Send + 'static) {
        let _ = self.to_spawn.0.send(Box::new(|| Box::pin(task())));
    }

    /// The ring for appends, or why there is none. `None` if the executor is gone.
    async fn ring(&self, choice: BackendChoice, timer: Arc<Timer>) -> Option<Result<RingFd, String>> {
        let is_tokio_uring = self.is_tokio_uring;
        let (answer, answered) = oneshot::channel();

        self.spawn(async move || {
            let _ = answer.send(if choice == BackendChoice::Portable {
                Err("`portable` was chosen".to_owned())
            } else if !is_tokio_uring {
                Err("only `LocalExecutor::tokio_uring` has a ring".to_owned())
            } else {
                uring::ring_of_runtime(unblock(uring::open_rings).await, timer).await
            });
        });
        answered.await.ok()
    }
}

impl fmt::Debug for LocalExecutor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LocalExecutor").field("is_tokio_uring", &self.is_tokio_uring).finish_non_exhaustive()
    }
}

/// A value is equal to its clones.
impl PartialEq for LocalExecutor {
    fn eq(&self, other: &LocalExecutor) -> bool {
        Arc::ptr_eq(&self.to_spawn, &other.to_spawn)
    }
}

impl Eq for LocalExecutor {}

/// How the lanes of one runtime use an executor.
#[derive(Debug)]
pub(crate) struct Tasks {
    executor: LocalExecutor,
    ring: Option<RingFd>,
}

impl Tasks {
    pub(crate) async fn choose(
        executor: &LocalExecutor,
        choice: BackendChoice,
        timer: &Arc<Timer>,
    ) -> (Tasks, BackendReport) {
        let ring = executor.ring(choice, Arc::clone(timer)).await;
        let (backend, reason) = match &ring {
            Some(Ok(_)) => {
                ("uring", "a task of the caller appends, through the ring of its runtime".to_owned())
            }
            Some(Err(reason)) => {
                ("portable", format!("a task of the caller appends, through a helper thread; {reason}"))
            }
            None => (
                "portable",
                "a thread appends, because the caller's executor has dropped our task".to_owned(),
            ),
        };

        let tasks = Tasks { executor: executor.clone(), ring: ring.and_then(Result::ok) };
        (tasks, BackendReport { backend, reason: Some(reason) })
    }

    /// Gives the lane a task. The thread that polls the result is its helper.
    pub(crate) fn run(&self, lane: BoxFuture<'static, ()>, timer: &Arc<Timer>) -> LocalFuture<'static, ()> {
        let (helper, task) = lane::places(self.ring.map(|ring| (ring, Arc::clone(timer))));
        self.executor.spawn(|| task.run());
        Box::pin(helper.run(lane))
    }
}
