//! Appends in the queue. Small ones that follow each other are one operation, with one buffer, one permit of the budget, and one
//! answer. So the lane and its callers pass little between their processors, however many appends a group has.
//!
//! The last operation in the queue is *open*: a caller adds its append to it, under the lock of the queue. That ends when the
//! lane takes it, or when anything else is queued.
//!
//! An append to the bare log stays one batch. The small appends of a `Leadership` share a batch (`shared_batch.rs`).

use crate::lane::shared::answer::{Answer, Outcome};
use crate::lane::shared::failure::Failed;
use crate::log_state::checked::BatchSummary;
use crate::sync::semaphore::Permit;
use crate::values::ids::Offset;
use crate::values::outcome::append::Appended;
use kraftlog_codecs::batch::BatchBuilder;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// An operation grows only up to this size. A reader that keeps one batch keeps the whole buffer, and a larger buffer would be new
/// memory from the kernel each time.
pub(super) const JOINED_BYTES_MAX: usize = 64 << 10;
/// A larger batch is not copied: it begins an operation, in the buffer of its caller.
const COPIED_BYTES_MAX: usize = 4 << 10;

/// One or more appends that follow each other.
pub(crate) struct AppendOp {
    /// Complete, checked batches with their final offsets. The lane takes them for the write.
    pub(crate) bytes: Vec<u8>,
    pub(crate) batches: Vec<BatchSummary>,
    pub(crate) calls: usize,
    /// The time of the first call.
    pub(crate) called: Duration,
    /// The offsets of all appends, and the epoch of the last batch.
    pub(crate) appended: Appended,
    /// [`Order::data_end`](crate::lane::shared::order::Order::data_end) before it.
    pub(crate) data_end_before: Offset,
    /// The first caller blocks its thread.
    pub(crate) blocks: bool,
    pub(super) kind: Kind,
    permit: Permit,
    /// `None` when the outcome is told.
    answer: Option<Arc<Answer>>,
}

/// How the calls of an operation map to its batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Each call has one batch.
    Batches,
    /// All calls share one batch, which has no header yet.
    SharedBatch,
    /// It can neither grow nor be divided: a sealed shared batch, the entries of one call, or the call of a follower, with what its leader has committed.
    Whole { high_watermark: Option<Offset> },
}

/// The first append of an operation.
pub(crate) struct FirstCall {
    pub(crate) appended: Appended,
    pub(crate) data_end_before: Offset,
    pub(crate) permit: Permit,
    pub(crate) time: Duration,
    pub(crate) blocks: bool,
    pub(crate) answer: Arc<Answer>,
}

/// What must be in one group and in one segment.
pub(crate) struct Part<'a> {
    /// Its place in the buffer.
    pub(crate) bytes: Range<usize>,
    pub(crate) batches: &'a [BatchSummary],
    pub(crate) calls: usize,
}

impl AppendOp {
    pub(crate) fn new(call: FirstCall, kind: Kind, bytes: Vec<u8>, batches: Vec<BatchSummary>) -> AppendOp {
        let FirstCall { appended, data_end_before, permit, time: called, blocks, answer } = call;
        let answer = Some(answer);
        AppendOp { bytes, batches, calls: 1, called, appended, data_end_before, blocks, kind, permit, answer }
    }

    /// True if [`add_batch`](AppendOp::add_batch) may add this one.
    #[inline]
    pub(crate) fn takes_batch(&self, batch: &BatchSummary) -> bool {
        let bytes = batch.header.size();
        self.kind == Kind::Batches
            && batch.epoch() == self.appended.epoch
            && bytes <= COPIED_BYTES_MAX
            && self.bytes.len() + bytes <= JOINED_BYTES_MAX
    }

    #[inline]
    pub(crate) fn add_batch(&mut self, permit: &mut Permit, bytes: &[u8], batch: BatchSummary) {
        if self.calls == 1 && self.bytes.len() <= COPIED_BYTES_MAX {
            // So no later call allocates under the lock. What stays unused is never touched, and `seal` frees it.
            self.bytes.reserve_exact(JOINED_BYTES_MAX - self.bytes.len());
            self.batches.reserve_exact(JOINED_BYTES_MAX / bytes.len());
        }
        self.add_call(batch.base()..batch.next(), permit);
        self.bytes.extend_from_slice(bytes);
        self.batches.push(batch);
    }

    /// Completes a shared batch, and frees unused space. Nothing can be added afterwards.
    pub(crate) fn seal(&mut self) {
        if self.kind == Kind::SharedBatch {
            let header = &mut self.batches[0].header;
            *header = BatchBuilder::resume(&mut self.bytes, header).finish();
            self.kind = Kind::Whole { high_watermark: None };
        }
        // The limit of the cache counts only the length.
        self.bytes.shrink_to_fit();
    }

    /// The answer, and the number of the last call in it.
    pub(crate) fn last_ticket(&self) -> (Arc<Answer>, usize) {
        (self.answer.clone().expect("an operation that is answered is gone"), self.calls - 1)
    }

    pub(crate) fn high_watermark(&self) -> Option<Offset> {
        if let Kind::Whole { high_watermark } = self.kind { high_watermark } else { None }
    }

    /// Its appends, or all of them as one part if they share a batch.
    pub(crate) fn parts(&self) -> impl Iterator<Item = Part<'_>> + Clone {
        let (batches, calls) =
            if self.kind == Kind::Batches { (1, 1) } else { (self.batches.len(), self.calls) };

        self.batches.chunks(batches).scan(0, move |end, batches| {
            let start = *end;
            *end += batches.iter().map(|batch| batch.header.size()).sum::<usize>();
            Some(Part { bytes: start..*end, batches, calls })
        })
    }

    /// Keeps the first `calls` appends, which are [parts](AppendOp::parts), and returns the others.
    pub(crate) fn split_off(&mut self, calls: usize) -> AppendOp {
        assert_eq!(self.kind, Kind::Batches, "only whole batches are divided");
        let batches = self.batches.split_off(calls);
        let bytes = self.bytes.split_off(self.batches.iter().map(|batch| batch.header.size()).sum());

        let appended = Appended { first: batches[0].base(), ..self.appended };
        self.appended.last = appended.first - 1;
        let last_data = self.batches.iter().rfind(|batch| !batch.header.is_control());

        AppendOp {
            permit: self.permit.split(bytes.len()),
            bytes,
            batches,
            calls: std::mem::replace(&mut self.calls, calls) - calls,
            called: self.called,
            appended,
            data_end_before: last_data.map_or(self.data_end_before, BatchSummary::next),
            blocks: self.blocks,
            kind: self.kind,
            answer: self.answer.clone(),
        }
    }

    /// Tells the callers. They find the space in the queue free.
    pub(crate) fn answer_durable(mut self) {
        self.release().outcomes.durable(self.appended.end());
    }

    /// As [`answer_durable`](AppendOp::answer_durable). All later appends fail, too.
    pub(crate) fn answer_failed(mut self, failed: &Arc<Failed>) {
        self.release().outcomes.end_others(Outcome::Failed(Arc::clone(failed)));
    }

    fn release(&mut self) -> Arc<Answer> {
        self.permit.shrink_to(0);
        self.answer.take().expect("an operation is answered once")
    }

    #[inline]
    pub(super) fn add_call(&mut self, offsets: Range<Offset>, permit: &mut Permit) {
        assert_eq!(offsets.start, self.appended.end(), "the appends of an operation have no gap");
        self.appended.last = offsets.end - 1;
        self.calls += 1;
        self.permit.absorb(permit);
    }
}

/// No caller waits for a lane that has ended.
impl Drop for AppendOp {
    fn drop(&mut self) {
        if let Some(answer) = &self.answer {
            answer.outcomes.end_others(Outcome::Abandoned);
        }
    }
}
