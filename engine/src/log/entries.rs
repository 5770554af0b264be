//! The append of a Raft store: entries with the indexes and terms that its Raft has assigned.
//!
//! Each entry is a batch of its own, so the log can be truncated at each one. The entries of one call are one
//! operation in the queue.

use crate::lane::shared::failure::KnownFailures;
use crate::lane::shared::order::Order;
use crate::log::append::check_continues;
use crate::log::append_until_durable::commit_on_caller;
use crate::log::enqueue::Tail;
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::{batch_bytes_if_equal, build_at_end, check_fits_segment};
use crate::log::ticket::Ticket;
use crate::log_state::checked::BatchSummary;
use crate::sync::semaphore::Permit;
use crate::values::config::{LogConfig, SEGMENT_BYTES_MAX};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::batch::patch_offset_and_epoch;
use kraftlog_codecs::epochs::EpochEntry;
use std::iter::once;

/// Batches with their final offsets.
pub(crate) struct Entries {
    bytes: Vec<u8>,
    batches: Vec<BatchSummary>,
    /// The failures that were received when the call began.
    known: KnownFailures,
}

impl MetadataLog {
    /// Queues at least one entry, with the permit for the bytes.
    pub(crate) fn queue_entries(&self, entries: Entries, permit: Permit) -> Result<Ticket, AppendError> {
        self.enqueue(permit, |tail| self.push_entries(tail, entries))
    }

    /// As [`queue_entries`](Self::queue_entries), but commits them on this thread if the log lane sleeps. Not
    /// for a future that may be dropped.
    pub(crate) async fn write_entries_inline(
        &self,
        entries: Entries,
        permit: Permit,
    ) -> Result<Ticket, AppendError> {
        let (ticket, lane) = self.enqueue_and_borrow(permit, |tail| self.push_entries(tail, entries))?;
        commit_on_caller(lane).await;
        Ok(ticket)
    }

    fn push_entries(&self, tail: &mut Tail<'_>, entries: Entries) -> Result<Ticket, AppendError> {
        let Entries { bytes, batches, known } = entries;
        // Report a lost append first, because it is the cause of the gap.
        if let Some(cause) = tail.order.take_lost_append(known) {
            return Err(AppendError::EarlierFailed(cause));
        }
        check_continues(tail.order.next, tail.order.last_epoch, batches[0].base(), batches[0].epoch())?;

        self.note_new_epochs(tail.order, &batches);
        Ok(tail.push_placed(bytes, batches, None))
    }

    fn note_new_epochs(&self, order: &mut Order, batches: &[BatchSummary]) {
        let mut last = order.last_epoch;
        if batches[batches.len() - 1].epoch() == last {
            return;
        }

        let written_end = self.ends().end;
        order.queued_epochs.retain(|entry| entry.start_offset >= written_end.0);
        for batch in batches {
            if batch.epoch() > last {
                last = batch.epoch();
                order.queued_epochs.push(EpochEntry { epoch: last.0, start_offset: batch.base().0 });
            }
        }
    }
}

impl Entries {
    /// An error in `entries` ends the build.
    pub(crate) fn build<R: AsRef<[u8]>, E: From<AppendError>>(
        config: &LogConfig,
        first: Offset,
        timestamp: i64,
        known: KnownFailures,
        entries: impl Iterator<Item = Result<(Epoch, R), E>>,
    ) -> Result<Entries, E> {
        let mut entries = entries.peekable();
        let entry_bytes = match entries.peek() {
            Some(Ok((_, entry))) => entry.as_ref().len(),
            _ => 0,
        };

        let count = entries.size_hint().0;
        let batch_bytes = |entry_bytes| batch_bytes_if_equal(entry_bytes, &once(()));
        let likely_bytes = batch_bytes(entry_bytes).saturating_mul(count).min(config.group_bytes_max);
        let (mut bytes, mut batches) = (Vec::with_capacity(likely_bytes), Vec::new());

        let (mut next, mut last_epoch) = (first, Epoch::ZERO);
        for entry in entries {
            let (epoch, entry) = entry?;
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
        Ok(Entries { bytes, batches, known })
    }
}

impl AsRef<[u8]> for Entries {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}
