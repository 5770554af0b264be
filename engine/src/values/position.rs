//! The position of a log, and what a leader finds when it compares one with its own log.

use crate::values::ids::{Epoch, Offset, SnapshotId};

/// The end of an epoch, as in the answers of Kafka's `OffsetsForLeaderEpoch`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct EpochEnd {
    /// The epoch.
    pub epoch: Epoch,
    /// First offset that is not in it.
    pub end_offset: Offset,
}

impl EpochEnd {
    /// The order in which votes compare logs: the epoch counts before the offset.
    pub(crate) fn is_behind(self, other: EpochEnd) -> bool {
        (self.epoch, self.end_offset) < (other.epoch, other.end_offset)
    }

    /// True if the log of a node in `epoch` can end here.
    pub(crate) fn is_possible_in(self, epoch: Epoch) -> bool {
        self.end_offset >= Offset::ZERO && (Epoch::ZERO..=epoch).contains(&self.epoch)
    }
}

/// What a fetch position of another node means to this log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Validity {
    /// This log has it, in the same epoch.
    Valid,
    /// The logs differ from this offset on: the other node has to truncate its log to it.
    Diverging(EpochEnd),
    /// This log starts later: the other node has to fetch this snapshot.
    Snapshot(SnapshotId),
}
