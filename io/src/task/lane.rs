//! The two places of a lane, and its moves between them.
//!
//! The place that owns the future polls it. These rules make each end safe:
//!
//! - The lane begins and ends on the helper, also after a panic. So the helper can hold the lock of the directory.
//! - It leaves the task only when it has nothing in the ring.
//! - A task that is dropped gives the lane to the helper. The helper first waits until the kernel has ended the calls in the ring.

use super::linger::Linger;
use super::mailbox::{Closing, Mailbox};
use crate::disk::BoxFuture;
use crate::executor::CatchPanic;
use crate::place::{Offer, Place, move_to_helper, poll_at};
use crate::timer::Timer;
use crate::uring::{CallersRing, RingFd};
use std::future::poll_fn;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

type Lane = BoxFuture<'static, ()>;

pub(super) fn places(ring: Option<(RingFd, Arc<Timer>)>) -> (Helper, Task) {
    let (for_helper, for_task) = (Mailbox::new(), Mailbox::new());
    let offer = offer_of_task(ring.is_some());

    let helper = Helper { inbox: Arc::clone(&for_helper), for_task: Closing(Arc::clone(&for_task)), offer };
    (helper, Task { inbox: for_task, for_helper, ring })
}

fn offer_of_task(has_ring: bool) -> Offer {
    if has_ring { Offer::TaskWithRing } else { Offer::Task }
}

pub(super) struct Helper {
    inbox: Arc<Mailbox<Lane>>,
    /// The task ends with the helper.
    for_task: Closing<Lane>,
    offer: Offer,
}

impl Helper {
    /// Returns when the lane has ended.
    pub(super) async fn run(mut self, lane: Lane) {
        let mut lane: Lane = Box::pin(async {
            let ended = CatchPanic::new(lane).await;
            move_to_helper().await;
            ended.unwrap_or_else(|panic| resume_unwind(panic));
        });

        let mut linger = Linger::default();
        while self.run_until_move(&mut lane).await {
            lane = match self.for_task.0.send(lane) {
                Ok(()) => {
                    // A model of loom must not depend on the clock.
                    if self.offer == Offer::Task && !cfg!(loom) {
                        linger.until(|| !self.inbox.is_empty());
                    }
                    self.inbox.receive().await.expect("nobody closes the inbox of the helper")
                }
                Err(lane) => {
                    self.offer = Offer::Nothing;
                    lane
                }
            };
        }
    }

    /// False if the lane has ended.
    async fn run_until_move(&self, lane: &mut Lane) -> bool {
        poll_fn(|context| match poll_at(Place::Helper, self.offer, lane.as_mut(), context) {
            (Poll::Ready(()), _) => Poll::Ready(false),
            (Poll::Pending, true) => Poll::Ready(true),
            (Poll::Pending, false) => Poll::Pending,
        })
        .await
    }
}

/// The task, on its way to the executor.
pub(super) struct Task {
    inbox: Arc<Mailbox<Lane>>,
    for_helper: Arc<Mailbox<Lane>>,
    ring: Option<(RingFd, Arc<Timer>)>,
}

impl Task {
    pub(super) async fn run(mut self) {
        let ring = self.ring.take().map(|(fd, timer)| CallersRing::new(fd, timer));
        let mut running = RunningTask { task: self, lane: None, wants_to_move: false, ring };
        poll_fn(|context| running.poll(context)).await;
    }

    fn give_back(&self, lane: Lane) {
        assert!(self.for_helper.send(lane).is_ok(), "nobody closes the inbox of the helper");
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.inbox.close().into_iter().for_each(|lane| self.give_back(lane));
    }
}

struct RunningTask {
    task: Task,
    lane: Option<Lane>,
    wants_to_move: bool,
    ring: Option<CallersRing>,
}

impl RunningTask {
    /// Polls the lane at most once, so that the other tasks run between its steps.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.ring.as_ref().is_some_and(CallersRing::is_gone) {
            return Poll::Ready(());
        }
        if self.lane.is_none() {
            self.lane = ready!(self.task.inbox.poll_receive(context));
        }
        let Some(lane) = &mut self.lane else { return Poll::Ready(()) };

        let offer = offer_of_task(self.ring.is_some());
        let mut poll = |context: &mut Context<'_>| {
            if !self.wants_to_move {
                let polled;
                (polled, self.wants_to_move) = poll_at(Place::Task, offer, lane.as_mut(), context);
                assert!(polled.is_pending(), "a lane has ended in its task");
            }
        };
        match &mut self.ring {
            Some(ring) => ring.serve(context, poll),
            None => poll(context),
        }

        let may_move = self.wants_to_move && self.ring.as_ref().is_none_or(CallersRing::is_empty);
        if let Some(lane) = self.lane.take_if(|_| may_move) {
            self.wants_to_move = false;
            // The inbox is empty now, so this only asks to be woken when the lane returns.
            let returned = self.task.inbox.poll_receive(context);
            self.task.give_back(lane);
            return returned.map(drop);
        }
        Poll::Pending
    }
}

impl Drop for RunningTask {
    fn drop(&mut self) {
        let Some(lane) = self.lane.take() else { return };
        let left = self.ring.take().map(CallersRing::leave);

        self.task.give_back(Box::pin(async {
            if let Some(calls_ended) = left {
                calls_ended.await;
            }
            lane.await;
        }));
    }
}
