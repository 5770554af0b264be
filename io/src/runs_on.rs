//! Tells a lane whether it runs in its task or on its helper, and moves it.
//!
//! This is not an argument of the operations, so that it also passes through a disk that wraps another one.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

/// One of the two places of a lane that has a task.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunsOn {
    /// On the caller's executor. Nothing may block here.
    Task,
    /// On the lane's own thread, which makes plain calls.
    Helper,
}

/// What the caller's executor offers to a lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Offer {
    /// The executor has dropped the task.
    Nothing,
    /// The runtime of the task did not run when this poll began.
    RestingTask,
    Task,
    TaskWithRing,
}

#[derive(Clone, Copy)]
struct Polled {
    runs_on: RunsOn,
    offer: Offer,
    /// Identifies the waker of the whole lane.
    waker: *const (),
    wants_to_move: bool,
}

type IsNeeded = Box<dyn Fn() -> bool>;

thread_local! {
    static POLLED: Cell<Option<Polled>> = const { Cell::new(None) };
    /// The number of [`ExecutorThread`]s.
    static EXECUTORS: Cell<usize> = const { Cell::new(0) };
    /// See [`ExecutorThread::mark_while`].
    static MARKS: RefCell<Vec<(ExecutorThread, IsNeeded)>> = const { RefCell::new(Vec::new()) };
}

/// `None` unless the caller is a lane that has two places.
#[inline]
pub(crate) fn current() -> Option<RunsOn> {
    POLLED.get().map(|polled| polled.runs_on)
}

/// Polls a lane. Also returns true if it must be polled at its other place next.
pub(crate) fn poll_at(
    runs_on: RunsOn,
    offer: Offer,
    lane: Pin<&mut dyn Future<Output = ()>>,
    context: &mut Context<'_>,
) -> (Poll<()>, bool) {
    struct Restore(Option<Polled>);

    impl Drop for Restore {
        fn drop(&mut self) {
            POLLED.set(self.0);
        }
    }

    let polled = Polled { runs_on, offer, waker: context.waker().data(), wants_to_move: false };
    let _outer = Restore(POLLED.replace(Some(polled)));
    (lane.poll(context), POLLED.get().is_some_and(|polled| polled.wants_to_move))
}

/// Continues the calling lane in its task, if it has one.
#[inline]
pub fn move_to_task() -> impl Future<Output = ()> {
    move_to_task_if(|offer| offer >= Offer::Task)
}

/// Continues the calling lane where its writes belong: in its task if that has a ring, and otherwise on its thread.
#[inline]
pub fn move_for_write() -> impl Future<Output = ()> {
    move_to_task_if(|offer| offer == Offer::TaskWithRing)
}

/// Continues the calling lane on its thread. Await this before long work, and before the lane closes a file.
#[inline]
pub fn move_to_helper() -> impl Future<Output = ()> {
    move_to_task_if(|_| false)
}

#[inline]
fn move_to_task_if(is_enough: impl Fn(Offer) -> bool) -> impl Future<Output = ()> {
    let mut may_ask_again = is_enough(Offer::TaskWithRing);

    poll_fn(move |context| match POLLED.get() {
        // A busy lane can stay in one poll of its helper, and would never see that the runtime runs again.
        Some(polled) if polled.offer == Offer::RestingTask && std::mem::take(&mut may_ask_again) => {
            context.waker().wake_by_ref();
            Poll::Pending
        }
        Some(polled) if is_enough(polled.offer) != (polled.runs_on == RunsOn::Task) => {
            POLLED.set(Some(Polled { wants_to_move: true, ..polled }));
            // In a set of futures, only those that were woken are polled again. The task itself must not be woken: it would go to
            // the end of its executor's queue, where the return of the lane cannot advance it.
            if context.waker().data() != polled.waker {
                context.waker().wake_by_ref();
            }
            Poll::Pending
        }
        _ => Poll::Ready(()),
    })
}

/// In the task of a lane: submits the calls that it has begun, and lets the other tasks run.
#[inline]
pub fn yield_task() -> impl Future<Output = ()> {
    let mut has_yielded = false;
    poll_fn(move |context| {
        if current() != Some(RunsOn::Task) || std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        context.waker().wake_by_ref();
        Poll::Pending
    })
}

/// While this exists, lanes may need its thread, so the thread must not block.
pub(crate) struct ExecutorThread(PhantomData<*const ()>);

impl ExecutorThread {
    pub(crate) fn mark() -> ExecutorThread {
        EXECUTORS.set(EXECUTORS.get() + 1);
        ExecutorThread(PhantomData)
    }

    /// For a lane that has lost its task, and still waits for something that only this thread can deliver.
    #[allow(dead_code, reason = "only a build with io_uring has such a lane")]
    pub(crate) fn mark_while(is_needed: IsNeeded) {
        let _ = MARKS.try_with(|marks| marks.borrow_mut().push((ExecutorThread::mark(), is_needed)));
    }

    #[inline]
    pub(crate) fn is_current() -> bool {
        if EXECUTORS.get() > 0 {
            let _ = MARKS.try_with(|marks| marks.borrow_mut().retain(|(_, is_needed)| is_needed()));
        }
        EXECUTORS.get() > 0
    }
}

impl Drop for ExecutorThread {
    fn drop(&mut self) {
        EXECUTORS.set(EXECUTORS.get() - 1);
    }
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;
    use std::pin::pin;
    use std::task::Waker;

    #[test]
    fn a_lane_that_never_waits_returns_to_a_task_whose_runtime_runs_again() {
        let steps = Cell::new(0);
        let mut lane = pin!(async {
            for _ in 0..10 {
                move_to_helper().await;
                steps.set(steps.get() + 1);
                move_to_task().await;
            }
        });
        let mut poll =
            |offer| poll_at(RunsOn::Helper, offer, lane.as_mut(), &mut Context::from_waker(Waker::noop()));

        for step in 1..=3 {
            assert_eq!((poll(Offer::RestingTask), steps.get()), ((Poll::Pending, false), step));
        }
        assert_eq!(poll(Offer::Task), (Poll::Pending, true));
    }
}
