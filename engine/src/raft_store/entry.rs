//! Entries and their ids. In the engine, an index is an offset, and a term is an epoch.

use crate::store::handle::offset;
use crate::values::ids::{Epoch, SnapshotId};
use crate::values::outcome::store_error::StoreError;
use bytes::Bytes;
use kraftlog_codecs::secrets::Length;
use std::fmt;

/// Identifies an entry. A snapshot has the id of the last entry that it includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[doc(alias("LogId"))]
pub struct EntryId {
    /// The index of the entry.
    pub index: u64,
    /// Its term.
    pub term: u64,
}

/// One entry of a [`RaftStore`](crate::RaftStore).
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry {
    /// Its index.
    pub index: u64,
    /// Its term.
    pub term: u64,
    /// The bytes that were appended. They share a buffer with other entries, so copy what you keep for long.
    pub bytes: Bytes,
}

impl EntryId {
    /// The engine names a snapshot by the offset after its last entry.
    pub(super) fn to_snapshot_id(self) -> Result<SnapshotId, StoreError> {
        let end = offset(self.index.saturating_add(1));
        let end_offset = end.map_err(|_| StoreError::PositionTooLarge { position: self.index })?;
        Ok(SnapshotId { end_offset, epoch: epoch(self.term)? })
    }

    pub(super) fn of_snapshot(id: SnapshotId) -> EntryId {
        EntryId { index: id.end_offset.position().saturating_sub(1), term: id.epoch.term() }
    }
}

impl Entry {
    /// Its index and term.
    pub fn id(&self) -> EntryId {
        EntryId { index: self.index, term: self.term }
    }
}

impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Entry")
            .field("index", &self.index)
            .field("term", &self.term)
            .field("bytes", &Length::of(&self.bytes))
            .finish()
    }
}

#[inline]
pub(super) fn epoch(term: u64) -> Result<Epoch, StoreError> {
    i32::try_from(term).map(Epoch).map_err(|_| StoreError::TermTooLarge { term })
}
