//! How long the log lane sleeps while nothing is queued: until it can write zeros, or until `kraftlog.state` is due. Without such work,
//! it has no timer.

use crate::lane::shared::state::{LogLane, PauseFor, Spare};
use crate::log_state::log::LogState;
use kraftlog_io::BoxFuture;
use std::time::Duration;

/// This is longer than the time between two appends of a client that waits for each one. While appends come, the end of each pause
/// wakes two threads, which slows down an append at that moment.
const BEFORE_ZEROS: Duration = Duration::from_millis(10);

/// A time in which appends may come.
pub(crate) struct Pause {
    end: BoxFuture<'static, ()>,
    /// Where the data ended when it began.
    written: u64,
}

impl LogLane {
    /// If work waits, begins a pause or continues the current one, and returns its end.
    ///
    /// `pause` is not a field of the lane: the task waits for it while the lane is in the queue.
    pub(crate) fn begin_pause<'a>(
        &mut self,
        pause: &'a mut Option<Pause>,
    ) -> Option<&'a mut BoxFuture<'static, ()>> {
        let (work, written) =
            self.shared.log_state.with(|state| (self.work_after_pause(state), state.active().bytes));
        if std::mem::replace(&mut self.pause_for, work) != work {
            *pause = None;
        }

        let (work, rt) = (work?, &self.shared.rt);
        let length = || match work {
            PauseFor::Zeros => BEFORE_ZEROS,
            PauseFor::State(at) => at.saturating_sub(rt.monotonic()),
        };
        Some(&mut pause.get_or_insert_with(|| Pause { end: rt.sleep(length()), written }).end)
    }

    /// Writes zeros if the pause was for them, and nothing was appended during it.
    pub(crate) async fn end_pause(&mut self, pause: &mut Option<Pause>) {
        let written = self.shared.log_state.with(|state| state.active().bytes);
        let was_quiet = pause.take().is_some_and(|pause| pause.written == written);
        if self.pause_for.take() == Some(PauseFor::Zeros)
            && was_quiet
            && let Err(cause) = self.write_zeros_ahead(written).await
        {
            self.shared.fence(cause);
        }
    }

    /// True if the timer of the sleeping lane is too late for the work that waits now.
    pub(crate) fn needs_other_pause(&self, state: &LogState) -> bool {
        self.pause_for != Some(PauseFor::Zeros) && self.work_after_pause(state) != self.pause_for
    }

    /// The work with the shortest pause.
    fn work_after_pause(&self, state: &LogState) -> Option<PauseFor> {
        if self.shared.fenced().is_some() {
            return None;
        }
        if self.active.missing_zeros(state.active().bytes, &self.shared.config).is_some()
            && matches!(self.spare, Spare::NotKept | Spare::Complete)
        {
            return Some(PauseFor::Zeros);
        }

        // Each append moves the time of an idle log. The timer stays, and may end too early.
        let at = self.state_file.due_at()?;
        match self.pause_for {
            Some(PauseFor::State(earlier)) if earlier <= at => Some(PauseFor::State(earlier)),
            _ => Some(PauseFor::State(at)),
        }
    }
}
