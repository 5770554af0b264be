//! Keeps a leader from appending after a failure of which it does not know.
//!
//! A failed append takes its offsets back, and the next append would get them. If its caller has not heard of the failure, its records
//! may need those that are missing: a partition needs its topic, and an End record its Begin record. Nobody could replay such a log.
//!
//! So the failures of a log are numbered, and each call notes at its begin which of them a caller has received. It is refused if there
//! is a newer one when it gets its place in the queue. A ticket or such a refusal delivers a failure.

use crate::sync::{AtomicU64, Ordering};
use crate::values::ids::Epoch;
use crate::values::outcome::append::{AppendError, Appended};
use std::sync::Arc;

/// The number of the newest failure that a caller has received; 0 before the first one.
#[derive(Debug, Clone)]
pub(crate) struct ReceivedFailures(Arc<AtomicU64>);

/// The failures that were received when a call began.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KnownFailures(u64);

impl ReceivedFailures {
    pub(crate) fn new() -> ReceivedFailures {
        ReceivedFailures(Arc::new(AtomicU64::new(0)))
    }

    pub(crate) fn now(&self) -> KnownFailures {
        KnownFailures(self.0.load(Ordering::Acquire))
    }
}

/// One failure, which has ended all appends that were queued at that moment.
#[derive(Debug)]
pub(crate) struct Failure {
    number: u64,
    /// The newest epoch of these appends. The leader of a later one begins with the records that the log has.
    epoch: Epoch,
    /// The error of the first append.
    error: Arc<AppendError>,
    received: ReceivedFailures,
}

impl Failure {
    /// The failure that follows `last`.
    pub(crate) fn after(
        last: Option<&Failure>,
        epoch: Epoch,
        error: AppendError,
        received: &ReceivedFailures,
    ) -> Failure {
        let number = last.map_or(1, |last| last.number + 1);
        Failure { number, epoch, error: Arc::new(error), received: received.clone() }
    }

    pub(crate) fn error(&self) -> &Arc<AppendError> {
        &self.error
    }

    /// The error, if appends of this epoch have failed.
    #[cfg(feature = "loader")]
    pub(crate) fn error_in(&self, epoch: Epoch) -> Option<Arc<AppendError>> {
        (self.epoch == epoch).then(|| Arc::clone(&self.error))
    }

    /// Refuses an append in `epoch` that does not know this failure. The caller must get the refusal.
    pub(crate) fn refuse_if_unknown(&self, epoch: Epoch, known: KnownFailures) -> Result<(), AppendError> {
        if self.number <= known.0 || epoch > self.epoch {
            return Ok(());
        }

        self.deliver();
        Err(AppendError::EarlierFailed(Arc::clone(&self.error)))
    }

    fn deliver(&self) {
        self.received.0.fetch_max(self.number, Ordering::AcqRel);
    }
}

/// What the log lane answers to an append.
pub(crate) type Outcome = Result<Appended, Failed>;

/// The error of one append, until its caller takes it.
#[derive(Debug, Clone)]
pub(crate) struct Failed {
    pub(crate) error: AppendError,
    pub(crate) failure: Arc<Failure>,
}

impl Failed {
    /// The error for the caller. Calls that begin from now on may append again.
    pub(crate) fn deliver(self) -> AppendError {
        self.failure.deliver();
        self.error
    }
}
