//! The two places of a lane, and its moves between them.
//!
//! The place that owns the future polls it. These rules make each end safe:
//!
//! - The lane begins and ends on the helper, also after a panic. So the helper can hold the lock of the directory.
//! - It leaves the task only when it has nothing in the ring.
//! - A task that is dropped gives the lane to the helper. The helper first waits until the kernel has ended the calls in the ring.
//! - If the runtime does not poll the task, the helper takes the lane (`handoff.rs`).

use super::handoff::{Handoff, Lane, Visit};
use super::mailbox::Mailbox;
use crate::executor::CatchPanic;
use crate::runs_on::{Offer, RunsOn, move_to_helper, poll_at};
use crate::timer::Timer;
use crate::uring::{CallersRing, RingFd};
use std::future::poll_fn;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

pub(super) fn places(ring: Option<(RingFd, Arc<Timer>)>) -> (Helper, Task) {
    let (inbox, handoff) = (Mailbox::new(), Handoff::new());
    let offer = offer_of_task(ring.is_some());

    let helper = Helper { inbox: Arc::clone(&inbox), handoff: Arc::clone(&handoff), offer };
    (helper, Task { handoff, for_helper: inbox, ring })
}

fn offer_of_task(has_ring: bool) -> Offer {
    if has_ring { Offer::TaskWithRing } else { Offer::Task }
}

pub(super) struct Helper {
    inbox: Arc<Mailbox<Lane>>,
    handoff: Arc<Handoff>,
    /// That of the task, while its runtime runs.
    offer: Offer,
}

impl Helper {
    /// Returns when the lane has ended. `is_check_due` is true once in each [`CHECK_PERIOD`](super::handoff::CHECK_PERIOD), and wakes the helper for that.
    pub(super) async fn run(self, lane: Lane, mut is_check_due: impl FnMut(&mut Context<'_>) -> bool) {
        let mut lane: Lane = Box::pin(async {
            let ended = CatchPanic::new(lane).await;
            move_to_helper().await;
            ended.unwrap_or_else(|panic| resume_unwind(panic));
        });

        while self.run_until_move(&mut lane).await {
            lane = match self.handoff.hand_over(lane) {
                Ok(()) => poll_fn(|context| self.poll_return(context, &mut is_check_due)).await,
                Err(lane) => lane,
            };
        }
    }

    /// False if the lane has ended.
    async fn run_until_move(&self, lane: &mut Lane) -> bool {
        poll_fn(|context| {
            let offer = self.handoff.current_offer(self.offer);
            match poll_at(RunsOn::Helper, offer, lane.as_mut(), context) {
                (Poll::Ready(()), _) => Poll::Ready(false),
                (Poll::Pending, true) => Poll::Ready(true),
                (Poll::Pending, false) => Poll::Pending,
            }
        })
        .await
    }

    /// The lane, when the task gives it back or leaves it waiting.
    fn poll_return(
        &self,
        context: &mut Context<'_>,
        is_check_due: &mut impl FnMut(&mut Context<'_>) -> bool,
    ) -> Poll<Lane> {
        if let Poll::Ready(lane) = self.inbox.poll_receive(context) {
            return Poll::Ready(lane.expect("nobody closes the inbox of the helper"));
        }

        while is_check_due(context) {
            if let Some(lane) = self.handoff.take_if_not_polled() {
                tracing::warn!(
                    "the runtime of the log's task does not run, so a thread appends; keep that runtime running"
                );
                return Poll::Ready(lane);
            }
        }
        Poll::Pending
    }
}

/// The task ends with the helper.
impl Drop for Helper {
    fn drop(&mut self) {
        self.handoff.close();
    }
}

/// The task, on its way to the executor.
pub(super) struct Task {
    handoff: Arc<Handoff>,
    for_helper: Arc<Mailbox<Lane>>,
    ring: Option<(RingFd, Arc<Timer>)>,
}

impl Task {
    pub(super) async fn run(mut self) {
        let ring = self.ring.take().map(|(fd, timer)| CallersRing::new(fd, timer));
        let mut running = RunningTask { task: self, polled: None, ring };
        poll_fn(|context| running.poll(context)).await;
    }

    fn give_back(&self, lane: Lane) {
        assert!(self.for_helper.send(lane).is_ok(), "nobody closes the inbox of the helper");
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.handoff.close().into_iter().for_each(|lane| self.give_back(lane));
    }
}

struct RunningTask {
    task: Task,
    /// The lane during a poll. It is here so that a panic does not drop it.
    polled: Option<Visit>,
    ring: Option<CallersRing>,
}

impl RunningTask {
    /// Polls the lane at most once, so that the other tasks run between its steps.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if self.ring.as_ref().is_some_and(CallersRing::is_gone) {
            return Poll::Ready(());
        }
        self.polled = ready!(self.task.handoff.poll_take(context));
        let Some(visit) = &mut self.polled else { return Poll::Ready(()) };

        let offer = offer_of_task(self.ring.is_some());
        let mut poll = |context: &mut Context<'_>| {
            if !visit.wants_to_move {
                let polled;
                (polled, visit.wants_to_move) = poll_at(RunsOn::Task, offer, visit.lane.as_mut(), context);
                assert!(polled.is_pending(), "a lane has ended in its task");
            }
        };
        match &mut self.ring {
            Some(ring) => ring.serve(context, poll),
            None => poll(context),
        }

        let waits_for = self.ring.as_ref().and_then(CallersRing::queue_if_busy);
        match self.polled.take() {
            Some(visit) if visit.wants_to_move && waits_for.is_none() => self.task.give_back(visit.lane),
            Some(visit) => self.task.handoff.put_back(Visit { waits_for, ..visit }),
            None => unreachable!("only this function takes the lane"),
        }
        Poll::Pending
    }
}

impl Drop for RunningTask {
    fn drop(&mut self) {
        let waiting = self.task.handoff.close();
        let Some(lane) = self.polled.take().map(|visit| visit.lane).or(waiting) else {
            // There are calls only if the helper has taken the lane from a runtime that did not run.
            return self.ring.take().into_iter().for_each(CallersRing::abandon_calls);
        };
        let left = self.ring.take().map(CallersRing::leave);

        self.task.give_back(Box::pin(async {
            if let Some(calls_ended) = left {
                calls_ended.await;
            }
            lane.await;
        }));
    }
}
