//! What an append returns at once, and the wait until it is durable.

use crate::sync::blocking::block_on;
use crate::sync::oneshot::Receiver;
use crate::values::outcome::append::{AppendError, Appended};
use kraftlog_io::Rt;
use std::fmt;
use std::sync::Arc;

/// The offsets of an append, and the wait until they are durable.
///
/// Dropping a ticket changes nothing: the batch still becomes durable, or fails.
#[must_use = "nothing is durable before the ticket says so"]
pub struct Ticket {
    pub(crate) appended: Appended,
    pub(crate) answer: Receiver<Result<Appended, AppendError>>,
    pub(crate) rt: Arc<dyn Rt>,
}

impl Ticket {
    /// First and last offset, assigned when the append was queued. They are final unless the ticket fails.
    pub fn offsets(&self) -> std::ops::RangeInclusive<i64> {
        self.appended.first.0..=self.appended.last.0
    }

    /// Waits until the batch is on stable storage. Tickets resolve in the order of the appends.
    ///
    /// # Errors
    /// [`AppendError::NoSpace`] and other I/O errors before a sync: this batch and all that were queued after it are not
    /// in the log, and the log can still be used. [`AppendError::Fenced`]: the outcome is unknown.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call it again. The batch may become durable anyway.
    pub async fn durable(&self) -> Result<Appended, AppendError> {
        self.answer.get().await.unwrap_or(Err(AppendError::Closed))
    }

    /// As [`durable`](Ticket::durable), blocking this thread. To append one batch and wait for it,
    /// [`append_records_and_wait`](crate::MetadataLog::append_records_and_wait) is faster.
    ///
    /// # Errors
    /// Those of [`durable`](Ticket::durable).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn durable_blocking(&self) -> Result<Appended, AppendError> {
        block_on(&*self.rt, self.durable())
    }

    /// True if [`durable`](Ticket::durable) would answer at once.
    pub fn is_settled(&self) -> bool {
        self.answer.is_settled()
    }
}

impl fmt::Debug for Ticket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ticket")
            .field("appended", &self.appended)
            .field("is_settled", &self.is_settled())
            .finish()
    }
}
