//! Values for one receiver on another thread. None is lost: after a close, each one is with its sender or with the closer.
//!
//! loom could not look into the channel of another crate.

use crate::executor::wake_guarded;
use crate::sync::Mutex;
use std::collections::VecDeque;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

pub(super) struct Mailbox<T>(Mutex<State<T>>);

struct State<T> {
    values: VecDeque<T>,
    receiver: Option<Waker>,
    is_closed: bool,
}

/// A panic cannot leave the state half changed.
impl<T> RefUnwindSafe for Mailbox<T> {}
impl<T> UnwindSafe for Mailbox<T> {}

impl<T> Mailbox<T> {
    pub(super) fn new() -> Arc<Mailbox<T>> {
        Arc::new(Mailbox(Mutex::new(State { values: VecDeque::new(), receiver: None, is_closed: false })))
    }

    /// Gives the value back if the mailbox is closed.
    pub(super) fn send(&self, value: T) -> Result<(), T> {
        let mut state = self.0.lock();
        if state.is_closed {
            return Err(value);
        }
        state.values.push_back(value);

        let receiver = state.receiver.take();
        drop(state);
        receiver.into_iter().for_each(wake_guarded);
        Ok(())
    }

    /// `None` if the mailbox is closed.
    pub(super) fn poll_receive(&self, context: &mut Context<'_>) -> Poll<Option<T>> {
        let mut state = self.0.lock();
        if state.values.is_empty() && !state.is_closed {
            state.receiver = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(state.values.pop_front())
    }

    /// Returns what was not received.
    pub(super) fn close(&self) -> VecDeque<T> {
        let closed = State { values: VecDeque::new(), receiver: None, is_closed: true };
        let before = std::mem::replace(&mut *self.0.lock(), closed);
        before.receiver.into_iter().for_each(wake_guarded);
        before.values
    }
}

/// Closes a mailbox when it is dropped.
pub(super) struct Closing<T>(pub(super) Arc<Mailbox<T>>);

impl<T> Drop for Closing<T> {
    fn drop(&mut self) {
        self.0.close();
    }
}
