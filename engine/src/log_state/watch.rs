//! Waits for changes of the offsets of a log.

use crate::log_state::log::{Ends, LogState};
use crate::sync::observed::{Identity, Observed, View};
use crate::values::ids::Offset;
use std::sync::Arc;

impl View for LogState {
    type Seen = Ends;

    fn view(&self) -> Ends {
        self.ends()
    }
}

impl Observed<LogState> {
    /// As [`change`](Observed::change), if records are only appended, synced, or committed. A task that waits for a later commit is not woken,
    /// unless the records bring a new epoch.
    pub(crate) fn progress(&self, change: impl FnOnce(&mut LogState)) {
        let is_other_epoch = self.change_quietly(|log_state| {
            let before = log_state.durable_position().epoch;
            change(log_state);
            log_state.durable_position().epoch != before
        });
        if is_other_epoch { self.wake_all() } else { self.wake_after_progress() }
    }

    pub(crate) fn wake_after_progress(&self) {
        self.wake(|| self.view().high_watermark);
    }
}

/// Waits for changes of a log's offsets: for fetches of followers, and for tasks that act when something is durable
/// or committed.
///
/// The end of the log moves as soon as bytes can be read, and the durable end when they are on stable storage. So a leader can
/// replicate while it syncs.
pub struct Watch {
    log_state: Arc<Observed<LogState>>,
    seen: Ends,
}

impl Watch {
    pub(crate) fn new(log_state: Arc<Observed<LogState>>) -> Watch {
        let seen = log_state.view();
        Watch { log_state, seen }
    }

    /// The offsets now.
    pub fn ends(&self) -> Ends {
        self.log_state.view()
    }

    /// The offsets, as soon as they differ from those that this watch returned last (at first: from those when it
    /// was created). Also returns when a failed sync fences the log, with [`Ends::is_fenced`], and when records were
    /// removed, with another [`Ends::generation`]. `None` after the log was closed.
    ///
    /// # Cancel safety
    /// Dropping the future loses no change.
    pub async fn changed(&mut self) -> Option<Ends> {
        let seen = self.seen;
        self.wait_for(|ends| *ends != seen).await
    }

    /// Waits until a condition is true. `None` if the log is closed before. A fenced log makes no more progress: check
    /// [`Ends::is_fenced`] in the condition.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn wait_for(&mut self, mut condition: impl FnMut(&Ends) -> bool) -> Option<Ends> {
        let ends = self.log_state.wait(|ends| condition(&ends).then_some(ends)).await?;
        self.seen = ends;
        Some(ends)
    }

    pub(crate) fn log(&self) -> Identity {
        self.log_state.identity()
    }

    /// Waits until the log ends at or after `end`. False if it is closed before.
    pub(crate) async fn reaches(&self, end: Offset) -> bool {
        self.log_state.wait(|ends| (ends.end >= end).then_some(())).await.is_some()
    }
}
