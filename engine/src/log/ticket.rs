//! What an append returns at once, and the waits until it can be read and is durable.

use crate::lane::shared::answer::{Answer, Outcome};
use crate::log_state::watch::Watch;
use crate::sync::blocking::block_on;
use crate::sync::{AtomicBool, Ordering};
use crate::values::outcome::append::{AppendError, Appended};
use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

/// The offsets of an append, and the wait until they are durable.
///
/// Dropping a ticket does not cancel the append. If it fails and no caller receives that, the next `flush` or `close` reports it, or the log refuses the
/// next append of the leader with [`AppendError::EarlierFailed`], because its records may need those that are missing.
#[must_use = "nothing is durable before the ticket says so"]
pub struct Ticket {
    pub(crate) appended: Appended,
    answer: Arc<Answer>,
    /// Among the appends that share the answer.
    number: usize,
    has_returned_error: AtomicBool,
}

impl Ticket {
    #[inline]
    pub(super) fn new(appended: Appended, (answer, number): (Arc<Answer>, usize)) -> Ticket {
        Ticket { appended, answer, number, has_returned_error: AtomicBool::new(false) }
    }

    /// First and last offset, assigned when the append was queued. They are final unless the ticket fails.
    pub fn offsets(&self) -> std::ops::RangeInclusive<i64> {
        self.appended.first.0..=self.appended.last.0
    }

    /// Waits until the batch is on stable storage. Tickets resolve in the order of the appends.
    ///
    /// # Errors
    /// [`AppendError::NoSpace`] and other I/O errors before a sync: this batch and all that were queued after it are not
    /// in the log, and the leader can append again from now on. [`AppendError::Fenced`]: the outcome is unknown.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call it again. The batch may become durable anyway.
    #[doc(alias("fsync", "fdatasync", "flush", "RWF_DSYNC"))]
    pub async fn durable(&self) -> Result<Appended, AppendError> {
        match self.answer.outcomes.wait(self.number, self.appended.end()).await {
            Outcome::Durable => Ok(self.appended),
            Outcome::Failed(failed) => {
                Err(failed.deliver(self.appended, !self.has_returned_error.swap(true, Ordering::AcqRel)))
            }
            Outcome::Abandoned => Err(self.answer.ending.reason().await.into()),
        }
    }

    /// As [`durable`](Ticket::durable), blocking this thread. To append one batch and wait for it,
    /// [`append_records_and_wait`](crate::MetadataLog::append_records_and_wait) is faster.
    ///
    /// # Errors
    /// Those of [`durable`](Ticket::durable).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn durable_blocking(&self) -> Result<Appended, AppendError> {
        block_on(&*self.answer.rt, self.durable())
    }

    /// Waits until the batch can be read: then the log ends after it, and an uncommitted read returns it. Its write and sync may still run,
    /// and may fail, so **acknowledge nothing** before [`durable`](Ticket::durable).
    ///
    /// A batch is written after the sync of the group before it.
    ///
    /// # Errors
    /// Those of [`durable`](Ticket::durable).
    ///
    /// # Panics
    /// If `watch` belongs to another log, or to an earlier open of this one.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing; call it again.
    pub async fn readable(&self, watch: &Watch) -> Result<Appended, AppendError> {
        assert!(watch.log() == self.answer.log, "the ticket and the watch belong to different logs");

        let mut reached = pin!(watch.reaches(self.appended.end()));
        let mut durable = pin!(self.durable());

        poll_fn(|context| {
            // The ticket is asked last. If it has failed, a later append may have got its offsets.
            let has_reached = reached.as_mut().poll(context);
            match (durable.as_mut().poll(context), has_reached) {
                (Poll::Ready(answer), _) => Poll::Ready(answer),
                (_, Poll::Ready(true)) => Poll::Ready(Ok(self.appended)),
                (_, Poll::Ready(false)) => Poll::Ready(Err(self
                    .answer
                    .ending
                    .get()
                    .cloned()
                    .map_or(AppendError::Closed, AppendError::from))),
                (_, Poll::Pending) => Poll::Pending,
            }
        })
        .await
    }

    /// True if [`durable`](Ticket::durable) would answer at once.
    pub fn is_settled(&self) -> bool {
        self.answer.outcomes.get(self.appended.end()).is_some()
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
