//! A record that the program cannot apply to its state.
//!
//! The record and its checksum are fine, but the state is wrong now, or was wrong before. A snapshot of it would replace
//! the records that show what happened. So from the report until the next open, this log writes no snapshot and
//! removes no records. It still follows a leader, whose snapshot may replace the log.

use crate::values::ids::Offset;

/// A record that does not fit the state before it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{record} at offset {offset} cannot be applied: {reason}; keep the log, and restart the node to replay it again"
)]
pub struct ReplayConflict {
    /// Offset of the record.
    pub offset: Offset,
    /// Type of the record, for the message.
    pub record: String,
    /// Why it cannot be applied.
    pub reason: String,
}
