//! A timer that repeats while somebody asks it.

use crate::timer::{Sleep, Timer};
use futures_util::FutureExt;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

/// One tick serves many calls, so a call does not pay for a timer.
pub(crate) struct Ticks {
    pub(crate) timer: Arc<Timer>,
    period: Duration,
    next: Option<Sleep>,
}

impl Ticks {
    pub(crate) fn new(timer: Arc<Timer>, period: Duration) -> Ticks {
        Ticks { timer, period, next: None }
    }

    /// True once for each tick. After false, the next tick wakes the task.
    pub(crate) fn take(&mut self, context: &mut Context<'_>) -> bool {
        let next = self.next.get_or_insert_with(|| Sleep::new(&self.timer, self.period));
        let is_due = next.poll_unpin(context).is_ready();

        if is_due {
            self.next = None;
        }
        is_due
    }
}
