//! The refusals of a `Wal` and a `RaftStore`.

use crate::values::config::SEGMENT_BYTES_MAX;
use crate::values::error::ErrorKind;
use std::path::PathBuf;

/// The largest hard state of a Raft store, and the largest state of a WAL.
pub(crate) const HARD_STATE_BYTES_MAX: usize = 1 << 20;

/// Why a [`Wal`](crate::Wal) or a [`RaftStore`](crate::RaftStore) refused a call. Nothing was changed.
///
/// It arrives inside an [`EngineError`](crate::EngineError). Usually its [`kind`](crate::EngineError::kind) is
/// all you need; [`downcast_ref`](crate::EngineError::downcast_ref) returns the details. A *position* is the
/// offset of a record, or the index of an entry.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the messages describe the plain fields")]
pub enum StoreError {
    /// The position is below the start of the log.
    #[error("the log starts at {start}, and {position} was purged; continue there or from a snapshot")]
    Purged { position: u64, start: u64 },
    /// The position is above the end of the log, including queued appends.
    #[error("the log ends at {end}, and {position} is beyond that; check that this is the right directory")]
    BeyondEnd { position: u64, end: u64 },
    /// The first entry of an append does not directly follow the last one.
    #[error(
        "cannot append at index {index}, because the next index is {next}; {}",
        if index < next { "call `truncate_to` first to replace entries" } else { "append the missing entries first" }
    )]
    NotNextIndex { index: u64, next: u64 },
    /// Terms never decrease within a Raft log.
    #[error(
        "entry {index} has term {term}, but the entry before it has term {last}; truncate the conflicting entries first"
    )]
    TermDecreases { index: u64, term: u64, last: u64 },
    /// The format stores a term in 31 bits.
    #[error("term {term} is above {}, the highest term that the log format can store", i32::MAX)]
    TermTooLarge { term: u64 },
    /// The format stores a position in 63 bits.
    #[error(
        "the log format cannot store the offset or index {position} or the ones after it; the limit is 2^63 - 2"
    )]
    PositionTooLarge { position: u64 },
    /// One append must fit into one segment file.
    #[error(
        "the append needs more than {SEGMENT_BYTES_MAX} bytes on disk, the limit for one call; append less at once"
    )]
    AppendTooLarge,
    /// A hard state, or the state of a WAL, is too large.
    #[error(
        "the state is {bytes} bytes long, and the limit is {HARD_STATE_BYTES_MAX}; keep a large state in a snapshot"
    )]
    StateTooLarge { bytes: usize },
    /// A truncation, a purge, or a snapshot contradicts committed entries. A correct Raft never asks for that.
    #[error(
        "the call would replace committed entries, because the commit index is {commit_index}; check that this directory belongs to this node and cluster"
    )]
    ReplacesCommitted { commit_index: u64 },
    /// The file of the newest snapshot is damaged, or was removed while the log was open.
    #[error("the snapshot {} is damaged or missing; write a new one if you still have the state, or else run `kraftlog verify`, which says what helps", path.display())]
    SnapshotLost { path: PathBuf },
}

impl StoreError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            StoreError::Purged { .. } => ErrorKind::Purged,
            StoreError::ReplacesCommitted { .. } => ErrorKind::Refused,
            StoreError::SnapshotLost { .. } => ErrorKind::Corrupt,
            StoreError::BeyondEnd { .. }
            | StoreError::NotNextIndex { .. }
            | StoreError::TermDecreases { .. }
            | StoreError::TermTooLarge { .. }
            | StoreError::PositionTooLarge { .. }
            | StoreError::AppendTooLarge
            | StoreError::StateTooLarge { .. } => ErrorKind::Invalid,
        }
    }
}
