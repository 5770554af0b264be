//! Lets the thread of a store wait until its next backup is due.

use kraftlog_backup::Schedule;
use kraftlog_io::Rt;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

#[derive(Default)]
pub(super) struct Due {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// The copy has something that is worth a backup.
    may_begin: bool,
    /// The copy has a change that the store lacks.
    has_changed: bool,
    is_ending: bool,
}

impl Due {
    /// An argument that is false changes nothing.
    pub(super) fn notice(&self, may_begin: bool, has_changed: bool) {
        let mut state = self.lock();
        if (may_begin && !state.may_begin) || (has_changed && !state.has_changed) {
            state.may_begin |= may_begin;
            state.has_changed |= has_changed;
            self.changed.notify_all();
        }
    }

    pub(super) fn end(&self, may_begin: bool) {
        let mut state = self.lock();
        state.may_begin |= may_begin;
        state.is_ending = true;
        self.changed.notify_all();
    }

    /// Waits until a backup is due, and says whether it is the last one. `None` at an end that needs none.
    pub(super) fn wait(&self, schedule: &Schedule, clock: &dyn Rt) -> Option<bool> {
        let mut state = self.lock();
        loop {
            let left = schedule.due(state.has_changed).saturating_sub(clock.monotonic());
            if state.is_ending {
                return (state.may_begin && state.has_changed).then_some(true);
            } else if !state.may_begin {
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
            } else if left.is_zero() {
                // What is committed from now on may be missing in this backup.
                state.has_changed = false;
                return Some(false);
            } else {
                state = self.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
