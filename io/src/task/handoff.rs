//! Where a lane waits between two polls of its task. The helper can take it from there, so a runtime that does not run holds nothing up.
//!
//! The helper checks once per second, and wakes the task. A runtime that runs then polls it. Checks are counted, and not the time, so that a
//! process which was stopped for a while loses nothing.

use crate::disk::BoxFuture;
use crate::executor::wake_guarded;
use crate::runs_on::Offer;
use crate::sync::Mutex;
use crate::timer::{SECOND, STUCK_AFTER_SECONDS};
use crate::uring::Ring;
use std::ops::DerefMut;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

pub(super) type Lane = BoxFuture<'static, ()>;

pub(super) const CHECK_PERIOD: Duration = SECOND;
/// After this many checks without a poll, the runtime counts as not running.
pub(super) const CHECKS_UNTIL_TAKEOVER: u32 = 3;
/// The same for a lane with calls in the ring.
const CHECKS_UNTIL_GIVE_UP: u32 = STUCK_AFTER_SECONDS;

/// A lane that belongs to its task.
pub(super) struct Visit {
    pub(super) lane: Lane,
    pub(super) wants_to_move: bool,
    /// The ring, while it has calls of the lane. Only the runtime can deliver their results.
    pub(super) waits_for: Option<Arc<Ring>>,
}

pub(super) struct Handoff(Mutex<State>);

#[derive(Default)]
struct State {
    /// `None` while the lane is on the helper, or is being polled.
    visit: Option<Visit>,
    task: Option<Waker>,
    checks_since_poll: u32,
    is_closed: bool,
}

impl Handoff {
    pub(super) fn new() -> Arc<Handoff> {
        Arc::new(Handoff(Mutex::new(State::default())))
    }

    /// `running` is the offer of the task while its runtime runs.
    pub(super) fn current_offer(&self, running: Offer) -> Offer {
        let state = self.0.lock();
        if state.is_closed {
            Offer::Nothing
        } else if state.checks_since_poll >= CHECKS_UNTIL_TAKEOVER {
            Offer::RestingTask
        } else {
            running
        }
    }

    /// For the helper. Gives the lane back if the task is gone.
    pub(super) fn hand_over(&self, lane: Lane) -> Result<(), Lane> {
        let mut state = self.0.lock();
        if state.is_closed {
            return Err(lane);
        }
        state.visit = Some(Visit { lane, wants_to_move: false, waits_for: None });
        unlock_and_wake_task(state);
        Ok(())
    }

    /// One check of the helper. Returns the lane if the runtime does not run. Its calls in the ring then have an unknown outcome, so with such calls this
    /// waits much longer, and the lane never returns to its task.
    pub(super) fn take_if_not_polled(&self) -> Option<Lane> {
        let mut state = self.0.lock();
        state.checks_since_poll = state.checks_since_poll.saturating_add(1);

        let checks = state.checks_since_poll;
        let taken = state.visit.take_if(|visit| {
            checks >= if visit.waits_for.is_some() { CHECKS_UNTIL_GIVE_UP } else { CHECKS_UNTIL_TAKEOVER }
        });
        state.is_closed |= taken.as_ref().is_some_and(|visit| visit.waits_for.is_some());
        unlock_and_wake_task(state);

        let Visit { lane, waits_for, .. } = taken?;
        waits_for.inspect(|ring| ring.give_up());
        Some(lane)
    }

    /// For the task, at each poll. `None` if the handoff is closed.
    pub(super) fn poll_take(&self, context: &mut Context<'_>) -> Poll<Option<Visit>> {
        let mut state = self.0.lock();
        if state.is_closed {
            return Poll::Ready(None);
        }

        state.checks_since_poll = 0;
        if !state.task.as_ref().is_some_and(|task| task.will_wake(context.waker())) {
            state.task = Some(context.waker().clone());
        }
        state.visit.take().map_or(Poll::Pending, |visit| Poll::Ready(Some(visit)))
    }

    /// For the task, after it has polled the lane.
    pub(super) fn put_back(&self, visit: Visit) {
        self.0.lock().visit = Some(visit);
    }

    /// Returns the lane if it waits here.
    pub(super) fn close(&self) -> Option<Lane> {
        let mut state = self.0.lock();
        state.is_closed = true;
        let visit = state.visit.take();
        unlock_and_wake_task(state);
        visit.map(|visit| visit.lane)
    }
}

fn unlock_and_wake_task(mut state: impl DerefMut<Target = State>) {
    let task = state.task.take();
    drop(state);
    task.into_iter().for_each(wake_guarded);
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::task::Wake;

    struct Woken(AtomicBool);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.store(true, Ordering::SeqCst);
        }
    }

    #[test]
    fn an_idle_lane_stays_with_a_task_that_is_polled_whenever_it_is_woken() {
        let (handoff, woken) = (Handoff::new(), Arc::new(Woken(AtomicBool::new(true))));
        let waker = Waker::from(Arc::clone(&woken));
        assert!(handoff.hand_over(Box::pin(std::future::pending())).is_ok());

        for _ in 0..2 * CHECKS_UNTIL_TAKEOVER {
            assert!(woken.0.swap(false, Ordering::SeqCst));
            let Poll::Ready(Some(visit)) = handoff.poll_take(&mut Context::from_waker(&waker)) else {
                panic!("no lane")
            };
            handoff.put_back(visit);
            assert!(handoff.take_if_not_polled().is_none());
            assert_eq!(handoff.current_offer(Offer::Task), Offer::Task);
        }

        assert!(handoff.take_if_not_polled().is_none());
        assert!(handoff.take_if_not_polled().is_some());
        assert_eq!(handoff.current_offer(Offer::Task), Offer::RestingTask);
    }
}
