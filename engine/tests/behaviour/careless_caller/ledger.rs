//! What the node has promised, and the rules that follow from it. It knows only calls and their answers, never the engine's state.
//!
//! Time is counted in rounds. An audit ends each round: it compares the log with the ledger, and then all of the log counts as
//! acknowledged.

use super::history::{BatchId, History, Serial};
use super::quorum::{ME, Quorum};
use kraftlog::{Epoch, EpochEnd, NodeId, Offset};
use kraftlog_codecs::quorum::QuorumState;
use std::collections::{BTreeMap, BTreeSet};

pub(super) type Round = u64;

/// What `quorum-state` must have at least.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Election {
    pub(super) epoch: Epoch,
    pub(super) voted: Option<NodeId>,
    pub(super) leader: Option<NodeId>,
}

impl Election {
    pub(super) fn of(state: &QuorumState) -> Election {
        Election {
            epoch: Epoch(state.leader_epoch),
            voted: state.voted.map(|vote| NodeId(vote.id)),
            leader: state.leader_id.map(NodeId),
        }
    }
}

/// A call with which a leader may remove the records that its own log does not have.
struct Removal {
    leader: Epoch,
    round: Round,
}

/// The appends of a leader, as far as their tickets show them. A failure takes offsets back, and so ends a *series*: the next ticket
/// begins below the end of the last one.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Series {
    number: u64,
    /// The epoch and the end of the last ticket.
    pub(super) last: Option<(Epoch, Offset)>,
    is_failure_received: bool,
}

#[derive(Default)]
pub(super) struct Ledger {
    pub(super) round: Round,
    pub(super) election: Election,
    pub(super) series: Series,
    /// Who has asked for the vote, in each epoch.
    candidates: BTreeSet<(Epoch, NodeId)>,
    /// The epochs that the node has begun as leader.
    led: BTreeSet<Epoch>,
    /// Each with the round in which it was known to be in the log, or on its way there.
    acknowledged: Vec<(BatchId, Round)>,
    /// The appends that were refused, or have failed.
    absent: BTreeSet<Serial>,
    removals: BTreeMap<u64, Removal>,
    removals_begun: u64,
}

impl Ledger {
    /// The node has said that this is durable in `quorum-state`. Answers to calls of several tasks may come in any order.
    pub(super) fn stored(&mut self, new: Election) {
        let old = self.election;
        if new.epoch > old.epoch {
            self.election = new;
        } else if new.epoch == old.epoch {
            let is_other = |a: Option<NodeId>, b: Option<NodeId>| a.zip(b).is_some_and(|(a, b)| a != b);
            assert!(!is_other(old.voted, new.voted), "two votes in one epoch: {old:?} and {new:?}");
            assert!(!is_other(old.leader, new.leader), "two leaders in one epoch: {old:?} and {new:?}");
            self.election =
                Election { voted: old.voted.or(new.voted), leader: old.leader.or(new.leader), ..old };
        }
    }

    /// True if this candidate asks for the first time in this epoch.
    pub(super) fn note_candidate(&mut self, epoch: Epoch, candidate: NodeId) -> bool {
        self.candidates.insert((epoch, candidate))
    }

    pub(super) fn began_to_lead(&mut self, epoch: Epoch) {
        assert!(self.led.insert(epoch), "the node leads epoch {epoch} for the second time");
    }

    /// True if what the node has stored is enough to know that it may not lead `epoch`.
    pub(super) fn forbids_to_lead(&self, epoch: Epoch) -> bool {
        let Election { epoch: stored, voted, leader } = self.election;
        let is_taken = leader.is_some_and(|leader| leader != ME || self.led.contains(&epoch));
        epoch < stored || epoch == stored && (is_taken || voted.is_some_and(|voted| voted != ME))
    }

    /// A leader's append was accepted. `before` is the series at the last moment at which that append was surely not queued. True
    /// if it follows a failure.
    pub(super) fn accepted(&mut self, before: Series, epoch: Epoch, first: Offset, end: Offset) -> bool {
        // Another append was accepted in the meantime, and the order of the two is unknown.
        if (before.number, before.last) != (self.series.number, self.series.last) {
            return false;
        }

        let failed_end = before.last.filter(|(last, end)| *last == epoch && first < *end).map(|(_, end)| end);
        if let Some(failed_end) = failed_end {
            assert!(
                self.series.is_failure_received,
                "an append got offset {first}, but no caller has received the failure of the append that ended at {failed_end}"
            );
        }
        if failed_end.is_some() || before.last.is_none_or(|(last, _)| last != epoch) {
            self.series = Series { number: before.number + 1, last: None, is_failure_received: false };
        }
        self.series.last = Some((epoch, end));
        failed_end.is_some()
    }

    /// A caller has received the failure of an append of this series. An older failure says nothing about newer appends.
    pub(super) fn failure_received(&mut self, series: Series) {
        self.series.is_failure_received |= series.number == self.series.number;
    }

    /// This batch, which was queued in `round`, is durable.
    pub(super) fn acknowledge(&mut self, id: BatchId, round: Round) {
        self.acknowledged.push((id, round));
    }

    pub(super) fn must_be_absent(&mut self, serial: Serial) {
        self.absent.insert(serial);
    }

    /// Before a call that may remove records. It gives no right to a leader whose epoch the node has left.
    pub(super) fn begin_removal(&mut self, leader: Epoch) -> u64 {
        self.removals_begun += 1;
        if leader >= self.election.epoch {
            self.removals.insert(self.removals_begun, Removal { leader, round: self.round });
        }
        self.removals_begun
    }

    pub(super) fn removal_refused(&mut self, removal: u64) {
        self.removals.remove(&removal);
    }

    /// The batches that the log must have now.
    pub(super) fn binding(&self, quorum: &Quorum) -> Vec<BatchId> {
        let may_be_removed = |id: BatchId, round: Round| {
            let mut since = self.removals.values().rev().take_while(|removal| removal.round >= round);
            since.any(|removal| removal.leader >= id.epoch && !quorum.log_of(removal.leader).contains(id))
        };
        self.acknowledged
            .iter()
            .filter(|(id, round)| !may_be_removed(*id, *round))
            .map(|(id, _)| *id)
            .collect()
    }

    /// A candidate needs at least this log to get the node's vote.
    pub(super) fn binding_position(&self, quorum: &Quorum) -> Option<EpochEnd> {
        let last = self.binding(quorum).into_iter().max_by_key(|id| (id.epoch, id.end))?;
        Some(EpochEnd { epoch: last.epoch, end_offset: last.end })
    }

    /// Compares the ledger with what the node has when all is durable, and begins the next round. True if a leader has removed
    /// acknowledged records.
    pub(super) fn audit(&mut self, quorum: &Quorum, log: &History, stored: Election) -> bool {
        for id in self.binding(quorum) {
            assert!(
                log.contains(id),
                "an acknowledged batch is lost: {id:?}; the log ends at {:?}",
                log.position()
            );
        }
        for batch in log.batches() {
            let is_absent = batch.id.serial.is_some_and(|serial| self.absent.contains(&serial));
            assert!(!is_absent, "the log has a batch that was refused or has failed: {:?}", batch.id);
        }

        // The state of a leader has no vote, and none is needed when the leader is known.
        let promised = self.election;
        let keeps_vote = promised.voted.is_none() || stored.voted.or(stored.leader).is_some();
        let keeps_leader = promised.leader.is_none() || stored.leader.is_some();
        assert!(
            stored.epoch > promised.epoch || stored.epoch == promised.epoch && keeps_vote && keeps_leader,
            "an acknowledged vote is lost: {promised:?} was stored, and now there is {stored:?}"
        );
        self.stored(stored);

        let has_removed = self.acknowledged.iter().any(|(id, _)| !log.contains(*id));
        self.round += 1;
        self.acknowledged = log.batches().iter().map(|batch| (batch.id, self.round)).collect();
        has_removed
    }
}
