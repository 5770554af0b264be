//! Which record of a coordinator is about an open transaction.
//!
//! A record names a producer, its epoch, and the names of partitions. Before `transaction.version` 2, many transactions share all of these, and
//! a replica may have missed some of them. Producers set the times of their batches, so a time can only speak against a record.
//!
//! Besides the same producer epoch, one of these must hold:
//!
//! - No other transaction has this epoch.
//! - The replica and the coordinator both show that it is the first one of this epoch in the partition. If another topic has had the name, or
//!   if it began after the last record, it must also be the last one.
//! - It is the last one in the partition, and the replica was in sync when its topic was deleted. It then has the marker of each earlier one, and
//!   no later one can add a partition that does not exist. This fails if another topic has had the name. A power failure can also have taken
//!   the end of the replica, so it is no proof, and the operator may overrule it.
//!
//! With any `transaction.version`, the surveys can lack the record. Compaction may have removed it,
//! or it is too old for the limited list of a survey.

use super::fitter::OpenLeader;
use super::report::{LastTransaction, TransactionFacts};
use crate::offline::{
    CoordinatedProducer, CoordinatedTransaction, OpenTransaction, TransactionOutcome, TransactionState,
};

/// The time of a record and those of its coordinator may differ by this much.
const CLOCK_DISTANCE_MS_MAX: i64 = 5_000;

/// What the surveys have of one producer.
pub(super) struct Recorded<'a> {
    pub(super) producer: Option<&'a CoordinatedProducer>,
    pub(super) transactions: &'a [&'a CoordinatedTransaction],
    /// False if the end of a coordinator's log may be lost. Its last transaction may then be an earlier one.
    pub(super) is_complete: bool,
}

/// The record of an open transaction.
#[derive(Clone, Copy)]
pub(super) struct Matched<'a> {
    pub(super) record: &'a CoordinatedTransaction,
    pub(super) is_proven: bool,
}

impl<'a> Recorded<'a> {
    /// `None` if it is not known.
    pub(super) fn same(&self, leader: &OpenLeader<'_>, open: &OpenTransaction) -> Option<Matched<'a>> {
        let of_epoch = self.transactions.iter().filter(|record| record.producer_epoch == open.producer_epoch);
        of_epoch.filter_map(|record| self.compare(leader, open, record)).max_by_key(|same| same.is_proven)
    }

    fn compare(
        &self,
        leader: &OpenLeader<'_>,
        open: &OpenTransaction,
        record: &'a CoordinatedTransaction,
    ) -> Option<Matched<'a>> {
        let is_listed = record.partitions.contains(&leader.partition);
        if record.has_own_epoch {
            return is_listed.then_some(Matched { record, is_proven: true });
        }

        let is_too_early = record.decision().is_some()
            && record.update_ms < open.last_batch_ms.saturating_sub(CLOCK_DISTANCE_MS_MAX);
        let is_too_late = record.start_ms > open.last_batch_ms.saturating_add(CLOCK_DISTANCE_MS_MAX);
        let is_last = is_listed && self.is_complete;
        let has_namesake = leader.past.has_namesake;

        let is_first = open.is_first && record.first_in.contains(&leader.partition);
        let is_proven = is_first && (is_last || !(has_namesake || is_too_late));
        let was_last = is_last && leader.was_in_sync && !has_namesake && !is_too_late;
        ((is_proven || was_last) && !is_too_early).then_some(Matched { record, is_proven })
    }

    /// The last transaction of the producer in a partition with this name.
    pub(super) fn last_in(&self, partition: &String) -> Option<&'a CoordinatedTransaction> {
        let here = self.transactions.iter().copied().filter(|one| one.partitions.contains(partition));
        here.max_by_key(|one| (!one.is_complete(), one.producer_epoch))
    }

    pub(super) fn facts(&self, partition: &String) -> TransactionFacts {
        let last_here = self.last_in(partition).map(|one| LastTransaction {
            start_ms: one.start_ms,
            update_ms: one.update_ms,
            outcome: one.decision(),
        });
        TransactionFacts { producer: self.producer.cloned(), last_here }
    }
}

impl TransactionFacts {
    /// True if the last transaction that is known has another outcome, or none yet.
    pub(super) fn speak_against(&self, chosen: TransactionOutcome) -> bool {
        let state =
            self.producer.as_ref().map(|one| one.state).filter(|state| *state != TransactionState::Empty);
        let last = self.last_here.map(|last| last.outcome).or(state.map(TransactionState::decision));

        last.is_some_and(|outcome| outcome != Some(chosen))
    }
}
