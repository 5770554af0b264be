//! The state record of a store, as the tools read and copy it.

use crate::log_state::state::State;
use crate::log_state::state_record::StateRecord;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::kind::LogKind;
use bytes::Bytes;
use std::fmt;

/// What a WAL or a Raft store keeps beside its records. `Debug` hides the hard state, which is the application's data.
#[derive(Clone, PartialEq, Eq)]
pub struct StoreState {
    /// Which of the two it is.
    pub kind: LogKind,
    /// The first offset that is not purged. It can be inside a batch.
    pub start: Offset,
    /// The epoch of the record before it.
    pub start_epoch: Epoch,
    /// The start of the log before any purge: 0 or 1.
    pub first_index: Offset,
    /// The same number as long as the store continues its log. A store of an earlier release and a copy have none
    /// before their first open.
    pub log_id: Option<u64>,
    /// Everything below is committed, and was durable.
    pub committed: Offset,
    /// The snapshot that the store uses.
    pub snapshot: Option<SnapshotId>,
    /// The hard state of a Raft store, or the state of a WAL.
    pub hard_state: Option<Bytes>,
}

impl StoreState {
    /// False if the log still has its first record.
    pub fn is_purged(&self) -> bool {
        self.start > self.first_index
    }

    /// The content of the record's file for a copy of the store whose log ends at `end`. The copy needs no
    /// `kraftlog.state`, and may have its batches at other positions.
    pub fn record_for_copy(&self, end: Offset) -> Vec<u8> {
        let state = State {
            kind: Some(self.kind),
            start: self.start,
            start_epoch: self.start_epoch,
            first_index: self.first_index,
            durable_end: end,
            committed: self.committed.min(end),
            snapshot: self.snapshot,
            record_number: 1,
            ..State::blank()
        };
        StateRecord { state, hard_state: self.hard_state.clone() }.encode(0).to_file()
    }
}

impl fmt::Debug for StoreState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StoreState")
            .field("kind", &self.kind)
            .field("start", &self.start)
            .field("committed", &self.committed)
            .field("snapshot", &self.snapshot)
            .finish_non_exhaustive()
    }
}
