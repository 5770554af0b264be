//! The operations that callers queue for the log lane and the read lane.

use crate::epochs::EpochEnd;
use crate::error::Fenced;
use crate::lane::budget::Share;
use crate::lane::oneshot::Sender;
use crate::log::checked::Summaries;
use crate::log::delete::Removed;
use crate::log::replace::{Hold, VerifiedSnapshot};
use crate::outcome::append::{AppendError, Appended};
use crate::outcome::close::{CloseError, CloseReport};
use crate::outcome::delete::DeleteError;
use crate::outcome::epoch::EpochError;
use crate::outcome::read::{Fetched, ReadError};
use crate::outcome::truncate::TruncateError;
use crate::outcome::vote::{QuorumWriteError, VoteOutcome};
use crate::snapshot::SnapshotReceiveError;
use crate::types::{Epoch, Offset, SnapshotId};
use crate::vote::VoteChange;
use bytes::Bytes;
use kraftlog_codecs::quorum::QuorumState;
use std::collections::VecDeque;
use std::time::Duration;

/// What the log lane does, in the order of the calls.
pub(crate) enum LogOp {
    Append(AppendOp),
    BeginEpoch(BeginEpochOp),
    ReadQuorumState {
        answer: Sender<Option<QuorumState>>,
    },
    WriteQuorumState(VoteOp),
    Truncate(TruncateOp),
    InstallSnapshot(InstallOp),
    MoveStart(MoveStartOp),
    /// Tells the next open that a read of this offset has found damage.
    RecordDamage {
        offset: Offset,
        answer: Sender<()>,
    },
    /// Answers when everything queued before is done.
    Flush {
        answer: Sender<Result<(), Fenced>>,
    },
    /// Closes the log. Nothing is queued after it.
    Close {
        answer: Sender<Result<CloseReport, CloseError>>,
    },
}

/// One append.
pub(crate) struct AppendOp {
    /// Complete, checked batches with their final offsets.
    pub(crate) bytes: Bytes,
    pub(crate) batches: Summaries,
    pub(crate) appended: Appended,
    /// What the leader of these records has committed.
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) share: Share,
    /// Time of the call.
    pub(crate) called: Duration,
    pub(crate) answer: AnswerTo,
}

/// Who gets the outcome of an append.
pub(crate) enum AnswerTo {
    Ticket(Sender<Result<Appended, AppendError>>),
    /// The client that has borrowed the lane. It takes the outcome from
    /// [`borrowers_answer`](crate::lane::log_lane::LogLane::borrowers_answer), so no ticket is allocated.
    Borrower,
}

impl AnswerTo {
    pub(crate) fn send(
        self,
        outcome: Result<Appended, AppendError>,
        borrowers_answer: &mut Option<Result<Appended, AppendError>>,
    ) {
        match self {
            AnswerTo::Ticket(ticket) => ticket.send(outcome),
            AnswerTo::Borrower => *borrowers_answer = Some(outcome),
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

/// What callers change in the same step in which they queue an operation.
#[derive(Debug)]
pub(crate) struct Order {
    /// Where the next append begins, after all that is queued.
    pub(crate) next: Offset,
    /// Newest epoch, after all that is queued.
    pub(crate) last_epoch: Epoch,
    /// The epoch that this log leads.
    pub(crate) leading: Option<Leading>,
    /// The epoch in `quorum-state`.
    pub(crate) recorded_epoch: Option<Epoch>,
    /// The epochs of the writes of `quorum-state` that are queued or run, in the order of the calls.
    pub(crate) recording: VecDeque<Epoch>,
    /// Number of operations that keep appends out: truncations that are queued or run, and snapshots that are about to replace
    /// the log.
    pub(crate) holds: usize,
    /// Counts everything that ends a leadership. An operation gives this log a leadership, or gives one back, only if
    /// nothing else has ended it since the call.
    pub(crate) turn: u64,
}

impl Order {
    /// True if records of the leader of this epoch are accepted. A node that has no id may have no epoch in `quorum-state`, or
    /// an older one.
    pub(crate) fn follows(&self, epoch: Epoch, has_node_id: bool) -> bool {
        match self.epoch_for(epoch) {
            Some(recorded) => recorded == epoch || (recorded < epoch && !has_node_id),
            None => !has_node_id,
        }
    }

    /// The epoch of this node, as it counts for the leader of `epoch`. Once the write of a newer epoch is queued, that leader is refused,
    /// because a vote must cover all that the old leader is told. A new leader counts only when its epoch is durable.
    pub(crate) fn epoch_for(&self, epoch: Epoch) -> Option<Epoch> {
        let newer = self.recording.iter().copied().filter(|recording| *recording > epoch).max();
        newer.max(self.recorded_epoch)
    }

    /// True if `quorum-state` has a newer epoch, or its write is queued. Then this log must not lead `epoch`.
    pub(crate) fn has_passed(&self, epoch: Epoch) -> bool {
        self.epoch_for(epoch) > Some(epoch)
    }

    /// This log does not lead any more.
    pub(crate) fn end_leadership(&mut self) {
        self.leading = None;
        self.turn += 1;
    }

    /// The operation of this turn failed: the leadership that it ended continues, unless something else has ended it.
    pub(crate) fn give_back(&mut self, led: Option<Leading>, turn: u64) {
        if self.turn == turn {
            self.leading = self
                .leading
                .or(led)
                .filter(|led| led.epoch >= self.last_epoch && !self.has_passed(led.epoch));
            if let Some(leading) = &mut self.leading {
                // Appends before its start may have failed meanwhile.
                leading.start = leading.start.min(self.next);
            }
        }
    }
}

/// A leadership.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Leading {
    pub(crate) epoch: Epoch,
    /// Where the epoch begins: the place of its leader change.
    pub(crate) start: Offset,
}

/// A read that needs the disk.
pub(crate) struct ReadOp {
    pub(crate) wanted: Wanted,
    pub(crate) answer: Sender<Result<Fetched, ReadError>>,
}

/// What a reader asks for. `from < limit`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Wanted {
    pub(crate) from: Offset,
    pub(crate) limit: Offset,
    pub(crate) bytes_max: usize,
    /// [`Ends::generation`](crate::Ends::generation) when `limit` was read.
    pub(crate) generation: u64,
}
