//! What a leader sends of a snapshot, and what a follower has at the end.

use crate::values::ids::SnapshotId;
use bytes::Bytes;
use kraftlog_codecs::secrets::Length;
use std::fmt;

/// A snapshot from the leader that is durable under its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredSnapshot {
    /// The snapshot.
    pub id: SnapshotId,
    /// Length of the file.
    pub bytes: u64,
    /// The log was replaced: it is empty, and starts at the end of the snapshot. Otherwise, it has all records of the
    /// snapshot, and is unchanged.
    pub has_replaced_log: bool,
}

/// Part of a snapshot file.
#[derive(Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
pub struct SnapshotBytes {
    /// The snapshot.
    pub id: SnapshotId,
    /// Length of the file.
    pub len: u64,
    /// Where the part starts.
    pub position: u64,
    /// The bytes. They may start and end inside a batch.
    #[cfg_attr(feature = "serde", serde(with = "crate::values::serialized::bytes"))]
    pub bytes: Bytes,
}

impl fmt::Debug for SnapshotBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotBytes")
            .field("id", &self.id)
            .field("len", &self.len)
            .field("position", &self.position)
            .field("bytes", &Length::of(&self.bytes))
            .finish()
    }
}

impl SnapshotBytes {
    /// A part as the leader's answer to a FetchSnapshot request has it: `len` is the length of the complete file.
    pub fn new(id: SnapshotId, len: u64, position: u64, bytes: Bytes) -> SnapshotBytes {
        SnapshotBytes { id, len, position, bytes }
    }
}
