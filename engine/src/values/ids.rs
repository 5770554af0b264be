//! Offsets, epochs, node ids, and snapshot ids.
//!
//! They are plain numbers on disk and newtypes here, so that an offset is never used as an epoch.

use std::fmt;
use std::ops::{Add, Sub};

pub use kraftlog_codecs::control::{Endpoint, Voter, Voters as VoterSet};

/// Position of a record in the log, counted in records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Offset(pub i64);

impl Offset {
    /// The first offset of all.
    pub const ZERO: Offset = Offset(0);

    /// As a store presents it: the offset of a record, or the index of an entry. A store has no negative ones.
    #[inline]
    pub(crate) fn position(self) -> u64 {
        debug_assert!(self.0 >= 0, "a negative offset in a store");
        self.0.unsigned_abs()
    }
}

impl Add<i64> for Offset {
    type Output = Offset;

    fn add(self, records: i64) -> Offset {
        Offset(self.0 + records)
    }
}

impl Sub<i64> for Offset {
    type Output = Offset;

    fn sub(self, records: i64) -> Offset {
        Offset(self.0 - records)
    }
}

/// The number of records between two offsets.
impl Sub for Offset {
    type Output = i64;

    fn sub(self, other: Offset) -> i64 {
        self.0 - other.0
    }
}

impl fmt::Display for Offset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Leader epoch: each new leader gets a higher one. 0 is the epoch before the first leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Epoch(pub i32);

impl Epoch {
    /// The epoch before the first leader.
    pub const ZERO: Epoch = Epoch(0);

    /// As a Raft store presents it. A store has no negative ones.
    #[inline]
    pub(crate) fn term(self) -> u64 {
        self.0.unsigned_abs().into()
    }
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Id of a node (`node.id`). Never negative for an existing node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct NodeId(pub i32);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A leader that this node follows, and the epoch that it leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Leader {
    /// The leader.
    pub node: NodeId,
    /// Its epoch.
    pub epoch: Epoch,
}

impl fmt::Display for Leader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}, the leader of epoch {}", self.node, self.epoch)
    }
}

/// Identifies a snapshot: the state after all records below `end_offset`, the last of which has `epoch`.
///
/// Ordered by epoch, then offset, as in Kafka (`OffsetAndEpoch.compareTo`). `Display` is the file name without
/// its suffix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct SnapshotId {
    /// The first offset that is not included.
    pub end_offset: Offset,
    /// Leader epoch of the record before `end_offset`; 0 for the zero checkpoint.
    pub epoch: Epoch,
}

impl SnapshotId {
    /// The checkpoint that `format` writes. It has voters and bootstrap records, but no state.
    pub const ZERO: SnapshotId = SnapshotId { end_offset: Offset::ZERO, epoch: Epoch::ZERO };

    /// An id from plain numbers.
    pub fn new(end_offset: i64, epoch: i32) -> SnapshotId {
        SnapshotId { end_offset: Offset(end_offset), epoch: Epoch(epoch) }
    }
}

/// Where a new snapshot ends. Pass an [`Offset`], and the log finds the epoch. Or pass a [`SnapshotId`], and the log checks it.
#[derive(Debug, Clone, Copy)]
pub struct SnapshotEnd {
    pub(crate) offset: Offset,
    pub(crate) epoch: Option<Epoch>,
}

impl From<Offset> for SnapshotEnd {
    fn from(offset: Offset) -> SnapshotEnd {
        SnapshotEnd { offset, epoch: None }
    }
}

impl From<SnapshotId> for SnapshotEnd {
    fn from(id: SnapshotId) -> SnapshotEnd {
        SnapshotEnd { offset: id.end_offset, epoch: Some(id.epoch) }
    }
}

impl Ord for SnapshotId {
    fn cmp(&self, other: &SnapshotId) -> std::cmp::Ordering {
        (self.epoch, self.end_offset).cmp(&(other.epoch, other.end_offset))
    }
}

impl PartialOrd for SnapshotId {
    fn partial_cmp(&self, other: &SnapshotId) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for SnapshotId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:020}-{:010}", self.end_offset.0, self.epoch.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_ids_are_ordered_by_epoch_before_offset() {
        assert!(SnapshotId::new(900, 1) < SnapshotId::new(5, 2));
        assert!(SnapshotId::new(5, 2) < SnapshotId::new(6, 2));
        assert_eq!(SnapshotId::new(4, 2).to_string(), "00000000000000000004-0000000002");
    }
}
