//! Appending: as leader, and at given offsets. A follower's append is in `append_as_follower.rs`.
//!
//! Batches are built and checked on the caller's thread, and then get their offsets (`enqueue.rs`). Nothing is durable before the
//! ticket says so.
//!
//! Unlike Kafka, the log refuses a batch after a gap, so that two logs can be compared by their ends. Without
//! `check_records`, a value may be empty. Kafka's tools read it, but its Raft client does not.

use crate::files::steps::now_ms;
use crate::lane::shared::failure::KnownFailures;
use crate::lane::shared::order::Order;
use crate::log::enqueue::Tail;
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::LeaderBatch;
use crate::log::ticket::Ticket;
use crate::sync::blocking::block_on;
use crate::sync::semaphore::Permit;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::{AppendError, Appended};
use crate::values::outcome::election_error::ElectionError;

/// A leader's call: its epoch, and the failures that were received when it began.
#[derive(Clone, Copy)]
pub(crate) struct AsLeader {
    epoch: Epoch,
    known: KnownFailures,
}

impl AsLeader {
    pub(super) fn check(self, order: &Order) -> Result<(), AppendError> {
        order.check_leads(self.epoch, self.known)
    }

    /// Gives a batch of the leader the next offset, if `allow` accepts it.
    #[inline]
    pub(super) fn push<E: From<AppendError>>(
        self,
        tail: &mut Tail<'_>,
        batch: &mut LeaderBatch,
        allow: impl FnOnce(&Order) -> Result<(), E>,
    ) -> Result<Ticket, E> {
        self.check(tail.order)?;
        allow(tail.order)?;
        Ok(tail.push_batch(batch, self.epoch)?)
    }
}

impl MetadataLog {
    /// Queues one batch of encoded records as leader of `epoch`, after all earlier calls, and returns its offsets immediately. The
    /// records survive a crash together, or not at all.
    ///
    /// Nothing is durable on return; wait for [`Ticket::durable`]. Batches that wait at the same time share one sync.
    ///
    /// # Errors
    /// [`AppendError::WrongEpoch`] if this log does not lead `epoch`; [`AppendError::QueueFull`] if too much is queued;
    /// [`AppendError::EarlierFailed`] if an append has failed, and no caller had received that failure when this call began;
    /// [`AppendError::BadRecord`] with the number of a record that is not valid. The log is unchanged after any error.
    pub fn append_records<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Ticket, AppendError> {
        let leader = self.as_leader(epoch);
        let mut batch = self.build(epoch, records)?;
        let permit = self.take_permit(batch.bytes.len())?;
        self.queue_as_leader(permit, leader, &mut batch, |_| Ok(()))
    }

    /// As [`append_records`](MetadataLog::append_records), but waits for space in the queue instead of failing with
    /// [`AppendError::QueueFull`]. Returns when the batch is queued.
    ///
    /// Like each append that waits for space, it reads and checks the records only when no earlier call waits.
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
    /// # use kraftlog::{Epoch, LogConfig, MetadataLog, bare_log::{AppendError, MetadataDir}};
    /// # let temporary = tempfile::tempdir()?;
    /// # kraftlog::io::rt::block_on(async {
    /// # let dir = MetadataDir::open(temporary.path(), Default::default()).await?;
    /// # let (log, _) = MetadataLog::open(dir, LogConfig::default()).await?;
    /// # let (epoch, records) = (Epoch(1), [[1, 20, 0, 0]]);
    /// # log.initialize_leader_epoch(epoch).await?;
    /// let end = log.end_offset();
    /// log.append_records_after(epoch, end, records).await?.durable().await?;
    ///
    /// let late = log.append_records_after(epoch, end, records).await;
    /// assert!(matches!(late, Err(AppendError::OtherEnd { .. })));
    /// # log.close().await.map_err(kraftlog::EngineError::from)
    /// # })?;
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
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn append_records_and_wait<R: AsRef<[u8]>>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = R>,
    ) -> Result<Appended, AppendError> {
        let leader = self.as_leader(epoch);
        block_on(&*self.shared().rt, self.append_until_durable(leader, || self.build(epoch, records)))
    }

    /// As [`append_records`](MetadataLog::append_records), with one complete batch. Its base offset and its epoch are replaced.
    ///
    /// # Errors
    /// Those of [`append_records`](MetadataLog::append_records); [`AppendError::BadBatch`].
    pub fn append_as_leader(&self, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, AppendError> {
        let leader = self.as_leader(epoch);
        let mut batch = self.check_leader_batch(batch)?;
        let permit = self.take_permit(batch.bytes.len())?;
        self.queue_as_leader(permit, leader, &mut batch, |_| Ok(()))
    }

    /// As [`append_records_and_wait`](MetadataLog::append_records_and_wait), with one complete batch.
    ///
    /// # Errors
    /// Those of [`append_as_leader`](MetadataLog::append_as_leader) and [`Ticket::durable`].
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn append_and_wait(&self, epoch: Epoch, batch: Vec<u8>) -> Result<Appended, AppendError> {
        let leader = self.as_leader(epoch);
        let batch = self.check_leader_batch(batch)?;
        block_on(&*self.shared().rt, self.append_until_durable(leader, || Ok(batch)))
    }

    /// As [`append_records_when_possible`](MetadataLog::append_records_when_possible), if `allow` accepts the place of the batch
    /// in the order of all appends.
    pub(crate) async fn append_records_if<R: AsRef<[u8]>, E: From<AppendError>>(
        &self,
        leader: AsLeader,
        records: impl IntoIterator<Item = R>,
        allow: impl FnOnce(&Order) -> Result<(), E>,
    ) -> Result<Ticket, E> {
        let build = || self.build(leader.epoch, records);
        let (mut batch, permit) = self.shared().budget.build_and_take(build).await?;
        self.queue_as_leader(permit, leader, &mut batch, allow)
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
            leader.check(order)?;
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

    /// Appends the first batch of an epoch.
    pub(crate) fn append_first(&self, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, ElectionError> {
        let mut batch = self.check_leader_batch(batch)?;
        let permit = self.take_permit(batch.bytes.len())?;
        self.queue_as_leader(permit, self.as_leader(epoch), &mut batch, |order| match order.leading {
            Some(leading) if leading.start != order.next => {
                Err(ElectionError::NotFirst { epoch, start: leading.start, end: order.next })
            }
            _ => Ok(()),
        })
    }

    pub(super) fn queue_as_leader<E: From<AppendError>>(
        &self,
        permit: Permit,
        leader: AsLeader,
        batch: &mut LeaderBatch,
        allow: impl FnOnce(&Order) -> Result<(), E>,
    ) -> Result<Ticket, E> {
        self.enqueue(permit, |tail| leader.push(tail, batch, allow))
    }

    /// Queues one complete batch at the offset that your consensus has assigned, as a port of Kafka's Raft does. Offset and epoch of
    /// the batch are replaced. You decide who may append: this call does not look at `quorum-state`.
    ///
    /// # Errors
    /// [`AppendError::Gap`] or [`AppendError::Overlap`] if `base` is not the log end (after all that is queued),
    /// [`AppendError::EpochGoesDown`] if `epoch` is below the newest one. [`AppendError::EarlierFailed`] as for
    /// [`append_as_leader`](MetadataLog::append_as_leader).
    pub fn append_at(&self, base: Offset, epoch: Epoch, batch: Vec<u8>) -> Result<Ticket, AppendError> {
        let known = self.shared().failures_received.now();
        let mut batch = self.check_leader_batch(batch)?;
        let permit = self.take_permit(batch.bytes.len())?;
        self.enqueue(permit, |tail| {
            check_place(tail.order, base, epoch, known)?;
            tail.push_batch(&mut batch, epoch)
        })
    }

    pub(crate) fn take_permit(&self, bytes: usize) -> Result<Permit, AppendError> {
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

/// Whether a batch of this epoch may begin at `base`, for a caller that assigns the offsets itself.
fn check_place(order: &Order, base: Offset, epoch: Epoch, known: KnownFailures) -> Result<(), AppendError> {
    check_continues(order.next, order.last_epoch, base, epoch)?;
    match &order.failure {
        // A caller that has truncated the log knows what became of its appends.
        Some(failure) if !matches!(**failure.error(), AppendError::Truncated) => {
            failure.refuse_if_unknown(epoch, known)
        }
        _ => Ok(()),
    }
}

/// Whether a batch of `epoch` at the offset `base` continues a log that ends at `end` in the epoch `last`.
pub(super) fn check_continues(
    end: Offset,
    last: Epoch,
    base: Offset,
    epoch: Epoch,
) -> Result<(), AppendError> {
    match base.cmp(&end) {
        std::cmp::Ordering::Greater => Err(AppendError::Gap { given: base, end }),
        std::cmp::Ordering::Less => Err(AppendError::Overlap { given: base, end }),
        std::cmp::Ordering::Equal if epoch < last => {
            Err(AppendError::EpochGoesDown { given: epoch, last, offset: base })
        }
        std::cmp::Ordering::Equal => Ok(()),
    }
}
