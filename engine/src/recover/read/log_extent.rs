//! The offsets that the valid batches of a log cover.

use crate::values::ids::{Epoch, Offset, SnapshotId};

/// The valid part of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogExtent {
    /// Base offset of the first segment; 0 for a directory without one.
    pub first_base: Offset,
    /// Log end offset, after a torn write was truncated.
    pub end: Offset,
    /// Epoch of the last batch, 0 if there is none.
    pub last_epoch: Epoch,
}

impl LogExtent {
    /// True if the log can continue this snapshot.
    pub fn reaches(self, id: SnapshotId) -> bool {
        (self.first_base..=self.end).contains(&id.end_offset)
    }
}
