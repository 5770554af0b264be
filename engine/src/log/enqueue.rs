//! The step in which an append gets its offsets and its place in the queue. It runs under the lock of the queue, so the order of
//! the calls is the order in the log. Base offset and leader epoch are not covered by the CRC, and are patched in place.

use crate::lane::shared::answer::{Answer, Outcomes};
use crate::lane::shared::appends::{AppendOp, FirstCall, Kind};
use crate::lane::shared::ops::LogOp;
use crate::lane::shared::order::Order;
use crate::lane::shared::shared_batch::SmallRecords;
use crate::lane::shared::state::{BorrowedLane, Shared};
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::LeaderBatch;
use crate::log::ticket::Ticket;
use crate::log_state::checked::BatchSummary;
use crate::sync::semaphore::Permit;
use crate::values::error::QueueClosed;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::{AppendError, Appended};
use kraftlog_codecs::batch::patch_offset_and_epoch;
use std::collections::VecDeque;
use std::sync::Arc;

/// The end of the queue, while one call has its lock.
pub(super) struct Tail<'a> {
    pub(super) order: &'a mut Order,
    waiting: &'a mut VecDeque<LogOp>,
    shared: &'a Shared,
    /// The queue takes its bytes. After a refusal, the caller gives them back.
    permit: &'a mut Permit,
    /// The caller blocks its thread.
    blocks: bool,
}

/// An error of the caller's type, or a closed queue.
struct Refused<E>(E);

impl<E: From<AppendError>> From<QueueClosed> for Refused<E> {
    fn from(closed: QueueClosed) -> Refused<E> {
        Refused(AppendError::from(closed).into())
    }
}

impl MetadataLog {
    /// Calls `push` if the log takes appends. `push` must not drop anything that uses the queue.
    #[inline]
    pub(super) fn enqueue<R, E: From<AppendError>>(
        &self,
        mut permit: Permit,
        push: impl FnOnce(&mut Tail<'_>) -> Result<R, E>,
    ) -> Result<R, E> {
        let (shared, permit) = (&**self.shared(), &mut permit);
        let pushed = shared
            .log_queue
            .change(|order, waiting| Tail { order, waiting, shared, permit, blocks: false }.run(push));
        pushed.map_err(|refused| refused.0)
    }

    /// As [`enqueue`](MetadataLog::enqueue), for a caller that blocks. If the log lane sleeps, the caller gets it, and must let it
    /// serve the queue.
    pub(super) fn enqueue_and_borrow(
        &self,
        mut permit: Permit,
        push: impl FnOnce(&mut Tail<'_>) -> Result<Ticket, AppendError>,
    ) -> Result<(Ticket, Option<BorrowedLane<'_>>), AppendError> {
        let (shared, permit) = (&**self.shared(), &mut permit);
        let pushed = shared.log_queue.change_and_borrow(|order, waiting| {
            Tail { order, waiting, shared, permit, blocks: true }.run(push)
        });
        pushed.map_err(|refused| refused.0)
    }
}

impl Tail<'_> {
    /// Gives one batch the next offsets and this epoch. It copies a small batch, and takes the buffer of a large one.
    #[inline]
    pub(super) fn push_batch(
        &mut self,
        batch: &mut LeaderBatch,
        epoch: Epoch,
    ) -> Result<Ticket, AppendError> {
        let LeaderBatch { bytes, summary } = batch;
        let appended = self.next_offsets(summary.header.records_count, epoch)?;
        patch_offset_and_epoch(bytes, appended.first.0, epoch.0);
        (summary.header.base_offset, summary.header.leader_epoch) = (appended.first.0, epoch.0);

        let data_end_before = self.order.append(appended, !summary.header.is_control());
        if let Some(LogOp::Append(open)) = self.waiting.back_mut()
            && open.takes_batch(summary)
        {
            open.add_batch(self.permit, bytes, summary.clone());
            return Ok(Ticket::new(appended, open.last_ticket()));
        }

        let call = self.first_call(appended, data_end_before);
        Ok(self.push_new(AppendOp::new(call, Kind::Batches, std::mem::take(bytes), vec![summary.clone()])))
    }

    /// Queues batches that have their offsets. There is at least one.
    pub(super) fn push_placed(
        &mut self,
        bytes: Vec<u8>,
        batches: Vec<BatchSummary>,
        high_watermark: Option<Offset>,
    ) -> Ticket {
        let (first, last) = (&batches[0], &batches[batches.len() - 1]);
        let appended = Appended { first: first.base(), last: last.next() - 1, epoch: last.epoch() };
        let data_end_before =
            self.order.append(appended, batches.iter().any(|batch| !batch.header.is_control()));

        let call = self.first_call(appended, data_end_before);
        self.push_new(AppendOp::new(call, Kind::Whole { high_watermark }, bytes, batches))
    }

    /// Adds the records to the open batch, or begins one. Returns their end.
    pub(super) fn push_records<'v>(
        &mut self,
        records: SmallRecords<impl ExactSizeIterator<Item = &'v [u8]>>,
        epoch: Epoch,
    ) -> Result<Offset, AppendError> {
        let appended = self.next_offsets(records.values.len() as i32, epoch)?;
        let data_end_before = self.order.append(appended, true);

        if let Some(LogOp::Append(open)) = self.waiting.back_mut()
            && open.takes_records(&records, appended, &self.shared.config)
        {
            open.add_records(self.permit, records);
        } else {
            let call = self.first_call(appended, data_end_before);
            self.waiting.push_back(LogOp::Append(AppendOp::with_shared_batch(call, records)));
        }
        Ok(appended.end())
    }

    #[inline]
    fn run<R, E: From<AppendError>>(
        &mut self,
        push: impl FnOnce(&mut Tail<'_>) -> Result<R, E>,
    ) -> Result<R, Refused<E>> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(Refused(AppendError::Fenced(fenced.clone()).into()));
        }
        if self.order.holds > 0 {
            return Err(Refused(AppendError::Truncated.into()));
        }
        push(self).map_err(Refused)
    }

    #[inline]
    fn next_offsets(&self, records: i32, epoch: Epoch) -> Result<Appended, AppendError> {
        let first = self.order.next;
        let Some(end) = first.0.checked_add(i64::from(records)) else {
            return Err(AppendError::OffsetsUsedUp { end: first });
        };
        Ok(Appended { first, last: Offset(end - 1), epoch })
    }

    fn first_call(&mut self, appended: Appended, data_end_before: Offset) -> FirstCall {
        let shared = self.shared;
        let answer = Arc::new(Answer {
            outcomes: Outcomes::new(),
            ending: Arc::clone(&shared.ending),
            rt: Arc::clone(&shared.rt),
            log: shared.log_state.identity(),
        });

        FirstCall {
            appended,
            data_end_before,
            permit: self.permit.take(),
            time: shared.rt.monotonic(),
            blocks: self.blocks,
            answer,
        }
    }

    fn push_new(&mut self, op: AppendOp) -> Ticket {
        let ticket = Ticket::new(op.appended, op.last_ticket());
        self.waiting.push_back(LogOp::Append(op));
        ticket
    }
}
