//! An epoch that this node leads, as the log knows it: whether it lasts, and waits that end with it.
//!
//! The log gives a leadership back if the vote that has ended it could not be stored. A term that a caller has seen end stays ended.

use super::error::QuorumError;
use crate::contents::log::{Contents, Ends};
use crate::error::EngineError;
use crate::log::handle::MetadataLog;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;

#[derive(Debug, Clone)]
pub(super) struct Term {
    pub(super) log: MetadataLog,
    pub(super) epoch: Epoch,
}

impl Term {
    /// Fails unless the log still leads this epoch. A leadership that is found ended is never given back.
    pub(super) fn check(&self) -> Result<(), EngineError> {
        self.log.check_writable()?;
        let led = self.log.shared().log_queue.with(|order, _| order.leading.map(|leading| leading.epoch));
        if led == Some(self.epoch) { Ok(()) } else { Err(self.end()) }
    }

    /// Ends this term, but no later one. Returns the error for its calls.
    pub(super) fn end(&self) -> EngineError {
        let shared = self.log.shared();
        let (was_counting, cause) = shared.log_queue.with(|order, _| {
            let was_counting = shared.contents.change_quietly(|contents| contents.stop_counting(self.epoch));
            if order.last_epoch == self.epoch {
                order.end_leadership();
            }
            (was_counting, order.failure.as_ref().and_then(|failure| failure.error_in(self.epoch)))
        });

        // Each task that is woken comes here, too, and must not wake the others again.
        if was_counting {
            shared.contents.wake_all();
        }
        QuorumError::Ended { epoch: self.epoch, cause }.into()
    }

    /// Ends the term after a step has failed. If it had ended before, that is the better explanation.
    pub(super) fn end_after(&self, error: impl Into<EngineError>) -> EngineError {
        let earlier = self.check().err();
        self.end();
        earlier.unwrap_or_else(|| error.into())
    }

    /// The end of the log with all appends that are queued.
    pub(super) fn queued_end(&self) -> Offset {
        self.log.shared().log_queue.with(|order, _| order.next)
    }

    /// Waits for a condition on the log, and succeeds only if the term has lasted until then.
    pub(super) async fn wait(&self, condition: impl FnMut(Ends) -> bool) -> Result<(), EngineError> {
        self.wait_from(Offset::ZERO, condition).await
    }

    /// The condition must be false below this high watermark.
    pub(super) async fn wait_from(
        &self,
        from: Offset,
        mut condition: impl FnMut(Ends) -> bool,
    ) -> Result<(), EngineError> {
        let decide = |ends| match (condition(ends), self.check()) {
            (false, Ok(())) => None,
            (_, checked) => Some(checked),
        };
        self.log
            .shared()
            .contents
            .wait_from(from, decide)
            .await
            .unwrap_or_else(|| Err(AppendError::Closed.into()))
    }

    /// Waits until the records that this term has appended below `end` are committed.
    pub(super) async fn committed(&self, end: Offset) -> Result<(), EngineError> {
        let waited = self.wait_from(end, |ends| ends.high_watermark >= end).await;

        // The caller may ask after the end of the term. Only this leader has written records with its epoch.
        let is_own_commit = |contents: &Contents| {
            contents.ends().high_watermark >= end && contents.epoch_before(end) == Some(self.epoch)
        };
        waited
            .or_else(|error| if self.log.shared().contents.with(is_own_commit) { Ok(()) } else { Err(error) })
    }
}
