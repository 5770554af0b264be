//! The calls of a lane in the ring of the caller's runtime.
//!
//! The task submits them at once, because a runtime that is never idle would not. The runtime delivers the completions. While a call is
//! in flight, the task submits again at each [`TICK`]: the kernel may have refused, or the program may have filled the ring.
//!
//! The owner of the ring can submit a refused entry at any later time, so the lane waits for it. After [`STUCK_AFTER_SECONDS`] in which the kernel
//! refuses or the runtime does not run, the lane gives the ring up. Its calls then have an unknown outcome, and their buffers are never freed.

use super::call::OutcomeUnknown;
use super::entry::{Abandoned, AtDrop, InRing, begin_on_worker};
use super::queue::{Owner, Reply, Ring, TICK};
use super::ring_fd::{OpenRings, RingFd};
use super::trial;
use crate::disk::BoxFuture;
use crate::error::with_causes;
use crate::runs_on::ExecutorThread;
use crate::ticks::Ticks;
use crate::timer::{SECOND, STUCK_AFTER_SECONDS, Sleep, Timer, unless_stuck};
use futures_util::FutureExt;
use futures_util::future::join_all;
use rustix::io::Errno;
use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};

thread_local! {
    static OF_TASK: RefCell<Option<Arc<Ring>>> = const { RefCell::new(None) };
}

/// The ring of the task that polls the calling lane.
pub(crate) fn of_task() -> Option<Arc<Ring>> {
    OF_TASK.with_borrow(Clone::clone)
}

/// Finds and tests the ring of the runtime on this thread. The error says why it cannot be used.
pub(crate) async fn ring_of_runtime(rings: OpenRings, timer: Arc<Timer>) -> Result<RingFd, String> {
    let fd = RingFd::find(rings)?;
    if let Err(error) = fd.submit()
        && !matches!(Errno::from_io_error(&error), Some(Errno::AGAIN | Errno::INTR | Errno::BUSY))
    {
        return Err(format!("the kernel takes no work from the ring: {error}"));
    }

    let (mut submitter, mut test) = (Submitter::new(fd, timer), pin!(trial::test_ring_of_runtime()));
    let tested = poll_fn(|context| {
        let tested = test.as_mut().poll(context);
        submitter.submit();
        submitter.poll_ticks(context);
        tested
    });
    tested.await.map(|()| fd).map_err(|refusal| with_causes(&refusal))
}

/// What one lane has in the ring.
pub(crate) struct CallersRing {
    queue: Arc<Ring>,
    calls: Vec<(InRing, Reply)>,
    submitter: Submitter,
}

impl CallersRing {
    /// For a task of the runtime that owns `fd`.
    pub(crate) fn new(fd: RingFd, timer: Arc<Timer>) -> CallersRing {
        CallersRing {
            queue: Ring::new(Owner::CallersRuntime),
            calls: Vec::new(),
            submitter: Submitter::new(fd, timer),
        }
    }

    /// `None` if no call is in flight.
    pub(crate) fn queue_if_busy(&self) -> Option<Arc<Ring>> {
        (!self.calls.is_empty()).then(|| Arc::clone(&self.queue))
    }

    /// True if the ring has given no result for too long, or if the task has outlived the runtime of the ring, in another one.
    pub(crate) fn is_gone(&self) -> bool {
        self.submitter.is_stuck() || (!self.submitter.fd.is_current() && self.submitter.fd.is_closed())
    }

    /// Answers the calls that have ended, polls the lane, and submits its new calls.
    pub(crate) fn serve(&mut self, context: &mut Context<'_>, poll_lane: impl FnOnce(&mut Context<'_>)) {
        self.calls.retain_mut(|(call, reply)| {
            let Poll::Ready(answer) = call.poll_unpin(context) else { return true };
            reply.set(answer);
            reply.skip_waker(context.waker());
            false
        });

        // The lane catches its own panics.
        let outer = OF_TASK.replace(self.submitter.fd.is_current().then(|| Arc::clone(&self.queue)));
        poll_lane(context);
        OF_TASK.set(outer);

        let before = self.calls.len();
        while let Some((call, reply)) = self.queue.next(context.waker()) {
            self.calls.push((begin_on_worker(call, context), reply));
        }
        if self.calls.len() > before {
            self.submitter.submit();
        }
        if !self.calls.is_empty() {
            self.submitter.poll_ticks(context);
        }
    }

    /// Answers the calls without waiting for them, and leaks their buffers.
    pub(crate) fn abandon_calls(self) {
        self.queue.give_up();
        for (call, _reply) in self.calls {
            call.abandon(self.submitter.fd.is_closed());
        }
    }

    /// For a task that ends. The future works on any thread. It waits until the kernel has ended each call, and only then
    /// frees the buffers and answers.
    pub(crate) fn leave(self) -> BoxFuture<'static, ()> {
        if self.submitter.is_stuck() {
            self.abandon_calls();
            return Box::pin(async {});
        }

        let CallersRing { queue, calls, submitter: Submitter { fd, ticks: Ticks { timer, .. }, .. } } = self;
        queue.close();

        let mut left = Vec::new();
        for (call, mut reply) in calls {
            reply.set(Some(Err(io::Error::other(OutcomeUnknown::TaskDropped))));
            match call.abandon(fd.is_closed()) {
                AtDrop::Ended(answer) => reply.set(answer),
                AtDrop::InFlight(abandoned) => {
                    ExecutorThread::mark_while(Box::new(in_flight(&abandoned, fd)));
                    left.push((abandoned, reply));
                }
            }
        }

        Box::pin(async move {
            let (calls, replies): (Vec<_>, Vec<_>) = left.into_iter().unzip();
            let ended = join_all(calls.into_iter().map(|call| wait_for(call, fd, &timer)));

            let advice = "the task of a log was dropped during a write; the log waits until that runtime of tokio-uring runs or is dropped";
            if unless_stuck(&timer, advice, ended).await.is_none() {
                for mut reply in replies {
                    reply.set(Some(Err(io::Error::other(OutcomeUnknown::NoResult))));
                }
            }
        })
    }
}

/// A runtime that goes on delivers the completion. One that is dropped waits for it, and then closes its ring.
fn in_flight(call: &Abandoned, fd: RingFd) -> impl Fn() -> bool + use<> {
    let is_delivered = call.delivery();
    move || !is_delivered() && !fd.is_closed()
}

async fn wait_for(call: Abandoned, fd: RingFd, timer: &Arc<Timer>) {
    let is_in_flight = in_flight(&call, fd);
    while is_in_flight() {
        Sleep::new(timer, TICK).await;
    }
    // SAFETY: the kernel has ended the call.
    unsafe { call.free() };
}

struct Submitter {
    fd: RingFd,
    ticks: Ticks,
    /// The submissions in a row that can bring no result: the kernel has refused them, or the task ran in another runtime.
    in_vain: u32,
}

impl Submitter {
    fn new(fd: RingFd, timer: Arc<Timer>) -> Submitter {
        Submitter { fd, ticks: Ticks::new(timer, TICK), in_vain: 0 }
    }

    fn is_stuck(&self) -> bool {
        TICK * self.in_vain >= SECOND * STUCK_AFTER_SECONDS
    }

    fn submit(&mut self) {
        let submitted = self.fd.submit();
        if let (Err(error), 0) = (&submitted, self.in_vain) {
            tracing::warn!(%error, "the kernel takes no work from the ring of this runtime; appends wait until it does");
        }
        self.in_vain =
            if submitted.is_ok() && self.fd.is_current() { 0 } else { self.in_vain.saturating_add(1) };
    }

    fn poll_ticks(&mut self, context: &mut Context<'_>) {
        while self.ticks.take(context) {
            // The submission reports a ring that refuses calls.
            let _ = self.fd.flush_completions();
            self.submit();
        }
    }
}
