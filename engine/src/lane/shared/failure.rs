//! Keeps a leader from appending after a failure of which it does not know.
//!
//! A failed append takes its offsets back, and the next append would get them. If its caller has not heard of the failure, its records
//! may need those that are missing: a partition needs its topic, and an End record its Begin record. Nobody could replay such a log.
//!
//! So the failures of a log are numbered, and each call notes at its begin which of them a caller has received. It is refused if there
//! is a newer one when it gets its place in the queue. A ticket, such a refusal, a flush, or a close
//! delivers a failure.
//!
//! That tells only one task. Another one may still name the end of its own failed append in `append_records_after`, when other records end
//! at the same offset. So that offset is refused until the ticket of the failed append has returned its error.

use crate::sync::{AtomicU64, Mutex, Ordering};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::{AppendError, Appended};
use std::collections::BTreeMap;
use std::sync::Arc;

/// What the callers of a log know of its failures.
#[derive(Debug)]
pub(crate) struct ReceivedFailures {
    /// The number of the newest failure that a caller has received; 0 before the first one.
    newest: AtomicU64,
    /// For each end, the number of failed appends whose tickets have not returned their errors. No other lock is taken under this one.
    unreceived_ends: Mutex<BTreeMap<(Epoch, Offset), u64>>,
}

/// The failures that were received when a call began.
#[derive(Debug, Clone, Copy)]
pub(crate) struct KnownFailures(u64);

impl ReceivedFailures {
    pub(crate) fn new() -> Arc<ReceivedFailures> {
        Arc::new(ReceivedFailures { newest: AtomicU64::new(0), unreceived_ends: Mutex::new(BTreeMap::new()) })
    }

    pub(crate) fn now(&self) -> KnownFailures {
        KnownFailures(self.newest.load(Ordering::Acquire))
    }

    /// Notes the ends of appends that have failed, and forgets the ends that no call can follow any more. These are below `data_end`, where the
    /// remaining metadata records end.
    pub(crate) fn add_ends(&self, data_end: (Epoch, Offset), failed: impl Iterator<Item = (Epoch, Offset)>) {
        let mut ends = self.unreceived_ends.lock();
        *ends = ends.split_off(&data_end);

        for end in failed {
            *ends.entry(end).or_default() += 1;
        }
    }

    /// Refuses an end by which a caller may mean records that have failed.
    pub(crate) fn check_end(&self, epoch: Epoch, end: Offset) -> Result<(), AppendError> {
        match self.unreceived_ends.lock().get(&(epoch, end)) {
            None | Some(0) => Ok(()),
            Some(_) => Err(AppendError::AmbiguousEnd { end }),
        }
    }

    fn receive_end(&self, appended: Appended) {
        if let Some(count) = self.unreceived_ends.lock().get_mut(&(appended.epoch, appended.end())) {
            // A follower can fail at an end again after a truncation, when its earlier count was forgotten.
            *count = count.saturating_sub(1);
        }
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
    received: Arc<ReceivedFailures>,
}

impl Failure {
    /// The failure that follows `last`.
    pub(crate) fn after(
        last: Option<&Failure>,
        epoch: Epoch,
        error: AppendError,
        received: &Arc<ReceivedFailures>,
    ) -> Failure {
        let number = last.map_or(1, |last| last.number + 1);
        Failure { number, epoch, error: Arc::new(error), received: Arc::clone(received) }
    }

    pub(crate) fn error(&self) -> &Arc<AppendError> {
        &self.error
    }

    /// Returns the error of lost appends that no caller had received when `known` was taken, and marks it as reported.
    pub(crate) fn take_if_lost(&self, known: KnownFailures) -> Option<Arc<AppendError>> {
        // Whoever truncates the log knows what becomes of the queued appends.
        if self.number <= known.0 || matches!(*self.error, AppendError::Truncated) {
            return None;
        }
        self.deliver();
        Some(Arc::clone(&self.error))
    }

    /// The error, if appends of this epoch have failed.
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

    /// A caller gets the error.
    pub(crate) fn deliver(&self) {
        self.received.newest.fetch_max(self.number, Ordering::AcqRel);
    }
}

/// The errors of the appends that one failure has ended.
#[derive(Debug)]
pub(crate) struct Failed {
    pub(crate) failure: Arc<Failure>,
    /// The appends up to this offset get the error of the failure.
    pub(crate) group_end: Offset,
    /// The error of the later ones.
    pub(crate) later: AppendError,
}

impl Failed {
    /// The error for the caller of one append. Calls that begin from now on may append again. A ticket can be asked many
    /// times, and `is_first` is true only once.
    pub(crate) fn deliver(&self, appended: Appended, is_first: bool) -> AppendError {
        if is_first {
            self.failure.received.receive_end(appended);
        }

        self.failure.deliver();
        if appended.end() <= self.group_end { (*self.failure.error).clone() } else { self.later.clone() }
    }
}
