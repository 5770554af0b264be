//! One answer for all appends of an [`AppendOp`](crate::lane::shared::appends::AppendOp).
//!
//! A ticket is this answer and an offset. Usually the lane answers once. At the end of a segment or at the limits of a
//! group, it commits the appends in parts, and so the answer says up to which offset they are durable. A failure, or the
//! end of the lane, applies to all the others.

use crate::lane::shared::failure::Failed;
use crate::sync::ending::Ending;
use crate::sync::observed::Identity;
use crate::sync::wakers::Wakers;
use crate::sync::{AtomicU64, Mutex, Ordering};
use crate::values::ids::Offset;
use kraftlog_io::Rt;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

/// What the tickets of these appends share.
pub(crate) struct Answer {
    pub(crate) outcomes: Outcomes,
    pub(crate) ending: Arc<Ending>,
    pub(crate) rt: Arc<dyn Rt>,
    pub(crate) log: Identity,
}

/// What has become of one append.
#[derive(Debug, Clone)]
pub(crate) enum Outcome {
    Durable,
    Failed(Arc<Failed>),
    /// The lane has ended without an answer.
    Abandoned,
}

/// The outcomes of appends that follow each other, and the tasks that wait for them.
pub(crate) struct Outcomes {
    /// The appends up to this offset are durable. It changes only under the lock.
    durable_end: AtomicU64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The outcome of all appends that are not durable.
    others: Option<Outcome>,
    /// At the number of its append.
    wakers: Vec<Wakers>,
}

impl Outcomes {
    pub(crate) fn new() -> Outcomes {
        Outcomes { durable_end: AtomicU64::new(0), state: Mutex::new(State::default()) }
    }

    /// The appends up to `end` are durable.
    pub(crate) fn durable(&self, end: Offset) {
        self.change(|state| {
            assert!(state.others.is_none(), "the appends up to {end} have two outcomes");
            self.durable_end.store(end.0.cast_unsigned(), Ordering::Release);
        });
    }

    /// Gives all appends that have no outcome this one.
    pub(crate) fn end_others(&self, outcome: Outcome) {
        self.change(|state| _ = state.others.get_or_insert(outcome));
    }

    /// The outcome of the append that ends at `end`, if it has one.
    pub(crate) fn get(&self, end: Offset) -> Option<Outcome> {
        self.find(&self.state.lock(), end)
    }

    /// Waits for the outcome of the append that has this number, and ends at `end`.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call again.
    pub(crate) async fn wait(&self, number: usize, end: Offset) -> Outcome {
        poll_fn(|context| {
            // All tasks of a group come here at the same time, so they take no lock.
            if self.is_durable(end) {
                return Poll::Ready(Outcome::Durable);
            }

            let mut state = self.state.lock();
            if let Some(outcome) = self.find(&state, end) {
                return Poll::Ready(outcome);
            }
            if state.wakers.len() <= number {
                state.wakers.resize_with(number + 1, Wakers::default);
            }
            state.wakers[number].add(context.waker());
            Poll::Pending
        })
        .await
    }

    fn is_durable(&self, end: Offset) -> bool {
        end.0.cast_unsigned() <= self.durable_end.load(Ordering::Acquire)
    }

    fn find(&self, state: &State, end: Offset) -> Option<Outcome> {
        if self.is_durable(end) { Some(Outcome::Durable) } else { state.others.clone() }
    }

    /// Then wakes all tasks, in the order of the appends. Those that still have no outcome register again.
    fn change(&self, change: impl FnOnce(&mut State)) {
        let wakers = {
            let mut state = self.state.lock();
            change(&mut state);
            std::mem::take(&mut state.wakers)
        };
        wakers.into_iter().for_each(Wakers::wake);
    }
}
