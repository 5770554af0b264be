//! The calls that both kinds of store share.

use crate::lane::shared::ops::{LogOp, PurgeTo};
use crate::log::handle::MetadataLog;
use crate::sync::oneshot::oneshot;
use crate::values::config::SEGMENT_BYTES_MAX;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::store_error::{HARD_STATE_BYTES_MAX, StoreError};
use bytes::Bytes;
use std::ops::Range;
use std::sync::Arc;

/// An open log whose kind is a store.
#[derive(Debug, Clone)]
pub(crate) struct Store {
    pub(crate) log: MetadataLog,
}

impl Store {
    /// The start of the log, and its end after all queued appends.
    pub(crate) fn queued_range(&self) -> Range<Offset> {
        self.log.shared().log_queue.with(|order, _| {
            let ends = self.log.ends();
            ends.start..if ends.is_fenced { ends.durable_end } else { order.next }
        })
    }

    pub(crate) fn hard_state(&self) -> Option<Bytes> {
        self.log.shared().hard_state.lock().clone()
    }

    pub(crate) async fn save_hard_state(&self, state: &[u8]) -> Result<(), EngineError> {
        if state.len() > HARD_STATE_BYTES_MAX {
            return Err(StoreError::StateTooLarge { bytes: state.len() }.into());
        }

        let (shared, (answer, saved)) = (self.log.shared(), oneshot());
        shared.log_queue.push(LogOp::SaveHardState { state: Bytes::copy_from_slice(state), answer })?;
        shared.answer(saved).await?
    }

    /// Returns the new log start.
    pub(crate) async fn purge(&self, to: PurgeTo) -> Result<u64, EngineError> {
        if to.start() > self.log.start_offset() {
            Box::pin(self.verify_snapshot()).await?;
        }

        let (shared, (answer, purged)) = (self.log.shared(), oneshot());
        shared.log_queue.push(LogOp::Purge { to, answer })?;
        Ok(shared.answer(purged).await??.position())
    }

    pub(crate) async fn purge_to_snapshot(&self) -> Result<u64, EngineError> {
        let end = self.snapshot_id().map_or(Offset::ZERO, |id| id.end_offset);
        self.purge(PurgeTo::Offset(end)).await
    }

    /// Each call has the result of the first one.
    pub(crate) async fn close(&self) -> Result<(), EngineError> {
        self.log.close_and_release(None::<Arc<()>>).await?;
        Ok(())
    }
}

/// The offset for a position that the log must be able to store.
pub(crate) fn offset(position: u64) -> Result<Offset, StoreError> {
    i64::try_from(position).map(Offset).map_err(|_| StoreError::PositionTooLarge { position })
}

/// The offset for a bound, which may be above all positions.
pub(crate) fn bound(position: u64) -> Offset {
    offset(position).unwrap_or(Offset(i64::MAX))
}

/// Refuses an append that its number of items proves to be too large, without building it.
pub(crate) fn check_count(items: &impl Iterator, item_bytes_min: u64) -> Result<(), StoreError> {
    let bytes_min = (items.size_hint().0 as u64).saturating_mul(item_bytes_min);
    if bytes_min > SEGMENT_BYTES_MAX { Err(StoreError::AppendTooLarge) } else { Ok(()) }
}

/// Translates the refusals of an append from Kafka's terms.
pub(crate) fn translate_append_error(error: AppendError) -> EngineError {
    let refusal = match error {
        AppendError::Gap { given, end } | AppendError::Overlap { given, end } => {
            StoreError::NotNextIndex { index: given.position(), next: end.position() }
        }
        AppendError::EpochGoesDown { given, last, offset } => {
            StoreError::TermDecreases { index: offset.position(), term: given.term(), last: last.term() }
        }
        AppendError::BatchTooLarge { .. } | AppendError::LargerThanSegment { .. } => {
            StoreError::AppendTooLarge
        }
        AppendError::OffsetsUsedUp { end } => StoreError::PositionTooLarge { position: end.position() },
        other => return other.into(),
    };
    refusal.into()
}

/// Translates the refusals of a read or a truncation from Kafka's terms.
pub(crate) fn translate_log_error(error: LogError) -> EngineError {
    let refusal = match error {
        LogError::OutOfRange { offset, start, .. } if offset < start => {
            StoreError::Purged { position: offset.position(), start: start.position() }
        }
        LogError::OutOfRange { offset, end, .. } => {
            StoreError::BeyondEnd { position: offset.position(), end: end.position() }
        }
        LogError::Committed { committed, .. } => {
            StoreError::ReplacesCommitted { commit_index: committed.position().saturating_sub(1) }
        }
        other => return other.into(),
    };
    refusal.into()
}
