//! The operations that callers queue for the log lane and the read lane.

use crate::contents::checked::Summaries;
use crate::contents::removal::Removed;
use crate::contents::vote::{NewVoterMark, VoteChange};
use crate::files::snapshot::publish::Prepared;
use crate::lane::shared::failure::Outcome;
use crate::lane::shared::order::{Hold, Leading};
use crate::sync::budget::Share;
use crate::sync::oneshot::Sender;
use crate::values::error::Fenced;
use crate::values::ids::{Epoch, Offset, SnapshotId};
use crate::values::outcome::append::Appended;
use crate::values::outcome::close::{CloseError, CloseReport};
use crate::values::outcome::delete::DeleteError;
use crate::values::outcome::epoch::EpochError;
use crate::values::outcome::read::{Fetched, ReadError, Wanted};
use crate::values::outcome::truncate::TruncateError;
use crate::values::outcome::vote::{QuorumWriteError, VoteOutcome};
use crate::values::position::EpochEnd;
use crate::values::snapshot::head::SnapshotHead;
use crate::values::snapshot::receive_error::SnapshotReceiveError;
use bytes::Bytes;
use kraftlog_codecs::quorum::QuorumState;
use std::time::Duration;

/// What the log lane does, in the order of the calls.
pub(crate) enum LogOp {
    Append(AppendOp),
    BeginEpoch(BeginEpochOp),
    ReadQuorumState {
        answer: Sender<Option<QuorumState>>,
    },
    WriteQuorumState(VoteOp),
    #[cfg_attr(not(feature = "loader"), allow(dead_code, reason = "only a `Member` asks for it"))]
    MarkNewVoter {
        mark: NewVoterMark,
        answer: Sender<Result<(), QuorumWriteError>>,
    },
    Truncate(TruncateOp),
    InstallSnapshot(InstallOp),
    MoveStart(MoveStartOp),
    /// Frees the [spare](crate::lane::shared::state::Spare) for a snapshot. One `EndLoan` follows each of these.
    LendSpare {
        when: Lend,
        answer: Sender<()>,
    },
    EndLoan,
    /// Takes the space that the spare file lacks, unless it is lent.
    RefillSpare,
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
    /// Closes the log. Nothing is queued after it.
    Close {
        answer: Sender<Result<CloseReport, CloseError>>,
    },
}

/// One append, or several that share a batch.
pub(crate) struct AppendOp {
    /// Complete, checked batches with their final offsets.
    pub(crate) bytes: Bytes,
    pub(crate) batches: Summaries,
    pub(crate) appended: Appended,
    /// [`Order::data_end`](crate::lane::shared::order::Order::data_end) before it.
    pub(crate) data_end_before: Offset,
    /// What the leader of these records has committed.
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) share: Share,
    /// Time of the call.
    pub(crate) called: Duration,
    pub(crate) answer: AnswerTo,
}

/// Who gets the outcome of an append.
pub(crate) enum AnswerTo {
    Ticket(Sender<Outcome>),
    /// A client that blocks its thread, and found the lane busy.
    BlockedThread(Sender<Outcome>),
    /// The client that has borrowed the lane. It takes the outcome from
    /// [`borrowers_answer`](crate::lane::shared::state::LogLane::borrowers_answer), so no ticket is allocated.
    Borrower,
    /// Nobody: the clients of a `Leadership` wait for the high watermark, and a failure ends it.
    Leadership {
        /// The time of each later call whose records have joined this batch.
        joined_calls: Vec<Duration>,
    },
}

impl AppendOp {
    /// The time of each call whose records it has.
    pub(crate) fn calls(&self) -> impl Iterator<Item = Duration> {
        let joined =
            if let AnswerTo::Leadership { joined_calls } = &self.answer { &joined_calls[..] } else { &[] };
        std::iter::once(self.called).chain(joined.iter().copied())
    }
}

impl AnswerTo {
    pub(crate) fn send(self, outcome: Outcome, borrowers_answer: &mut Option<Outcome>) {
        match self {
            AnswerTo::Ticket(sender) | AnswerTo::BlockedThread(sender) => sender.send(outcome),
            AnswerTo::Borrower => *borrowers_answer = Some(outcome),
            AnswerTo::Leadership { .. } => {}
        }
    }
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
    pub(crate) answer: Sender<Result<(), EpochError>>,
}

/// Truncates the log.
pub(crate) struct TruncateOp {
    pub(crate) to: TruncateTo,
    /// For an answer to a fetch.
    pub(crate) asked: Option<Asked>,
    pub(crate) answer: Sender<Result<Offset, TruncateError>>,
}

/// Moves the log start to the end of a snapshot whose checksums were all checked.
pub(crate) struct MoveStartOp {
    pub(crate) id: SnapshotId,
    pub(crate) answer: Sender<Result<Removed, DeleteError>>,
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
    pub(crate) answer: Sender<Result<VoteOutcome, QuorumWriteError>>,
}

/// Installs a snapshot, which may replace the log. Answers whether it has replaced it.
pub(crate) struct InstallOp {
    pub(crate) snapshot: VerifiedSnapshot,
    /// Set if the snapshot was ahead of the log when the caller asked.
    pub(crate) hold: Option<Hold>,
    pub(crate) answer: Sender<Result<bool, SnapshotReceiveError>>,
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
    pub(crate) answer: Sender<Result<Fetched, ReadError>>,
}

/// A verified snapshot. The log lane gives it its name if it has none yet, and replaces the log by it if it is ahead.
pub(crate) struct VerifiedSnapshot {
    pub(crate) id: SnapshotId,
    pub(crate) bytes: u64,
    pub(crate) head: SnapshotHead,
    /// Its file, if it has no name yet, and the epoch of the leader that sent it.
    pub(crate) received: Option<(Prepared, Epoch)>,
}

/// When a loan frees the spare file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lend {
    /// A step has found no space.
    Always,
    /// If less space is free than the spare file has.
    IfDiskIsFull,
}
