//! The calls that truncate the log. The steps are in `lane/log_lane/truncate.rs`.
//!
//! A truncation to 12 removes the whole batch 10 to 14. Kafka's log then ends at 12. This one ends at 10, so that no offset is skipped.

use crate::lane::shared::ops::{Asked, LogOp, TruncateOp, TruncateTo};
use crate::log::handle::MetadataLog;
use crate::sync::oneshot::oneshot;
use crate::values::ids::Offset;
use crate::values::outcome::log_error::LogError;
use crate::values::position::EpochEnd;

impl MetadataLog {
    /// Removes everything at and above `offset`. If a batch contains it, the complete batch is removed. Returns the new log
    /// end. If the log ends at or below `offset`, it does not change. A crash during the call can leave any end between the old and the new one, but no hole.
    ///
    /// From the call on, no append is accepted until the answer, and appends that wait fail with
    /// [`AppendError::Truncated`](crate::bare_log::AppendError::Truncated).
    ///
    /// # Errors
    /// [`LogError::Committed`], `IsLeader`, `Damaged`, and `NotTruncated` leave the log unchanged. After `Fenced`, the next open finds its end.
    ///
    /// # Cancel safety
    /// The log may be truncated anyway.
    pub async fn truncate_to(&self, offset: Offset) -> Result<Offset, LogError> {
        self.truncate(TruncateTo::Offset(offset), None).await
    }

    /// Removes what diverges from the leader's log. `end` is its answer to a fetch: where the epoch of this log's last
    /// record, or the one before it, ends in the leader's log. Returns the new log end, from which to fetch again.
    ///
    /// The caller must check that the answer comes from the current leader. [`apply_fetch`](MetadataLog::apply_fetch) does that itself.
    ///
    /// # Errors
    /// Those of [`truncate_to`](MetadataLog::truncate_to).
    ///
    /// # Cancel safety
    /// As [`truncate_to`](MetadataLog::truncate_to).
    pub async fn truncate_to_end_offset(&self, end: EpochEnd) -> Result<Offset, LogError> {
        self.truncate(TruncateTo::EndOf(end), None).await
    }

    /// Truncates, but only if the log and the leader are still those of the request that the leader has answered.
    pub(crate) async fn truncate(&self, to: TruncateTo, asked: Option<Asked>) -> Result<Offset, LogError> {
        let (answer, truncated) = oneshot();
        self.shared().log_queue.push_with(|order| {
            if let Some(leading) = order.leading {
                return Err(LogError::IsLeader { epoch: leading.epoch });
            }
            order.holds += 1;
            Ok((LogOp::Truncate(TruncateOp { to, asked, answer }), ()))
        })?;
        self.shared().answer(truncated).await?
    }
}
