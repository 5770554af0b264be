//! An epoch that this node leads, as the log knows it: whether it lasts, and waits that end with it.
//!
//! The log gives a leadership back if the vote that has ended it could not be stored. A tenure that a caller has seen end stays ended.

use crate::log::handle::MetadataLog;
use crate::log_state::log::Ends;
use crate::log_state::replicas::Replicas;
use crate::quorum::error::QuorumError;
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use std::fmt::Display;

#[derive(Debug, Clone)]
pub(crate) struct Tenure {
    pub(super) log: MetadataLog,
    pub(super) epoch: Epoch,
}

impl Tenure {
    /// Fails unless the log still leads this epoch. A leadership that is found ended is never given back.
    pub(super) fn check(&self) -> Result<(), EngineError> {
        self.log.check_writable()?;
        if self.log.leads(self.epoch) { Ok(()) } else { Err(self.end()) }
    }

    /// Ends this tenure, but no later one. Returns the error for its calls.
    pub(crate) fn end(&self) -> EngineError {
        QuorumError::Ended { epoch: self.epoch, cause: self.log.stop_leading(self.epoch) }.into()
    }

    /// As [`end`](Tenure::end), and emits the event of the new role. So the caller must hold no lock.
    pub(crate) fn end_because(&self, cause: &str) {
        self.explain_end(cause);
        self.end();
        self.log.report_role();
    }

    /// Gives that event its cause. The first one counts.
    pub(super) fn explain_end(&self, cause: impl Display) {
        self.log.explain_end(self.epoch, format!("{cause:#}"));
    }

    /// Ends the tenure after a step has failed. If it had ended before, that is the better explanation.
    pub(super) fn end_after(&self, error: impl Into<EngineError>) -> EngineError {
        let error = self.check().err().unwrap_or_else(|| error.into());
        self.explain_end(&error);
        self.end();
        error
    }

    pub(crate) fn with_replicas<T>(
        &self,
        step: impl FnOnce(&mut Replicas, &[ReplicaKey]) -> T,
    ) -> Result<T, EngineError> {
        self.check()?;
        self.log.with_replicas(self.epoch, step).ok_or_else(|| self.end())
    }

    /// Waits for a condition on the log, and succeeds only if the tenure has lasted until then.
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
        self.log.wait_from(from, decide).await.map_err(AppendError::from)?
    }

    /// Waits until the records that this tenure has appended below `end` are committed.
    pub(super) async fn committed(&self, end: Offset) -> Result<(), EngineError> {
        let waited = self.wait_from(end, |ends| ends.high_watermark >= end).await;

        // The caller may ask after the end of the tenure. Only this leader has written records with its epoch.
        waited.or_else(|error| if self.log.has_committed(self.epoch, end) { Ok(()) } else { Err(error) })
    }
}
