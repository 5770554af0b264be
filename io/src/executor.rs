//! Runs one future on one thread. The thread parks while the future waits, and never spins.
//!
//! No wake-up is lost. A waker sets `notified` before it unparks the thread, and the thread reads `notified`
//! before each park. If a wake-up comes between the two, the park returns at once. Code inside the future
//! that consumes the token of the park, such as a channel of std, cannot hide a wake-up either, because
//! `notified` is still set.

use crate::runs_on::ExecutorThread;
use std::any::Any;
use std::cell::Cell;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::Thread;
use std::time::Duration;

struct Parker {
    thread: Thread,
    notified: AtomicBool,
}

impl Parker {
    fn new() -> Arc<Parker> {
        Arc::new(Parker { thread: std::thread::current(), notified: AtomicBool::new(false) })
    }
}

impl Wake for Parker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        // This `swap` orders what the waking thread did before the next poll.
        if !self.notified.swap(true, Ordering::AcqRel) {
            self.thread.unpark();
        }
    }
}

/// Runs a future to its end on the calling thread. For a future of kraftlog, that also works inside a task, because a log has threads of its own. The other
/// tasks of this thread wait meanwhile.
///
/// # Panics
/// If the future is not ready, and could wait for this thread: on that of a [`LocalExecutor`](crate::LocalExecutor), and in code
/// that a lane calls, such as a subscriber of `tracing`.
pub fn block_on<F: Future>(future: F) -> F::Output {
    run(future, || {
        assert!(!INSIDE.get(), "{INSIDE_LANE}");
        assert_no_executor();
    })
}

/// As [`block_on`], for a lane, or for a call that may do the work of one.
pub(crate) fn run_lane<F: Future>(future: F) -> F::Output {
    let _inside = Inside::enter();
    run(future, || {})
}

pub(crate) fn assert_no_executor() {
    assert!(
        !ExecutorThread::is_current(),
        "a blocking call on the thread of a `LocalExecutor` would stop the task that it waits for; await instead, or first drop the runtime of that task, and its `LocalSet`"
    );
}

fn run<F: Future>(future: F, before_park: impl Fn()) -> F::Output {
    let running = Running::begin();
    let waker = Waker::from(Arc::clone(&running.parker));
    let mut context = Context::from_waker(&waker);
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut context) {
            return output;
        }
        let time_max = PARK_TIME_MAX.take();
        while !running.parker.notified.swap(false, Ordering::AcqRel) {
            before_park();
            let Some(time) = time_max else {
                std::thread::park();
                continue;
            };
            std::thread::park_timeout(time);
            running.parker.notified.swap(true, Ordering::AcqRel);
        }
    }
}

/// One call of [`run`]. If its future makes another one, that must take neither its wake-up nor its time limit.
struct Running {
    parker: Arc<Parker>,
    outer_time_max: Option<Duration>,
}

impl Running {
    fn begin() -> Running {
        let is_nested = DEPTH.replace(DEPTH.get() + 1) > 0;
        // While a thread ends, the destructor of a thread-local value may call this after that of `PARKER`.
        let usual = PARKER.try_with(Arc::clone).ok().filter(|_| !is_nested);
        Running { parker: usual.unwrap_or_else(Parker::new), outer_time_max: PARK_TIME_MAX.take() }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        DEPTH.set(DEPTH.get() - 1);
        PARK_TIME_MAX.set(self.outer_time_max);
    }
}

/// The number of blocking calls that this thread is in. It runs no future of a lower depth until the innermost one returns.
#[doc(hidden)]
#[inline]
pub fn blocking_depth() -> usize {
    DEPTH.get()
}

/// If `waker` is that of the [`block_on`] on this thread, its future is polled again after `time` at the latest. False for any other waker.
pub(crate) fn poll_again_after(waker: &Waker, time: Duration) -> bool {
    let is_ours = PARKER.try_with(|parker| Arc::as_ptr(parker).cast() == waker.data()).unwrap_or(false);
    if is_ours {
        PARK_TIME_MAX.set(Some(PARK_TIME_MAX.get().map_or(time, |earlier| earlier.min(time))));
    }
    is_ours
}

thread_local! {
    /// Used again for each future of this thread. A late wake-up for an earlier one only causes one more poll.
    static PARKER: Arc<Parker> = Parker::new();
    /// The longest time that this thread may park after the current poll.
    static PARK_TIME_MAX: Cell<Option<Duration>> = const { Cell::new(None) };
    static DEPTH: Cell<usize> = const { Cell::new(0) };
    static INSIDE: Cell<bool> = const { Cell::new(false) };
}

const INSIDE_LANE: &str =
    "a blocking call inside a lane would stop the lane that it waits for; make it on another thread";

/// This thread runs a lane until this is dropped. A blocking call during that time is a bug.
pub(crate) struct Inside {
    _private: (),
}

impl Inside {
    #[track_caller]
    pub(crate) fn enter() -> Inside {
        assert!(!INSIDE.replace(true), "{INSIDE_LANE}");
        Inside { _private: () }
    }
}

impl Drop for Inside {
    fn drop(&mut self) {
        INSIDE.set(false);
    }
}

/// A future that returns the panic of another one. It drops the inner future at its end or panic, inside the
/// executor, so that what it owns can still use the executor and notify clients.
pub(crate) struct CatchPanic<F> {
    inner: Option<F>,
}

impl<F> CatchPanic<F> {
    pub(crate) fn new(future: F) -> CatchPanic<F> {
        CatchPanic { inner: Some(future) }
    }
}

impl<F: Future + Unpin> Future for CatchPanic<F> {
    type Output = Result<F::Output, Box<dyn Any + Send>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let inner = self.inner.as_mut().expect("polled after completion");
        let polled = catch_unwind(AssertUnwindSafe(|| Pin::new(inner).poll(cx)));
        let done = match polled {
            Ok(Poll::Pending) => return Poll::Pending,
            Ok(Poll::Ready(output)) => Ok(output),
            Err(panic) => Err(panic),
        };
        let inner = self.inner.take();
        // Dropping the rest may panic too. The first panic is the one to report.
        match (done, catch_unwind(AssertUnwindSafe(|| drop(inner)))) {
            (Ok(_), Err(panic)) => Poll::Ready(Err(panic)),
            (done, _) => Poll::Ready(done),
        }
    }
}

/// Wakes a caller from a thread that serves others. If the waker panics, the panic hook reports it, and the thread continues.
pub(crate) fn wake_guarded(waker: Waker) {
    let _ = catch_unwind(AssertUnwindSafe(|| waker.wake()));
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;
    use futures_channel::oneshot;
    use std::future::{pending, poll_fn};

    #[expect(clippy::disallowed_methods, reason = "a real thread answers late")]
    async fn answer_of_a_thread() -> u8 {
        let (sender, answer) = oneshot::channel();
        std::thread::spawn(move || {
            std::thread::sleep(Duration::from_millis(20));
            sender.send(5)
        });
        answer.await.expect("an answer")
    }

    #[cfg(all(target_os = "linux", feature = "uring"))]
    #[test]
    fn a_blocking_call_works_inside_a_tokio_task() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let task = runtime.spawn(async { block_on(answer_of_a_thread()) });
        assert_eq!(runtime.block_on(task).expect("no panic"), 5);
    }

    #[test]
    fn a_nested_call_leaves_the_wake_up_to_the_outer_one() {
        let mut answer = None;
        let outer = poll_fn(|context| {
            if let Some(answer) = answer {
                return Poll::Ready(answer);
            }
            context.waker().wake_by_ref();
            answer = Some(block_on(answer_of_a_thread()));
            Poll::Pending
        });
        assert_eq!(block_on(outer), 5);
    }

    #[test]
    fn a_call_that_could_wait_for_its_own_thread_panics_only_if_it_must_wait() {
        let check = || {
            assert_eq!(block_on(async { 5 }), 5);
            assert!(catch_unwind(|| block_on(pending::<()>())).is_err());
        };
        run_lane(async { check() });
        let _executor = ExecutorThread::mark();
        check();
    }
}
