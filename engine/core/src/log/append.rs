//! Appending: as leader, and at given offsets. A follower queues its batches with the same step (`append_as_follower.rs`).
//!
//! Batches are checked on the caller's thread. Offsets are assigned in the same step in which a batch is queued, so the
//! order of calls is the order in the log. Base offset and leader epoch are not covered by the CRC and are patched in
//! place. Nothing is durable before the ticket says so.

use crate::contents::checked::Summaries;
use crate::files::steps::now_ms;
use crate::lane::shared::failure::{KnownFailures, Outcome};
use crate::lane::shared::ops::{AnswerTo, AppendOp, LogOp};
use crate::lane::shared::order::Order;
use crate::lane::shared::state::BorrowedLane;
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::LeaderBatch;
use crate::log::ticket::Ticket;
use crate::sync::blocking::block_on;
use crate::sync::budget::Share;
use crate::sync::oneshot::{Receiver, oneshot};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::{AppendError, Appended};
use crate::values::outcome::epoch::LeaderChangeError;
use kraftlog_codecs::batch::patch_offset_and_epoch;
use std::sync::Arc;

/// Space in the queue for one append. Dropping it unused gives the space back.
#[derive(Debug)]
#[must_use = "a permit holds space in the queue"]
pub struct Permit {
    share: Share,
}

impl Permit {
    /// Number of bytes that may be appended with it.
    pub fn bytes(&self) -> usize {
        self.share.bytes()
    }
}

/// A leader's call: its epoch, and the failures that were received when it began.
#[derive(Clone, Copy)]
pub(crate) struct AsLeader {
    epoch: Epoch,
    known: KnownFailures,
}

/// Who commits an append whose caller waits for it.
pub(super) enum Queued<'a> {
    /// The log lane.
    Ticket(Ticket),
    /// The caller, with the lane that it has borrowed.
    Borrowed(BorrowedLane<'a>),
}

impl MetadataLog {
    /// Queues one batch as leader of `epoch`, after all earlier calls, and returns its offsets immediately. Base offset
    /// and epoch of the given batch do not matter; they are replaced.
    ///
    /// Nothing is durable on return; wait for [`Ticket::durable`]. Batches that wait at the same time share one sync.
    ///
    /// # Errors
    /// [`AppendError::WrongEpoch`] if this log does not lead `epoch`; [`AppendError::QueueFull`] if too much is queued
    /// (see [`reserve`](MetadataLog::reserve)); [`AppendError::EarlierFailed`] if an append has failed, and no caller had received that
    /// failure when this call began. The log is unchanged after any error.
    pub fn append_as_leader(&self, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, AppendError> {
        let leader = self.as_leader(epoch);
        let batch = self.check_leader_batch(batch)?;
        let share = self.take_share(batch.bytes.len())?;
        self.queue_as_leader(share, leader, batch, |_| Ok(()))
    }

    /// Builds one batch of encoded metadata records, with the time of the runtime's clock, and appends it as
    /// [`append_as_leader`](MetadataLog::append_as_leader) does.
    ///
    /// # Errors
    /// Those of [`append_as_leader`](MetadataLog::append_as_leader); [`AppendError::BadRecord`] with the number of the
    /// record that is not valid.
    pub fn append_records<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Ticket, AppendError> {
        let leader = self.as_leader(epoch);
        let batch = self.build(epoch, records)?;
        let share = self.take_share(batch.bytes.len())?;
        self.queue_as_leader(share, leader, batch, |_| Ok(()))
    }

    /// As [`append_records`](MetadataLog::append_records), but waits for space in the queue instead of failing with
    /// [`AppendError::QueueFull`]. Returns when the batch is queued.
    ///
    /// # Errors
    /// Those of [`append_records`](MetadataLog::append_records).
    ///
    /// # Cancel safety
    /// Dropping the future before it returns appends nothing.
    pub async fn append_records_when_possible<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Ticket, AppendError> {
        self.append_records_if(self.as_leader(epoch), records, |_| Ok(())).await
    }

    /// As [`append_records_when_possible`](MetadataLog::append_records_when_possible), but only if the metadata records of the log still
    /// end at `end`, with all that is queued. Use it for records that were computed from the state at that offset, or that continue a
    /// transaction, if other tasks can append too.
    ///
    /// `end` is the end of the caller's last append, or of what it has replayed. Control batches that this leader has queued since then,
    /// such as a change of the voters, may come in between.
    ///
    /// After a failed append, other records can end at its offset. The call refuses that `end` until the ticket of the failed append has
    /// returned its error. If you have dropped that ticket, this `end` stays refused in this epoch. So to go on after a failure, keep your
    /// tickets, and wait for each one.
    ///
    /// ```
    /// # extern crate kraftlog_core as kraftlog;
    /// # use kraftlog::{AppendError, Epoch, LogConfig, MetadataDir, MetadataLog};
    /// # let temporary = tempfile::tempdir()?;
    /// # let dir = MetadataDir::open_blocking(temporary.path(), kraftlog::io::BackendChoice::Portable)?;
    /// # let (log, _) = MetadataLog::open_blocking(dir, LogConfig::default())?;
    /// # let (epoch, records) = (Epoch(1), [[1u8, 20, 0, 0]]);
    /// # log.initialize_leader_epoch_blocking(epoch)?;
    /// # kraftlog::io::rt::block_on(async {
    /// let end = log.end_offset();
    /// log.append_records_after(epoch, end, records).await?.durable().await?;
    ///
    /// let late = log.append_records_after(epoch, end, records).await;
    /// assert!(matches!(late, Err(AppendError::OtherEnd { .. })));
    /// # Ok::<(), AppendError>(())
    /// # })?;
    /// # log.close_blocking()?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`AppendError::OtherEnd`], [`AppendError::AmbiguousEnd`], and those of [`append_records`](MetadataLog::append_records).
    ///
    /// # Cancel safety
    /// Dropping the future before it returns appends nothing.
    pub async fn append_records_after<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        end: Offset,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Ticket, AppendError> {
        // What the caller learns while this call waits comes too late. A failure after the first line gives `EarlierFailed`.
        let leader = self.as_leader(epoch);
        let unambiguous = self.shared().failures_received.check_end(epoch, end);

        self.append_records_if(leader, records, |order| order.check_ends_at(end).and(unambiguous)).await
    }

    /// As [`append_records`](MetadataLog::append_records), and blocks this thread until the batch is durable. If the queue is
    /// full, it waits for space first.
    ///
    /// This is faster than to wait for a ticket: if the log has nothing else to do, this thread writes the batch itself.
    ///
    /// # Errors
    /// Those of [`append_records`](MetadataLog::append_records) and [`Ticket::durable`].
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn append_records_and_wait<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Appended, AppendError> {
        let leader = self.as_leader(epoch);
        let batch = self.build(epoch, records)?;
        block_on(&*self.shared().rt, self.append_until_durable(leader, batch))
    }

    /// As [`append_records_and_wait`](MetadataLog::append_records_and_wait), with one complete batch.
    ///
    /// # Errors
    /// Those of [`append_as_leader`](MetadataLog::append_as_leader) and [`Ticket::durable`].
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn append_and_wait(&self, epoch: Epoch, batch: Vec<u8>) -> Result<Appended, AppendError> {
        let leader = self.as_leader(epoch);
        let batch = self.check_leader_batch(batch)?;
        block_on(&*self.shared().rt, self.append_until_durable(leader, batch))
    }

    /// As [`append_records_when_possible`](MetadataLog::append_records_when_possible), if `allow` accepts the place of the batch
    /// in the order of all appends.
    pub(crate) async fn append_records_if<R: AsRef<[u8]>, E: From<AppendError>>(
        &self,
        leader: AsLeader,
        records: impl IntoIterator<Item = R>,
        allow: impl FnOnce(&Order) -> Result<(), E>,
    ) -> Result<Ticket, E> {
        let batch = self.build(leader.epoch, records)?;
        let permit = self.reserve(batch.bytes.len()).await;
        self.queue_as_leader(permit.share, leader, batch, allow)
    }

    /// To be called first, before the call waits for anything.
    pub(crate) fn as_leader(&self, epoch: Epoch) -> AsLeader {
        AsLeader { epoch, known: self.shared().failures_received.now() }
    }

    /// Makes the checks of [`append_records_if`](MetadataLog::append_records_if), and appends nothing.
    pub(crate) fn check_may_append<E: From<AppendError>>(
        &self,
        leader: AsLeader,
        allow: impl FnOnce(&Order) -> Result<(), E>,
    ) -> Result<(), E> {
        self.check_writable()?;
        self.shared().log_queue.with(|order, _| {
            order.check_leads(leader.epoch, leader.known)?;
            allow(order)
        })
    }

    /// For a call that may end without an append, and must still tell that the log has stopped.
    pub(crate) fn check_writable(&self) -> Result<(), AppendError> {
        self.shared().check_open()?;
        self.shared().fenced().map_or(Ok(()), |fenced| Err(fenced.clone().into()))
    }

    /// One batch of encoded records.
    fn build<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = R>,
    ) -> Result<LeaderBatch, AppendError> {
        LeaderBatch::build(&self.shared().config, epoch, self.now_ms(), records)
    }

    /// Waits for `bytes` of space in the queue, for one append. Callers are served in the order of their calls. The wait ends
    /// with the close of the log, and the permit then has no bytes.
    ///
    /// # Cancel safety
    /// Dropping the future takes no space.
    pub async fn reserve(&self, bytes: usize) -> Permit {
        Permit { share: self.shared().budget.take(bytes).await }
    }

    /// As [`reserve`](MetadataLog::reserve), blocking this thread.
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn reserve_blocking(&self, bytes: usize) -> Permit {
        block_on(&*self.shared().rt, self.reserve(bytes))
    }

    /// As [`append_as_leader`](MetadataLog::append_as_leader), in space that was reserved before. If the batch is larger
    /// than the permit, more space is taken if there is some.
    ///
    /// A failure that any caller has received before this call does not refuse it, also if the permit is older.
    ///
    /// # Errors
    /// Those of [`append_as_leader`](MetadataLog::append_as_leader).
    pub fn try_append(&self, permit: Permit, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, AppendError> {
        let leader = self.as_leader(epoch);
        let batch = self.check_leader_batch(batch)?;
        let bytes = batch.bytes.len();

        let mut share = permit.share;
        if share.bytes() >= bytes {
            share.shrink_to(bytes);
        } else {
            drop(share);
            share = self.take_share(bytes)?;
        }
        self.queue_as_leader(share, leader, batch, |_| Ok(()))
    }

    /// Appends the first batch of an epoch.
    pub(crate) fn append_first(&self, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, LeaderChangeError> {
        let batch = self.check_leader_batch(batch)?;
        let share = self.take_share(batch.bytes.len())?;
        self.queue_as_leader(share, self.as_leader(epoch), batch, |order| match order.leading {
            Some(leading) if leading.start != order.next => {
                Err(LeaderChangeError::NotFirst { epoch, start: leading.start, end: order.next })
            }
            _ => Ok(()),
        })
    }

    fn queue_as_leader<E: From<AppendError>>(
        &self,
        share: Share,
        leader: AsLeader,
        batch: LeaderBatch,
        allow: impl FnOnce(&Order) -> Result<(), E>,
    ) -> Result<Ticket, E> {
        self.queue(share, None, |order| place_as_leader(order, leader, batch, allow))
    }

    /// Queues a batch that continues the records up to `end`, and returns its own end. It gets no ticket, and
    /// the lane may join it with its neighbours.
    #[cfg(feature = "loader")]
    pub(crate) fn queue_for_leadership(
        &self,
        share: Share,
        epoch: Epoch,
        end: Offset,
        batch: LeaderBatch,
    ) -> Result<Offset, AppendError> {
        let leader = self.as_leader(epoch);
        let step = self.queue_step(share, None, |order| {
            place_as_leader(order, leader, batch, |order| order.check_ends_at(end))
        });

        let answer = AnswerTo::Leadership { joined_calls: Vec::new() };
        let queued = self.shared().log_queue.push_with(|order| step(order, answer));
        Ok(queued.map_err(|refused| refused.0)?.end())
    }

    /// Queues one batch at the offset that the caller assigned, for callers that number records themselves and decide
    /// themselves who may append: this call does not look at `quorum-state`. Offset and epoch of the batch are replaced.
    ///
    /// # Errors
    /// [`AppendError::Gap`] or [`AppendError::Overlap`] if `base` is not the log end (after all that is queued),
    /// [`AppendError::EpochGoesDown`] if `epoch` is below the newest one. [`AppendError::EarlierFailed`] as for
    /// [`append_as_leader`](MetadataLog::append_as_leader).
    pub fn append_at(&self, base: Offset, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, AppendError> {
        let known = self.shared().failures_received.now();
        let batch = self.check_leader_batch(batch)?;
        let share = self.take_share(batch.bytes.len())?;
        self.queue(share, None, |order| {
            check_place(order.next, order.last_epoch, base, epoch)?;
            if self.shared().config.is_alone && epoch > order.last_epoch {
                return Err(AppendError::Alone);
            }
            // A caller that has truncated the log knows what became of its appends.
            if let Some(failure) = &order.failure
                && !matches!(**failure.error(), AppendError::Truncated)
            {
                failure.refuse_if_unknown(epoch, known)?;
            }
            place(batch, base, epoch)
        })
    }

    /// Queues checked batches; `place` decides on their offsets in the same step.
    pub(super) fn queue<E: From<AppendError>>(
        &self,
        share: Share,
        high_watermark: Option<Offset>,
        place: impl FnOnce(&mut Order) -> Result<(Vec<u8>, Summaries), E>,
    ) -> Result<Ticket, E> {
        let (sender, receiver) = oneshot();
        let step = self.queue_step(share, high_watermark, place);
        let queued = self.shared().log_queue.push_with(|order| step(order, AnswerTo::Ticket(sender)));
        Ok(self.ticket(queued.map_err(|refused| refused.0)?, receiver))
    }

    /// Queues the batch of a caller that waits for it. If the log lane sleeps, the caller gets it, and must let it serve the queue.
    pub(super) fn queue_or_borrow<E: From<AppendError>>(
        &self,
        share: Share,
        place: impl FnOnce(&mut Order) -> Result<(Vec<u8>, Summaries), E>,
    ) -> Result<Queued<'_>, E> {
        let step = self.queue_step(share, None, place);
        let mut receiver = None;
        let queued = self.shared().log_queue.push_and_borrow_with(|order, is_borrowed| {
            if is_borrowed {
                return step(order, AnswerTo::Borrower);
            }
            let (sender, new) = oneshot();
            receiver = Some(new);
            step(order, AnswerTo::BlockedThread(sender))
        });
        match (queued.map_err(|refused| refused.0)?, receiver) {
            ((_, Some(lane)), _) => Ok(Queued::Borrowed(lane)),
            ((appended, None), Some(receiver)) => Ok(Queued::Ticket(self.ticket(appended, receiver))),
            ((_, None), None) => unreachable!("a caller without the lane has a ticket"),
        }
    }

    fn ticket(&self, appended: Appended, receiver: Receiver<Outcome>) -> Ticket {
        let shared = self.shared();
        Ticket {
            appended,
            answer: receiver,
            ending: Arc::clone(&shared.ending),
            rt: Arc::clone(&shared.rt),
            log: shared.contents.identity(),
        }
    }

    /// The step in which batches get their offsets and are queued.
    fn queue_step<E: From<AppendError>>(
        &self,
        share: Share,
        high_watermark: Option<Offset>,
        place: impl FnOnce(&mut Order) -> Result<(Vec<u8>, Summaries), E>,
    ) -> impl FnOnce(&mut Order, AnswerTo) -> Result<(LogOp, Appended), Refused<E>> {
        let shared = self.shared();
        let called = shared.rt.monotonic();
        move |order, answer| {
            if let Some(fenced) = shared.fenced() {
                return Err(Refused(AppendError::Fenced(fenced.clone()).into()));
            }
            if order.holds > 0 {
                return Err(Refused(AppendError::Truncated.into()));
            }
            let (bytes, batches) = place(order).map_err(Refused)?;
            let appended = Appended {
                first: batches.first().base(),
                last: batches.last().next() - 1,
                epoch: batches.last().epoch(),
            };
            let data_end_before = order.data_end;
            order.next = batches.last().next();
            if batches.iter().any(|batch| !batch.header.is_control()) {
                order.data_end = order.next;
            }
            order.last_epoch = order.last_epoch.max(appended.epoch);
            // After a batch of a newer epoch, no batch of the old one may follow, or no open would accept the log.
            order.leading = order.leading.filter(|leading| leading.epoch >= order.last_epoch);
            let bytes = order.small_batches.pack(bytes);
            let op =
                AppendOp { bytes, batches, appended, data_end_before, high_watermark, share, called, answer };
            Ok((LogOp::Append(op), appended))
        }
    }

    pub(crate) fn take_share(&self, bytes: usize) -> Result<Share, AppendError> {
        let budget = &self.shared().budget;
        budget
            .try_take(bytes)
            .ok_or_else(|| AppendError::QueueFull { waiting: budget.used(), limit: budget.limit() })
    }

    /// Checks a batch that this node wrote.
    pub(super) fn check_leader_batch(&self, bytes: Vec<u8>) -> Result<LeaderBatch, AppendError> {
        LeaderBatch::check(&self.shared().config, bytes)
    }

    /// Wall clock in milliseconds, as in batches.
    pub(crate) fn now_ms(&self) -> i64 {
        now_ms(&*self.shared().rt)
    }
}

/// An error of the caller's type, or a closed queue.
struct Refused<E>(E);

impl<E: From<AppendError>> From<crate::values::error::QueueClosed> for Refused<E> {
    fn from(closed: crate::values::error::QueueClosed) -> Refused<E> {
        Refused(AppendError::from(closed).into())
    }
}

/// Gives a batch of the leader the next offset, if `allow` accepts it.
pub(super) fn place_as_leader<E: From<AppendError>>(
    order: &Order,
    leader: AsLeader,
    batch: LeaderBatch,
    allow: impl FnOnce(&Order) -> Result<(), E>,
) -> Result<(Vec<u8>, Summaries), E> {
    order.check_leads(leader.epoch, leader.known)?;
    allow(order)?;
    Ok(place(batch, order.next, leader.epoch)?)
}

/// Gives one batch its offset and epoch.
fn place(batch: LeaderBatch, base: Offset, epoch: Epoch) -> Result<(Vec<u8>, Summaries), AppendError> {
    let LeaderBatch { mut bytes, summary } = batch;
    if base.0.checked_add(i64::from(summary.header.records_count)).is_none() {
        return Err(AppendError::OffsetsUsedUp { end: base });
    }

    patch_offset_and_epoch(&mut bytes, base.0, epoch.0);
    let mut batches = Summaries::new(summary);
    batches.place(base, epoch);
    Ok((bytes, batches))
}

/// Whether a batch of `epoch` at the offset `base` continues a log that ends at `end` in the epoch `last`.
pub(super) fn check_place(end: Offset, last: Epoch, base: Offset, epoch: Epoch) -> Result<(), AppendError> {
    match base.cmp(&end) {
        std::cmp::Ordering::Greater => Err(AppendError::Gap { given: base, end }),
        std::cmp::Ordering::Less => Err(AppendError::Overlap { given: base, end }),
        std::cmp::Ordering::Equal if epoch < last => {
            Err(AppendError::EpochGoesDown { given: epoch, last, offset: base })
        }
        std::cmp::Ordering::Equal => Ok(()),
    }
}
