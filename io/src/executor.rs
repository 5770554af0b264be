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

/// Runs a future to its end on the calling thread.
///
/// # Panics
/// Inside a lane, another `block_on` of this crate, or a task of tokio, because it would block the executor that
/// must complete the future. On tokio, use `spawn_blocking` for blocking functions. Tokio is detected with the
/// feature `uring`; other executors cannot be detected. Also on the thread of a [`LocalExecutor`](crate::LocalExecutor).
pub fn block_on<F: Future>(future: F) -> F::Output {
    assert!(
        !ExecutorThread::is_current(),
        "a blocking call on the thread of a `LocalExecutor` would stop the task that it waits for; await instead, or first drop the runtime of that task, and its `LocalSet`"
    );
    let _inside = Inside::enter();
    // On a thread of tokio, its own `block_on` panics inside a task, and works inside `spawn_blocking`.
    #[cfg(all(target_os = "linux", feature = "uring"))]
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        return runtime.block_on(future);
    }
    // While a thread ends, the destructor of a thread-local value may call this after that of `PARKER`.
    let parker = PARKER.try_with(Arc::clone).unwrap_or_else(|_| Parker::new());
    let waker = Waker::from(Arc::clone(&parker));
    let mut context = Context::from_waker(&waker);
    let mut future = pin!(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut context) {
            return output;
        }
        let time_max = PARK_TIME_MAX.take();
        while !parker.notified.swap(false, Ordering::AcqRel) {
            let Some(time) = time_max else {
                std::thread::park();
                continue;
            };
            std::thread::park_timeout(time);
            parker.notified.swap(true, Ordering::AcqRel);
        }
    }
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
    static INSIDE: Cell<bool> = const { Cell::new(false) };
}

/// This thread runs a future of this crate until this is dropped. A blocking call during that time is a bug.
pub(crate) struct Inside {
    _private: (),
}

impl Inside {
    #[track_caller]
    pub(crate) fn enter() -> Inside {
        assert!(
            !INSIDE.replace(true),
            "a blocking call inside an async context would stop the executor that it waits for; await instead"
        );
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

#[cfg(all(test, target_os = "linux", feature = "uring"))]
mod tests {
    use super::block_on;

    #[test]
    fn a_blocking_call_panics_inside_a_tokio_task_and_works_in_spawn_blocking() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let inside = runtime.block_on(async { tokio::spawn(async { block_on(async { 5 }) }).await });
        assert!(inside.expect_err("it did not panic").is_panic());
        let outside = runtime.block_on(async { tokio::task::spawn_blocking(|| block_on(async { 5 })).await });
        assert_eq!(outside.expect("no panic"), 5);
    }
}
