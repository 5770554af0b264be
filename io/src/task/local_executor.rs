//! The caller's executor, and the choice between its ring and plain calls.
//!
//! Only the thread of an executor can spawn a local task, but any thread may open a log. So one task is spawned at once, and
//! polls the tasks of all lanes. We keep nothing of the executor, which would keep it alive.

use super::handoff::CHECK_PERIOD;
use super::lane;
use super::mailbox::{Closing, Mailbox};
use super::unblock::unblock;
use crate::disk::BoxFuture;
use crate::probe::{BackendChoice, BackendReport};
use crate::rt::LocalFuture;
use crate::runs_on::ExecutorThread;
use crate::ticks::Ticks;
use crate::timer::{Timer, unless_stuck};
use crate::uring::{self, RingFd};
use futures_channel::oneshot;
use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

/// Creates a task on the thread of the executor.
type TaskFn = Box<dyn FnOnce() -> LocalFuture<'static, ()> + Send>;

/// A task on your runtime, in which a log runs its log lane. Give it to `Member::builder`, or to
/// `MetadataDir::open_on`. Logs can share one, but each of them is then polled whenever one has work.
///
/// Here, *runtime* is what owns the task, such as a `LocalSet`. Dropping this value does not stop the task of an open log.
///
/// The task waits for its turn behind your other tasks. If the runtime has much other work, a log without an
/// executor answers sooner. The *ring* below is used only with [`BackendChoice::Uring`].
///
/// - **Keep the runtime running** while a log is open. Appends and the close wait for it, also those of other threads. After three seconds
///   without a turn, a thread appends until the runtime runs again. An append that is in the ring waits for 30 seconds. Then it has an
///   unknown outcome, which fences the log, and the directory stays locked until the process ends.
/// - **Make no blocking call of that log on its thread** until the runtime is dropped. Such a call panics, because
///   it could wait for ever. So does [`block_on`](crate::rt::block_on) if its future is not ready.
/// - If the runtime is dropped, the log continues on a thread. An append that is in the ring at that moment has an unknown outcome,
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
    pub fn new<R>(spawn: impl FnOnce(LocalFuture<'static, ()>) -> R) -> LocalExecutor {
        let to_spawn = Mailbox::new();
        spawn(Box::pin(poll_tasks(Closing(Arc::clone(&to_spawn)), ExecutorThread::mark())));
        LocalExecutor { to_spawn: Arc::new(Closing(to_spawn)), is_tokio_uring: false }
    }

    /// The runtime of tokio-uring 0.5 in which this is called. With [`BackendChoice::Uring`], appends go
    /// through its ring.
    ///
    /// There, an append waits behind your other file calls, also those on another disk, because they share
    /// the workers of the kernel. With any other choice, or if the ring cannot be used, this works like
    /// [`new`](LocalExecutor::new). The [report](BackendReport) of the open says why.
    ///
    /// # Panics
    /// Outside of `tokio_uring::start`. In a `LocalSet` of plain tokio, the panic comes only at an open with
    /// `Uring`, which catches it and takes the helper.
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
                Err("the executor is not `LocalExecutor::tokio_uring`".to_owned())
            } else if choice == BackendChoice::Auto {
                Err("only `uring` uses the ring of the runtime".to_owned())
            } else {
                uring::ring_of_runtime(unblock(uring::open_rings).await, timer).await
            });
        });
        answered.await.ok()
    }
}

/// Ends when the last handle and the last task are gone.
///
/// `FuturesUnordered` would wake itself after each poll. The task would then wait behind all clients when its lane returns.
async fn poll_tasks(to_spawn: Closing<TaskFn>, _thread: ExecutorThread) {
    let mut tasks = Vec::new();
    poll_fn(|context| {
        let is_closed = loop {
            match to_spawn.0.poll_receive(context) {
                Poll::Ready(Some(task)) => tasks.push(task()),
                other => break other.is_ready(),
            }
        };

        tasks.retain_mut(|task| task.as_mut().poll(context).is_pending());
        if is_closed && tasks.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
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
        let ring = executor.ring(choice, Arc::clone(timer));
        let advice = "the open waits for the task of its `LocalExecutor`; run that runtime, or drop it";
        let ring = unless_stuck(timer, advice, ring)
            .await
            .unwrap_or_else(|| Some(Err("its runtime did not run during the open".to_owned())));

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

        if ring.is_none() {
            tracing::warn!("{reason}; keep its runtime, and detach the task in `spawn`");
        } else if choice == BackendChoice::Uring && matches!(ring, Some(Err(_))) {
            tracing::warn!("`uring` was chosen, but {reason}");
        }

        let tasks = Tasks { executor: executor.clone(), ring: ring.and_then(Result::ok) };
        (tasks, BackendReport { backend, reason: Some(reason) })
    }

    /// Gives the lane a task. The thread that polls the result is its helper.
    pub(crate) fn run(&self, lane: BoxFuture<'static, ()>, timer: &Arc<Timer>) -> LocalFuture<'static, ()> {
        let (helper, task) = lane::places(self.ring.map(|ring| (ring, Arc::clone(timer))));
        self.executor.spawn(|| task.run());
        let mut checks = Ticks::new(Arc::clone(timer), CHECK_PERIOD);
        Box::pin(helper.run(lane, move |context| checks.take(context)))
    }
}
