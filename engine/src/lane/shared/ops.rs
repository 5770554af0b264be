//! The operations that callers queue for the log lane and the read lane.

use crate::files::snapshot::publish::Prepared;
use crate::lane::shared::appends::AppendOp;
use crate::lane::shared::failure::KnownFailures;
use crate::lane::shared::order::{Hold, Leading};
use crate::log_state::removal::Removed;
use crate::log_state::vote::{NewVoterMark, VoteChange};
use crate::sync::oneshot::Sender;
use crate::values::engine_error::EngineError;
use crate::values::error::Fenced;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::close::CloseReport;
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::log_error::LogError;
use crate::values::outcome::read::{Fetched, Wanted};
use crate::values::outcome::vote::VoteOutcome;
use crate::values::position::EpochEnd;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::head::SnapshotHead;
use bytes::Bytes;
use kraftlog_codecs::quorum::QuorumState;

/// What the log lane does, in the order of the calls.
pub(crate) enum LogOp {
    Append(AppendOp),
    BeginEpoch(BeginEpochOp),
    ReadQuorumState {
        answer: Sender<Option<QuorumState>>,
    },
    WriteQuorumState(VoteOp),
    MarkNewVoter {
        mark: NewVoterMark,
        answer: Sender<Result<(), ElectionError>>,
    },
    SaveHardState {
        state: Bytes,
        answer: Sender<Result<(), EngineError>>,
    },
    /// Moves the start of a store, and answers with the new one.
    Purge {
        to: PurgeTo,
        answer: Sender<Result<Offset, EngineError>>,
    },
    /// Moves the start of a new Raft store to the index of its first append.
    BeginAt {
        first: Offset,
        answer: Sender<Result<(), EngineError>>,
    },
    /// Publishes the snapshot of a store. Answers false if there is a newer one.
    ReplaceSnapshot {
        prepared: Prepared,
        answer: Sender<Result<bool, SnapshotError>>,
    },
    Truncate(TruncateOp),
    InstallSnapshot(InstallOp),
    MoveStart(MoveStartOp),
    /// Frees the [spare](crate::lane::shared::state::Spare) for a snapshot, if the disk is nearly full. One `EndLoan` follows each of these.
    LendSpare {
        answer: Sender<()>,
    },
    EndLoan,
    /// Tells the next open that a read of this offset has found damage.
    RecordDamage {
        offset: Offset,
        answer: Sender<()>,
    },
    /// Answers when everything queued before is done.
    Flush {
        answer: Sender<Result<(), Fenced>>,
    },
    /// Replaces `kraftlog.state` before it is due.
    RenewState,
    /// The high watermark has risen, so `kraftlog.state` becomes due also without an append.
    NoteCommit,
    /// Closes the log. Nothing is queued after it.
    Close {
        known: KnownFailures,
        answer: Sender<Result<CloseReport, LogError>>,
    },
}

/// Begins an epoch as leader. It counts as the newest epoch from the call on, so that nothing older is accepted while
/// it is written.
pub(crate) struct BeginEpochOp {
    pub(crate) epoch: Epoch,
    /// Newest epoch before the call.
    pub(crate) last: Epoch,
    /// The leadership before the call. It continues if this fails.
    pub(crate) led: Option<Leading>,
    /// [`Order::turn`] after the call.
    pub(crate) turn: u64,
    pub(crate) answer: Sender<Result<(), ElectionError>>,
}

/// Where a store is to start.
#[derive(Debug, Clone, Copy)]
pub(crate) enum PurgeTo {
    /// At an offset of its log.
    Offset(Offset),
    /// After an entry, which its log may lack.
    Entry(SnapshotId),
}

impl PurgeTo {
    pub(crate) fn start(self) -> Offset {
        match self {
            PurgeTo::Offset(offset) => offset,
            PurgeTo::Entry(id) => id.end_offset,
        }
    }
}

/// Truncates the log.
pub(crate) struct TruncateOp {
    pub(crate) to: TruncateTo,
    /// For an answer to a fetch.
    pub(crate) asked: Option<Asked>,
    pub(crate) answer: Sender<Result<Offset, LogError>>,
}

/// Moves the log start to the end of a snapshot whose checksums were all checked.
pub(crate) struct MoveStartOp {
    pub(crate) id: SnapshotId,
    pub(crate) answer: Sender<Result<Removed, LogError>>,
}

/// The request whose answer asks for a truncation.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Asked {
    /// Epoch of the leader.
    pub(crate) leader: Epoch,
    /// Last epoch and end of this log.
    pub(crate) position: EpochEnd,
}

/// Where a truncated log ends.
#[derive(Debug, Clone, Copy)]
pub(crate) enum TruncateTo {
    Offset(Offset),
    /// Where the leader's log and this one are equal, if this is the end of an epoch in the leader's.
    EndOf(EpochEnd),
}

/// Replaces `quorum-state`.
pub(crate) struct VoteOp {
    pub(crate) epoch: Epoch,
    pub(crate) change: VoteChange,
    /// The leadership that the new state ends. It continues if this fails.
    pub(crate) led: Option<Leading>,
    /// [`Order::turn`] after the call.
    pub(crate) turn: u64,
    pub(crate) answer: Sender<Result<VoteOutcome, ElectionError>>,
}

/// Installs a snapshot, which may replace the log. Answers whether it has replaced it.
pub(crate) struct InstallOp {
    pub(crate) snapshot: VerifiedSnapshot,
    /// Set if the snapshot was ahead of the log when the caller asked.
    pub(crate) hold: Option<Hold>,
    pub(crate) answer: Sender<Result<bool, SnapshotError>>,
}

impl LogOp {
    /// True if appends that wait before this operation are not written.
    pub(crate) fn removes_records(&self) -> bool {
        match self {
            LogOp::Truncate(_) => true,
            LogOp::InstallSnapshot(op) => op.hold.is_some(),
            _ => false,
        }
    }

    /// The epoch that this operation brings into the log.
    pub(crate) fn epoch(&self) -> Option<Epoch> {
        match self {
            LogOp::Append(op) => Some(op.appended.epoch),
            LogOp::BeginEpoch(op) => (op.epoch > op.last).then_some(op.epoch),
            _ => None,
        }
    }
}

/// A read that needs the disk.
pub(crate) struct ReadOp {
    pub(crate) wanted: Wanted,
    pub(crate) answer: Sender<Result<Fetched, LogError>>,
}

/// A verified snapshot. The log lane gives it its name if it has none yet, and replaces the log by it if it is ahead.
pub(crate) struct VerifiedSnapshot {
    pub(crate) id: SnapshotId,
    pub(crate) bytes: u64,
    pub(crate) head: SnapshotHead,
    /// Its file, if it has no name yet, and the epoch of the leader that sent it, if the caller has named one.
    pub(crate) received: Option<(Prepared, Option<Epoch>)>,
}
