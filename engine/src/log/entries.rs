//! The append of a Raft library: entries with the indexes and terms that it has given them.
//!
//! Each entry is a batch of its own, so the log can be truncated, and can start, at each one. Those of a call are one operation in the queue.

use crate::log::append::check_continues;
use crate::log::append_until_durable::commit_on_caller;
use crate::log::enqueue::Tail;
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::{batch_bytes_if_equal, build_at_end, check_fits_segment};
use crate::log::ticket::Ticket;
use crate::log_state::checked::BatchSummary;
use crate::sync::blocking::block_on;
use crate::values::config::{LogConfig, SEGMENT_BYTES_MAX};
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::batch::patch_offset_and_epoch;
use std::iter::once;
use std::ops::RangeInclusive;

/// Batches with their final offsets. There is at least one.
struct Entries {
    bytes: Vec<u8>,
    batches: Vec<BatchSummary>,
}

impl MetadataLog {
    /// Queues the entries of a Raft library, each with its term as the epoch. The first one gets the offset `first`, which is its index.
    /// An entry can have any bytes, or none. The call waits for space in the queue; nothing is durable before [`Ticket::durable`].
    ///
    /// Each entry is one batch, so the log can end or start at each one. A crash can keep the first
    /// entries of a call, and lose the others. You decide who may append: this call does not look at a vote.
    ///
    /// A synchronous store is faster with [`write_entries_on_caller`](LogConfig::write_entries_on_caller).
    ///
    /// A log of [your own records](LogConfig::for_own_records) that ends at 0 may begin above that offset. It then [starts](Self::start_at) there, after epoch 0.
    ///
    /// # Errors
    /// An [`AppendError`], and nothing is queued: `Gap` or `Overlap` if `first` is not the end of all that is queued, so truncate before you
    /// replace entries; `EpochGoesDown`; `BatchTooLarge` for an entry above [`batch_bytes_max`](LogConfig::batch_bytes_max); `Empty`
    /// without entries; `EarlierFailed` as for [`append_records`](Self::append_records). In a new log, also those of `start_at`.
    ///
    /// # Cancel safety
    /// Dropping the future before it returns appends nothing. A new log may start at `first` anyway.
    #[doc(alias("AppendEntries"))]
    pub async fn append_entries<R: AsRef<[u8]>>(
        &self,
        first: Offset,
        entries: impl IntoIterator<Item = (Epoch, R)>,
    ) -> Result<Ticket, EngineError> {
        let shared = self.shared();
        let known = shared.failures_received.now();
        let build = || Entries::build(&shared.config, first, self.now_ms(), entries);
        let (entries, permit) = shared.budget.build_and_take(build).await?;

        // After a failure, the entries before `first` are missing.
        let is_new =
            || shared.log_queue.with(|order, _| order.next == Offset::ZERO && order.failure.is_none());
        if shared.config.is_raft_store() && first > Offset::ZERO && is_new() {
            Box::pin(self.start_at(SnapshotId { end_offset: first, epoch: Epoch::ZERO })).await?;
        }

        let push = |tail: &mut Tail<'_>| {
            self.check_place(tail.order, first, entries.epochs(), known)?;
            Ok::<_, AppendError>(tail.push_placed(entries.bytes, entries.batches, None))
        };
        if !shared.config.write_entries_on_caller {
            return Ok(self.enqueue(permit, push)?);
        }

        // No drop of this future can interrupt a blocking call.
        block_on(&*shared.rt, async {
            let (ticket, lane) = self.enqueue_and_borrow(permit, push)?;
            commit_on_caller(lane).await;
            Ok(ticket)
        })
    }
}

impl Entries {
    fn build<R: AsRef<[u8]>>(
        config: &LogConfig,
        first: Offset,
        timestamp: i64,
        entries: impl IntoIterator<Item = (Epoch, R)>,
    ) -> Result<Entries, AppendError> {
        let mut entries = entries.into_iter().peekable();
        let Some((_, entry)) = entries.peek() else { return Err(AppendError::Empty) };
        let batch_bytes = batch_bytes_if_equal(entry.as_ref().len(), &once(()));
        let likely_bytes = batch_bytes.saturating_mul(entries.size_hint().0).min(config.group_bytes_max);

        let (mut bytes, mut batches) = (Vec::with_capacity(likely_bytes), Vec::new());
        let (mut next, mut last_epoch) = (first, Epoch::ZERO);
        for (epoch, entry) in entries {
            check_continues(next, last_epoch, next, epoch)?;
            let start = bytes.len();
            let mut batch = build_at_end(&mut bytes, config, epoch, timestamp, once(entry))?;
            check_fits_segment(bytes.len(), SEGMENT_BYTES_MAX)?;

            patch_offset_and_epoch(&mut bytes[start..], next.0, epoch.0);
            batch.header.base_offset = next.0;
            batches.push(batch);
            next = Offset(next.0.checked_add(1).ok_or(AppendError::OffsetsUsedUp { end: next })?);
            last_epoch = epoch;
        }
        Ok(Entries { bytes, batches })
    }

    fn epochs(&self) -> RangeInclusive<Epoch> {
        self.batches[0].epoch()..=self.batches[self.batches.len() - 1].epoch()
    }
}

impl AsRef<[u8]> for Entries {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
