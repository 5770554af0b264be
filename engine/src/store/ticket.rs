//! The completion handle of an append to a store.

use crate::log::ticket;
use crate::values::engine_error::EngineError;
use std::ops::Range;

/// A queued append: its place in the log, and the wait until it is durable.
///
/// Dropping a ticket does not cancel the append. If that append then fails, the next append, `flush`, or `close`
/// returns the failure.
#[derive(Debug)]
#[must_use = "nothing is durable before the ticket says so"]
pub struct Ticket {
    range: Range<u64>,
    /// `None` for an empty append.
    queued: Option<ticket::Ticket>,
}

impl Ticket {
    pub(crate) fn new(queued: ticket::Ticket) -> Ticket {
        Ticket {
            range: queued.appended.first.position()..queued.appended.end().position(),
            queued: Some(queued),
        }
    }

    pub(crate) fn empty(at: u64) -> Ticket {
        Ticket { range: at..at, queued: None }
    }

    /// The offsets of the records, or the indexes of the entries. They are final unless the append fails.
    pub fn range(&self) -> Range<u64> {
        self.range.clone()
    }

    /// Waits until the append is on stable storage. Tickets complete in the order of their appends, and appends
    /// that wait at the same time share one fsync. The ticket of an empty append is complete at once.
    ///
    /// # Errors
    /// After the kind [`Fenced`](crate::ErrorKind::Fenced), the next open shows whether the append is in the log.
    /// After any other error, such as a full disk, it is not, and neither are those that were queued after it.
    /// The log stays usable, and the next append takes their place.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call it again.
    #[doc(alias("fsync", "flush"))]
    pub async fn durable(&self) -> Result<(), EngineError> {
        if let Some(queued) = &self.queued {
            queued.durable().await?;
        }
        Ok(())
    }

    /// True if [`durable`](Ticket::durable) would return at once.
    pub fn is_settled(&self) -> bool {
        self.queued.as_ref().is_none_or(ticket::Ticket::is_settled)
    }
}
