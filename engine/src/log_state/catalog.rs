//! The snapshot files of a partition directory, from one listing.
//!
//! The listing contains the sizes, so that any number of snapshots needs no open file. The catalog knows
//! names and sizes only: `files/snapshot/inspect.rs` reads the files, and `recover/decide/choose_snapshot.rs` decides which
//! snapshot a log starts from.

use crate::values::error::not_a_file;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use kraftlog_codecs::names::{self, Name};
use kraftlog_io::{Entry, EntryKind, IoError, Op};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The snapshots of one directory, ordered by epoch, then end offset, and the temporary files beside them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Catalog {
    known: BTreeMap<SnapshotId, u64>,
    left_overs: Vec<String>,
    deleted: Vec<SnapshotId>,
    /// The one with the highest end offset that [`forget`](Catalog::forget) removed.
    forgotten: Option<SnapshotId>,
}

impl Catalog {
    /// Finds the snapshots in a listing of `dir`. Other names are ignored.
    ///
    /// # Errors
    /// The name of a published snapshot belongs to something that is not a regular file. It cannot be read,
    /// and ignoring it could start the log from an older state.
    pub fn from_listing(dir: &Path, entries: &[Entry]) -> Result<Catalog, IoError> {
        let mut catalog = Catalog::default();
        for entry in entries {
            match Name::parse(&entry.name) {
                Name::Checkpoint { end_offset, epoch } => {
                    if entry.kind != EntryKind::File {
                        return Err(IoError::new(Op::Open, dir.join(&entry.name), not_a_file()));
                    }
                    catalog.known.insert(id(end_offset, epoch), entry.len);
                }
                Name::CheckpointPart { .. } => catalog.left_overs.push(entry.name.clone()),
                Name::CheckpointDeleted { end_offset, epoch } => {
                    catalog.left_overs.push(entry.name.clone());
                    catalog.deleted.push(id(end_offset, epoch));
                }
                _ => {}
            }
        }
        catalog.left_overs.sort();
        catalog.deleted.sort();
        Ok(catalog)
    }

    /// Published snapshots with their sizes, oldest first.
    pub fn known(&self) -> impl DoubleEndedIterator<Item = (SnapshotId, u64)> + '_ {
        self.known.iter().map(|(id, len)| (*id, *len))
    }

    /// The newest snapshot.
    pub fn latest(&self) -> Option<SnapshotId> {
        self.known.keys().next_back().copied()
    }

    /// The oldest snapshot.
    pub fn earliest(&self) -> Option<SnapshotId> {
        self.known.keys().next().copied()
    }

    /// Size of a snapshot in bytes; `None` if there is no snapshot with this id.
    pub fn len_of(&self, id: SnapshotId) -> Option<u64> {
        self.known.get(&id).copied()
    }

    /// The snapshot with the highest end offset that this log has had since it was opened, also if it was
    /// lost.
    ///
    /// The log forgets older voter sets when it gets a snapshot, so no new snapshot may end below this one.
    pub(crate) fn highest_ever(&self) -> Option<SnapshotId> {
        highest(self.known.keys().copied().chain(self.forgotten))
    }

    /// Names of `.part` and `.deleted` files that an earlier process left.
    pub fn left_overs(&self) -> &[String] {
        &self.left_overs
    }

    /// Snapshots that are marked as deleted and still exist.
    pub fn deleted(&self) -> &[SnapshotId] {
        &self.deleted
    }

    /// Adds a published snapshot.
    pub fn insert(&mut self, id: SnapshotId, len: u64) {
        self.known.insert(id, len);
    }

    /// For open: removes a snapshot that the log does not start with. Returns its size.
    pub fn remove(&mut self, id: SnapshotId) -> Option<u64> {
        self.known.remove(&id)
    }

    /// For an open log: removes a snapshot that was found damaged or without a file.
    pub(crate) fn forget(&mut self, id: SnapshotId) {
        if self.known.remove(&id).is_some() {
            self.forgotten = highest(self.forgotten.into_iter().chain([id]));
        }
    }
}

/// Path of a published snapshot. `dir` is `__cluster_metadata-0`.
pub fn checkpoint_path(dir: &Path, id: SnapshotId) -> PathBuf {
    dir.join(names::checkpoint_name(id.end_offset.0, id.epoch.0))
}

fn highest(ids: impl Iterator<Item = SnapshotId>) -> Option<SnapshotId> {
    ids.max_by_key(|id| id.end_offset)
}

fn id(end_offset: i64, epoch: i32) -> SnapshotId {
    SnapshotId { end_offset: Offset(end_offset), epoch: Epoch(epoch) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_snapshot_is_remembered_after_it_was_lost() {
        let mut catalog = Catalog::default();
        catalog.insert(id(4, 9), 100);
        catalog.insert(id(8, 1), 100);
        assert_eq!((catalog.latest(), catalog.highest_ever()), (Some(id(4, 9)), Some(id(8, 1))));
        catalog.forget(id(8, 1));
        catalog.forget(id(4, 9));
        assert_eq!((catalog.latest(), catalog.highest_ever()), (None, Some(id(8, 1))));
        // Open removes snapshots before the log reads the voters, so it may write them again.
        catalog.insert(id(9, 2), 100);
        catalog.remove(id(9, 2));
        assert_eq!(catalog.highest_ever(), Some(id(8, 1)));
    }
}
