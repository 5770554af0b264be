//! The queue of a lane: a list that the lane exchanges for an empty one, and a waker that is called only while the lane
//! sleeps.
//!
//! `S` is state that callers change in the same step in which they queue an operation (for the log lane: the next offset),
//! so that the order of calls is the order in the queue.
//!
//! `L` is the state of the lane, if clients may borrow it. While the lane sleeps, it is in the queue, and a client can
//! [borrow](Queue::change_and_borrow) it for one operation.
//!
//! An operation that a closed queue refuses is dropped after the lock is released, because its drop may use the queue.

use crate::sync::Mutex;
use crate::values::error::QueueClosed;
use kraftlog_io::BoxFuture;
use std::collections::VecDeque;
use std::future::poll_fn;
use std::task::{Poll, Waker};

/// A queue of one lane, for any number of callers.
pub(crate) struct Queue<T, S = (), L = ()> {
    inner: Mutex<Inner<T, S, L>>,
}

struct Inner<T, S, L> {
    waiting: VecDeque<T>,
    /// Wakes the task of the lane. Set while the task waits, and only then.
    waker: Option<Waker>,
    /// Set while the lane waits for several operations.
    gathering: Option<Gathering<T>>,
    lane: Holder<L>,
    closed: Option<QueueClosed>,
    /// The lane has something to do that is not an operation.
    nudged: bool,
    state: S,
}

/// See [`Queue::gather`].
struct Gathering<T> {
    count: usize,
    is_complete: fn(&VecDeque<T>, usize) -> bool,
    waker: Waker,
}

/// Where a lane is that clients may borrow.
enum Holder<L> {
    /// Its own future has it.
    Lane,
    /// It sleeps, and everything queued is done.
    Queue(L),
    /// A client has borrowed it. The client wakes the task afterwards if there is more to do.
    Client,
    /// It was dropped, or its task.
    Gone,
}

/// Why a lane woke up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Woken {
    /// The time was over. Something may be queued too.
    TimeIsOver,
    /// Something was queued, or there is something else to do.
    Called,
    /// The queue is closed and empty.
    Closed,
}

impl<T, S, L> Queue<T, S, L> {
    pub(crate) fn new(state: S) -> Queue<T, S, L> {
        Queue {
            inner: Mutex::new(Inner {
                waiting: VecDeque::new(),
                waker: None,
                gathering: None,
                lane: Holder::Lane,
                closed: None,
                nudged: false,
                state,
            }),
        }
    }

    /// Lets `step` change the state and queue an operation, or add to the last one. `step` runs under the lock, so it must not
    /// drop anything that uses this queue.
    #[inline]
    pub(crate) fn change<R, E: From<QueueClosed>>(
        &self,
        step: impl FnOnce(&mut S, &mut VecDeque<T>) -> Result<R, E>,
    ) -> Result<R, E> {
        self.change_then(step, |_, _| ()).map(|(answer, ())| answer)
    }

    /// As [`change`](Queue::change), and queues what `step` returns. `Err` of `step` queues nothing.
    pub(crate) fn push_with<R, E: From<QueueClosed>>(
        &self,
        step: impl FnOnce(&mut S) -> Result<(T, R), E>,
    ) -> Result<R, E> {
        self.change(|state, waiting| {
            let (op, answer) = step(state)?;
            waiting.push_back(op);
            Ok(answer)
        })
    }

    /// Queues one operation.
    pub(crate) fn push(&self, op: T) -> Result<(), QueueClosed> {
        self.push_with(|_| Ok::<_, QueueClosed>((op, ())))
    }

    /// Queues one last operation and closes the queue, in one step.
    pub(crate) fn push_last(&self, op: T) -> Result<(), QueueClosed> {
        let lane = {
            let mut inner = self.inner.lock();
            if let Some(closed) = inner.closed.clone() {
                return Err(closed);
            }
            inner.closed = Some(QueueClosed::ByProgram);
            inner.waiting.push_back(op);
            inner.waker_of_lane()
        };
        wake(lane);
        Ok(())
    }

    /// Reads or changes the state together with the queued operations, in one step.
    pub(crate) fn with<R>(&self, step: impl FnOnce(&mut S, &mut VecDeque<T>) -> R) -> R {
        let mut inner = self.inner.lock();
        let inner = &mut *inner;
        step(&mut inner.state, &mut inner.waiting)
    }

    /// Lets the lane take what is queued, also if there is nothing.
    pub(crate) fn nudge(&self) {
        let lane = {
            let mut inner = self.inner.lock();
            inner.nudged = true;
            inner.waker_of_lane()
        };
        wake(lane);
    }

    /// For the lane: waits until something is queued and moves it into `taken`, which must be empty. False when the queue
    /// is closed and empty. Also returns after a [`nudge`](Queue::nudge).
    pub(crate) async fn take(&self, taken: &mut VecDeque<T>) -> bool {
        assert!(taken.is_empty(), "the lane takes operations while {} are left", taken.len());
        poll_fn(|context| {
            let mut inner = self.inner.lock();
            if !inner.waiting.is_empty() || std::mem::take(&mut inner.nudged) {
                inner.waker = None;
                std::mem::swap(&mut inner.waiting, taken);
                return Poll::Ready(true);
            }
            if inner.closed.is_some() {
                return Poll::Ready(false);
            }
            inner.waker = Some(context.waker().clone());
            Poll::Pending
        })
        .await
    }

    /// For the lane: sleeps until the queued operations are complete for this `count`, or until `time` ends. The operations before
    /// do not wake it.
    pub(crate) async fn gather(
        &self,
        count: usize,
        is_complete: fn(&VecDeque<T>, usize) -> bool,
        mut time: BoxFuture<'static, ()>,
    ) {
        poll_fn(|context| {
            let mut inner = self.inner.lock();
            if inner.closed.is_some() || is_complete(&inner.waiting, count) {
                return Poll::Ready(());
            }
            inner.gathering = Some(Gathering { count, is_complete, waker: context.waker().clone() });
            drop(inner);
            time.as_mut().poll(context)
        })
        .await;
        self.inner.lock().gathering = None;
    }

    /// Accepts no more operations. The lane still gets those that are queued, then ends.
    pub(crate) fn close(&self) {
        self.close_for(&QueueClosed::ByProgram);
    }

    /// Drops the queued operations, and their answers with them.
    pub(crate) fn drop_waiting(&self) {
        drop(self.with(|_, waiting| std::mem::take(waiting)));
    }

    /// As [`close`](Queue::close). Later operations are refused with the first reason.
    pub(crate) fn close_for(&self, reason: &QueueClosed) {
        let lane = {
            let mut inner = self.inner.lock();
            inner.closed.get_or_insert_with(|| reason.clone());
            inner.waker_of_lane()
        };
        wake(lane);
    }

    /// For a lane that clients may borrow: sleeps until something is queued, the queue is closed, or `time` ends. `None` if the lane
    /// was dropped by a client: then nothing is left to do.
    pub(crate) async fn sleep(
        &self,
        lane: L,
        mut time: Option<&mut BoxFuture<'static, ()>>,
    ) -> Option<(L, Woken)> {
        let (mut lane, mut is_over) = (Some(lane), false);
        let _sleeping = Sleeping(self);
        poll_fn(|context| {
            if !is_over && let Some(time) = &mut time {
                is_over = time.as_mut().poll(context).is_ready();
            }
            let mut inner = self.inner.lock();
            if let Some(lane) = lane.take() {
                inner.lane = Holder::Queue(lane);
            }
            let woken = match (is_over, inner.is_called(), inner.closed.is_some()) {
                (true, ..) => Woken::TimeIsOver,
                (_, true, _) => Woken::Called,
                (.., true) => Woken::Closed,
                _ => {
                    inner.waker = Some(context.waker().clone());
                    return Poll::Pending;
                }
            };
            match std::mem::replace(&mut inner.lane, Holder::Lane) {
                Holder::Queue(lane) => {
                    (inner.nudged, inner.waker) = (false, None);
                    Poll::Ready(Some((lane, woken)))
                }
                Holder::Client => {
                    (inner.lane, inner.nudged) = (Holder::Client, true);
                    inner.waker = Some(context.waker().clone());
                    Poll::Pending
                }
                Holder::Gone => {
                    inner.lane = Holder::Gone;
                    Poll::Ready(None)
                }
                Holder::Lane => unreachable!("the lane sleeps"),
            }
        })
        .await
    }

    /// As [`change`](Queue::change). If the lane sleeps and has nothing else to do, the caller borrows it, and does the operation
    /// itself. What is queued meanwhile waits.
    pub(crate) fn change_and_borrow<R, E: From<QueueClosed>>(
        &self,
        step: impl FnOnce(&mut S, &mut VecDeque<T>) -> Result<R, E>,
    ) -> Result<(R, MayBorrow<'_, T, S, L>), E> {
        self.change_then(step, |inner, was_called| {
            let is_free = matches!(inner.lane, Holder::Queue(_)) && !was_called;
            if is_free && let Holder::Queue(lane) = std::mem::replace(&mut inner.lane, Holder::Client) {
                return Some(Borrowed { queue: self, lane: Some(lane) });
            }
            None
        })
    }

    /// `then` is told whether the lane had something to do before `step`.
    #[inline]
    fn change_then<R, B, E: From<QueueClosed>>(
        &self,
        step: impl FnOnce(&mut S, &mut VecDeque<T>) -> Result<R, E>,
        then: impl FnOnce(&mut Inner<T, S, L>, bool) -> B,
    ) -> Result<(R, B), E> {
        let mut inner = self.inner.lock();
        if let Some(closed) = &inner.closed {
            let closed = closed.clone();
            // `step` may own the operation.
            drop(inner);
            return Err(closed.into());
        }

        let was_called = inner.is_called();
        let Inner { state, waiting, .. } = &mut *inner;
        let answer = step(state, waiting)?;
        let more = then(&mut inner, was_called);

        let lane = inner.waker_of_lane();
        drop(inner);
        wake(lane);
        Ok((answer, more))
    }
}

impl<T, S, L> Inner<T, S, L> {
    /// The lane has something to do.
    fn is_called(&self) -> bool {
        self.nudged || !self.waiting.is_empty()
    }

    /// The waker to call after a change, if the lane sleeps. A client that has borrowed the lane calls it later.
    fn waker_of_lane(&mut self) -> Option<Waker> {
        if let Some(Gathering { count, is_complete, .. }) = self.gathering {
            let goes_on = self.closed.is_none() && !is_complete(&self.waiting, count);
            return self.gathering.take_if(|_| !goes_on).map(|gathering| gathering.waker);
        }
        if matches!(self.lane, Holder::Client) { None } else { self.waker.take() }
    }
}

fn wake(lane: Option<Waker>) {
    if let Some(lane) = lane {
        lane.wake();
    }
}

/// The lane, if it slept.
type MayBorrow<'a, T, S, L> = Option<Borrowed<'a, T, S, L>>;

/// A lane that works for a client. If it is dropped without [`give_back`](Borrowed::give_back), it ends.
pub(crate) struct Borrowed<'a, T, S, L> {
    queue: &'a Queue<T, S, L>,
    lane: Option<L>,
}

impl<T, S, L> Borrowed<'_, T, S, L> {
    pub(crate) fn get(&mut self) -> &mut L {
        let Some(lane) = &mut self.lane else { unreachable!("it is there until it is given back") };
        lane
    }

    /// Ends the loan. If there is more to do, the lane continues as a task.
    pub(crate) fn give_back(mut self, has_more: bool) {
        let mut inner = self.queue.inner.lock();
        if !matches!(inner.lane, Holder::Client) {
            // The task of the lane was dropped meanwhile. This drops the lane, without the lock.
            return;
        }
        let Some(lane) = self.lane.take() else { unreachable!("it is given back once") };
        inner.lane = Holder::Queue(lane);
        inner.nudged |= has_more;
        let waker = if inner.is_called() || inner.closed.is_some() { inner.waker.take() } else { None };
        drop(inner);
        wake(waker);
    }
}

impl<T, S, L> Drop for Borrowed<'_, T, S, L> {
    fn drop(&mut self) {
        let Some(lane) = self.lane.take() else { return };
        self.queue.close();
        // The task of the lane ends after this, and frees the directory.
        drop(lane);
        let waker = {
            let mut inner = self.queue.inner.lock();
            inner.lane = Holder::Gone;
            inner.waker.take()
        };
        wake(waker);
    }
}

/// Drops the lane with its task.
struct Sleeping<'a, T, S, L>(&'a Queue<T, S, L>);

impl<T, S, L> Drop for Sleeping<'_, T, S, L> {
    fn drop(&mut self) {
        let mut inner = self.0.inner.lock();
        if matches!(inner.lane, Holder::Lane) {
            return;
        }
        let lane = std::mem::replace(&mut inner.lane, Holder::Gone);
        drop(inner);
        drop(lane);
    }
}
