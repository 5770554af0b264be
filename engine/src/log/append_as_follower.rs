//! The append of a follower: batches with the offsets and epochs that the leader has given them.
//!
//! Unlike Kafka, a follower refuses empty batches, and by default those that would make its next open fail. It accepts records that
//! exceed the segment size.

use crate::log::append::check_continues;
use crate::log::handle::MetadataLog;
use crate::log::leader_batch::check_fits_segment;
use crate::log::ticket::Ticket;
use crate::log_state::checked::{BatchSummary, Reading};
use crate::values::config::SEGMENT_BYTES_MAX;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::append::AppendError;
use crate::values::position::EpochEnd;
use bytes::Bytes;
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::error::DecodeError;

/// What became of the bytes that a follower appended.
#[derive(Debug)]
#[must_use = "nothing is durable before the ticket says so"]
pub enum FollowerAppend {
    /// Some batches were queued.
    Queued(Ticket),
    /// There was no complete batch of an epoch up to the follower's. Fetch again from the unchanged log end.
    Skipped,
}

impl FollowerAppend {
    /// The ticket, if anything was queued.
    pub fn ticket(self) -> Option<Ticket> {
        match self {
            FollowerAppend::Queued(ticket) => Some(ticket),
            FollowerAppend::Skipped => None,
        }
    }
}

/// The request that a leader has answered with records, and what it has committed.
#[derive(Clone, Copy)]
pub(crate) struct Answered {
    pub(crate) asked: EpochEnd,
    pub(crate) high_watermark: Offset,
}

/// Why the records of a leader were not queued.
enum NotQueued {
    Late,
    Refused(AppendError),
}

impl From<AppendError> for NotQueued {
    fn from(error: AppendError) -> NotQueued {
        NotQueued::Refused(error)
    }
}

impl MetadataLog {
    /// Queues the records of a leader's answer to a fetch: complete batches with their offsets and epochs.
    ///
    /// The call stops at the first batch of an epoch above `epoch`, in which the fetch was made, and at an incomplete
    /// batch at the end. The batches before it are queued as one append. Every check of open is made here, so that a
    /// node never acknowledges what it could not open again. Batches above the leader's size limit are accepted, and also
    /// those above the size of a segment: the leader may have had other limits when it accepted them.
    ///
    /// # Errors
    /// Nothing is queued after any error. [`AppendError::BadBatch`]: fetch again. [`AppendError::Gap`] and
    /// [`AppendError::Overlap`]: fetch from the log end. [`AppendError::EpochGoesDown`]. [`AppendError::IsLeader`]:
    /// this log leads the epoch itself. [`AppendError::NotFollowing`]: the epoch is not in `quorum-state` yet, or that file has a newer one.
    pub fn append_as_follower(
        &self,
        epoch: Epoch,
        bytes: impl Into<Bytes>,
    ) -> Result<FollowerAppend, AppendError> {
        self.append_fetched(epoch, bytes.into(), None)
    }

    /// As [`append_as_follower`](MetadataLog::append_as_follower). It skips an answer if the end of the log was replaced after the request.
    pub(crate) fn append_fetched(
        &self,
        epoch: Epoch,
        bytes: Bytes,
        answered: Option<Answered>,
    ) -> Result<FollowerAppend, AppendError> {
        self.check_writable()?;
        if bytes.is_empty() {
            return Err(AppendError::Empty);
        }
        let reading = if self.shared().config.check_records { Reading::AsOpen } else { Reading::Nothing };
        let (batches, len) = check_follower_batches(epoch, &bytes, reading)?;
        let Some((base, first_epoch)) = batches.first().map(|first| (first.base(), first.epoch())) else {
            return Ok(FollowerAppend::Skipped);
        };
        check_fits_segment(len, SEGMENT_BYTES_MAX)?;
        let permit = self.take_permit(len)?;
        // A copy, because the caller's buffer may be much larger, and the log keeps recent batches in memory.
        let bytes = bytes[..len].to_vec();
        let has_node_id = self.shared().config.node_id.is_some();
        let queued = self.enqueue(permit, |tail| {
            let order = &mut *tail.order;
            if let Some(leading) = order.leading
                && leading.epoch >= epoch
            {
                return Err(AppendError::IsLeader { epoch: leading.epoch }.into());
            }
            if !order.has_recorded(epoch, has_node_id) {
                return Err(AppendError::NotFollowing { epoch, recorded: order.epoch_for(epoch) }.into());
            }
            let last_epoch = self.shared().log_state.with(|state| {
                // An epoch that was begun and has no batch ends with the next leader.
                let empty = state.empty_epoch().filter(|_| state.ends().end == order.next);
                let has_ended = order.leading.is_none() && empty == Some(order.last_epoch);
                if has_ended { state.last_written_epoch() } else { order.last_epoch }
            });
            check_continues(order.next, last_epoch, base, first_epoch)?;
            // Another leader has replaced the last records since the request, and the log ends at the same offset again.
            if let Some(Answered { asked, .. }) = answered
                && asked.end_offset == order.next
                && ![last_epoch, order.last_epoch].contains(&asked.epoch)
            {
                return Err(NotQueued::Late);
            }

            order.last_epoch = last_epoch;
            // A node that follows a newer leader leads no older epoch.
            order.end_leadership();
            Ok(tail.push_placed(bytes, batches, answered.map(|answered| answered.high_watermark)))
        });
        match queued {
            Ok(ticket) => Ok(FollowerAppend::Queued(ticket)),
            Err(NotQueued::Late) => Ok(FollowerAppend::Skipped),
            Err(NotQueued::Refused(error)) => Err(error),
        }
    }
}

/// The batches up to the first one that a follower of `epoch` does not take, and their length.
fn check_follower_batches(
    epoch: Epoch,
    bytes: &[u8],
    reading: Reading,
) -> Result<(Vec<BatchSummary>, usize), AppendError> {
    let mut found: Vec<BatchSummary> = Vec::new();
    let mut position = 0;
    while position < bytes.len() {
        let bad = |cause| AppendError::BadBatch { position, cause };
        let batch = match Batch::check(&bytes[position..]) {
            Ok(batch) => batch,
            // An answer to a fetch may end anywhere: the last batch is incomplete.
            Err(DecodeError::Truncated) => break,
            Err(cause) => return Err(bad(cause)),
        };
        let header = batch.header();
        if header.leader_epoch > epoch.0 {
            break;
        }
        if header.base_offset < 0 || header.base_offset.checked_add(1 << 31).is_none() {
            return Err(bad(DecodeError::BadOffset));
        }
        if header.leader_epoch < 0 {
            return Err(bad(DecodeError::BadFieldValue));
        }
        let summary = BatchSummary::check(&batch, position, reading)?;
        position += header.size();
        if let Some(last) = found.last() {
            check_continues(last.next(), last.epoch(), summary.base(), summary.epoch())?;
        }
        found.push(summary);
    }
    Ok((found, position))
}
