//! The timer at which the driver of a ring submits again while calls are in flight.

use crate::timer::{Sleep, Timer};
use futures_util::FutureExt;
use std::sync::Arc;
use std::task::Context;
use std::time::Duration;

pub(super) const TICK: Duration = Duration::from_millis(10);

/// One tick serves many calls, so a call does not pay for a timer.
pub(super) struct Ticks {
    pub(super) timer: Arc<Timer>,
    next: Option<Sleep>,
}

impl Ticks {
    pub(super) fn new(timer: Arc<Timer>) -> Ticks {
        Ticks { timer, next: None }
    }

    /// True once for each tick. After false, the next tick wakes the task.
    pub(super) fn take(&mut self, context: &mut Context<'_>) -> bool {
        let next = self.next.get_or_insert_with(|| Sleep::new(&self.timer, TICK));
        let is_due = next.poll_unpin(context).is_ready();

        if is_due {
            self.next = None;
        }
        is_due
    }
}
