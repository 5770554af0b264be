//! What is known of a WAL or a Raft store.

use kraftlog_codecs::crc::crc32c;
use kraftlog_core::bare_log::LogKind;
use kraftlog_core::internal::{DirKind, StoreState};
use kraftlog_core::{Offset, SnapshotId};
use std::fmt;

/// A WAL or a Raft store. `Display` is its kind. [`NodeReport::log`](super::NodeReport::log) has its start and its end.
#[derive(Debug, Clone)]
pub struct StoreSummary {
    pub(super) kind: DirKind,
    /// `None` if damage hides it.
    pub(super) state: Option<StoreState>,
}

impl StoreSummary {
    /// Returns its kind. `None` if the files of an earlier release fit both, so that the first open decides.
    pub fn kind(&self) -> Option<LogKind> {
        (self.kind.fits.len() == 1).then(|| self.kind.fits[0])
    }

    /// Returns false if damage hides its commit index, snapshot, and hard state.
    pub fn is_state_known(&self) -> bool {
        self.state.is_some()
    }

    /// Returns the last offset that is known to be committed.
    pub fn commit_index(&self) -> Option<Offset> {
        Some(self.state.as_ref()?.committed - 1).filter(|index| *index >= Offset::ZERO)
    }

    /// Returns the snapshot that it uses.
    pub fn snapshot(&self) -> Option<SnapshotId> {
        self.state.as_ref()?.snapshot
    }

    /// Returns the length of the hard state of a Raft store, or of the state of a WAL. `None` if none was saved.
    pub fn hard_state_bytes(&self) -> Option<usize> {
        Some(self.state.as_ref()?.hard_state.as_ref()?.len())
    }

    /// Returns the random number that it keeps for as long as it continues its log. A copy gets another one.
    pub fn log_id(&self) -> Option<u64> {
        self.state.as_ref()?.log_id
    }

    /// Returns a checksum of all that can change without an append: start, commit index, snapshot, and hard state.
    pub fn state_crc(&self) -> Option<u32> {
        let StoreState { start, committed, snapshot, hard_state, .. } = self.state.as_ref()?;
        let snapshot = snapshot.map(|id| id.to_string()).unwrap_or_default();
        let head = format!("{start} {committed} {snapshot} {}\n", hard_state.is_some());
        Some(crc32c(&[head.as_bytes(), hard_state.as_deref().unwrap_or_default()].concat()))
    }
}

impl fmt::Display for StoreSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind() {
            Some(kind) => kind.fmt(f),
            None => f.write_str("WAL or Raft store"),
        }
    }
}
