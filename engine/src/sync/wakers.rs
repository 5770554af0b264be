//! The tasks that wait for one answer. Usually that is one task, which needs no allocation.

use std::task::Waker;

/// The waker of a future that was dropped stays here. To wake a task that waits no more does no harm.
#[derive(Default)]
pub(crate) struct Wakers {
    first: Option<Waker>,
    more: Vec<Waker>,
}

impl Wakers {
    #[inline]
    pub(crate) fn add(&mut self, waker: &Waker) {
        if self.first.is_none() {
            self.first = Some(waker.clone());
        } else if !self.first.iter().chain(&self.more).any(|known| known.will_wake(waker)) {
            self.more.push(waker.clone());
        }
    }

    /// To be called without the lock that guards them.
    #[inline]
    pub(crate) fn wake(self) {
        if let Some(first) = self.first {
            first.wake();
            self.more.into_iter().for_each(Waker::wake);
        }
    }
}
