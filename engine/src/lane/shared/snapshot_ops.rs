//! The operations that callers send to the bulk lane and to the lane that serves followers.

use crate::files::snapshot::complete::SnapshotSummary;
use crate::lane::shared::order::Hold;
use crate::sync::oneshot::Sender;
use crate::values::ids::{Leader, SnapshotId};
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::transfer::StoredSnapshot;
use bytes::Bytes;
use tracing::Span;

/// Identifies a snapshot writer. No two writers of an open log have the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct WriterId(pub(crate) u64);

/// An operation of the bulk lane.
pub(crate) enum BulkOp {
    /// Creates the `.part` file of a snapshot.
    Create {
        writer: WriterId,
        id: SnapshotId,
        /// For everything that is done for this snapshot.
        span: Span,
        answer: Sender<Result<(), SnapshotError>>,
    },
    /// Appends complete batches to it.
    Write { writer: WriterId, bytes: Bytes, answer: Sender<Result<(), SnapshotError>> },
    /// Verifies and publishes it.
    Freeze { writer: WriterId, answer: Sender<Result<SnapshotSummary, SnapshotError>> },
    /// Verifies a complete snapshot from the leader. The log lane publishes it, because it may replace the log.
    Store {
        writer: WriterId,
        leader: Option<Leader>,
        hold: Option<Hold>,
        answer: Sender<Result<StoredSnapshot, SnapshotError>>,
    },
    /// Removes it.
    Discard { writer: WriterId },
}

impl BulkOp {
    pub(crate) fn writer(&self) -> WriterId {
        match self {
            BulkOp::Create { writer, .. }
            | BulkOp::Write { writer, .. }
            | BulkOp::Freeze { writer, .. }
            | BulkOp::Store { writer, .. }
            | BulkOp::Discard { writer } => *writer,
        }
    }
}

/// A read of part of a snapshot file, for a follower.
pub(crate) struct ServeOp {
    pub(crate) id: SnapshotId,
    pub(crate) position: u64,
    pub(crate) len: usize,
    pub(crate) answer: Sender<Result<Bytes, SnapshotError>>,
}
