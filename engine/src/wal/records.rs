//! The stream of the records of a WAL.

use crate::store::handle::{Store, bound, translate_log_error};
use crate::store::records::for_each_record;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Fetched, Isolation};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::{FusedStream, Stream, StreamExt};
use kraftlog_codecs::secrets::Length;
use std::collections::VecDeque;
use std::fmt;
use std::ops::ControlFlow;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

/// The first read is small, because the caller may want only one record. Each later one is four times as large.
const READ_BYTES_MIN: usize = 4 << 10;
const READ_BYTES_MAX: usize = 1 << 20;

/// One record of a [`Wal`](crate::Wal).
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Record {
    /// Its offset. The next record has `offset + 1`.
    pub offset: u64,
    /// The bytes that were appended. They share a buffer with other records, so copy what you keep for long.
    pub bytes: Bytes,
}

/// The [`Stream`] that [`Wal::records_from`](crate::Wal::records_from) returns.
///
/// It ends after its first error. It borrows nothing, so it can move to another task, and it does not keep the WAL open.
#[must_use = "a stream reads nothing until it is polled"]
pub struct Records {
    store: Store,
    /// The offset of the next item, and the one at which the stream ends.
    next: Offset,
    end: Option<Offset>,
    buffered: VecDeque<Record>,
    read: Option<BoxFuture<'static, Result<Option<Fetched>, LogError>>>,
    read_bytes: usize,
    has_ended: bool,
}

impl Records {
    pub(super) fn new(store: &Store, from: Offset) -> Records {
        Records {
            store: Store { log: store.log.for_lane() },
            next: from,
            end: None,
            buffered: VecDeque::new(),
            read: None,
            read_bytes: READ_BYTES_MIN,
            has_ended: false,
        }
    }

    /// Ends the stream before the offset `end`. With [`offsets().end`](crate::Wal::offsets), it returns the records
    /// that exist now, and waits for no new ones.
    pub fn until(mut self, end: u64) -> Records {
        self.end = Some(bound(end));
        self
    }

    /// The next record. It waits if there is none yet. `None` at the end of the stream.
    ///
    /// # Cancel safety
    /// Dropping the future loses no record.
    pub async fn next(&mut self) -> Option<Result<Record, EngineError>> {
        StreamExt::next(self).await
    }

    fn poll_record(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<Record>, EngineError>> {
        loop {
            // Also for a buffered record, so that the result does not depend on the size of a read.
            let ends = self.store.log.ends();
            if self.next < ends.start {
                let purged = LogError::OutOfRange { offset: self.next, start: ends.start, end: ends.end };
                return Poll::Ready(Err(translate_log_error(purged)));
            }
            if let Some(record) = self.buffered.pop_front() {
                self.next = self.next + 1;
                return Poll::Ready(Ok(Some(record)));
            }

            let read = self
                .read
                .get_or_insert_with(|| Box::pin(read(self.store.clone(), self.next, self.read_bytes)));
            let fetched = ready!(read.as_mut().poll(context));
            self.read = None;
            self.read_bytes = READ_BYTES_MAX.min(4 * self.read_bytes);

            let Some(fetched) = fetched.map_err(translate_log_error)? else { return Poll::Ready(Ok(None)) };
            let _ = for_each_record(&fetched, self.next..fetched.next, |offset, _, bytes| {
                self.buffered.push_back(Record { offset: offset.position(), bytes });
                ControlFlow::Continue(())
            })?;
        }
    }
}

impl Stream for Records {
    type Item = Result<Record, EngineError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let is_at_end = self.end.is_some_and(|end| self.next >= end);
        let item =
            if self.has_ended || is_at_end { None } else { ready!(self.poll_record(context)).transpose() };

        self.has_ended = !matches!(item, Some(Ok(_)));
        Poll::Ready(item)
    }
}

impl FusedStream for Records {
    fn is_terminated(&self) -> bool {
        self.has_ended
    }
}

/// Waits until the record at `from` is durable, and reads its batch and the following ones. `None` if the WAL was
/// closed without that record.
async fn read(store: Store, from: Offset, bytes_max: usize) -> Result<Option<Fetched>, LogError> {
    let (log, queued) = (&store.log, store.queued_range());
    if from > queued.end {
        return Err(LogError::OutOfRange { offset: from, start: queued.start, end: queued.end });
    }

    let read = async {
        log.wait_unless_fenced::<LogError>(from + 1, |ends| ends.high_watermark > from).await?;
        log.read(from, Isolation::Committed, bytes_max).await
    };
    match read.await {
        Err(LogError::Closed) => log.read_after_close(from, READ_BYTES_MAX).await,
        read => read.map(Some),
    }
}

impl fmt::Debug for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Record")
            .field("offset", &self.offset)
            .field("bytes", &Length::of(&self.bytes))
            .finish()
    }
}

impl fmt::Debug for Records {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Records").field("next", &self.next).finish_non_exhaustive()
    }
}
