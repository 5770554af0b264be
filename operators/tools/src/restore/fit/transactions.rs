//! How the transactions end that the leaders have open. None stays open, because the next marker of its producer would end it, too.
//! That marker can have the wrong outcome, and until it comes, consumers with `read_committed` stop at the open transaction.
//!
//! A coordinator ends a transaction that is not complete. For a complete one, the join of the leader adds the missing marker. If `matching.rs`
//! finds no record of a transaction, the operator must choose.

use super::disks::Found;
use super::doubt::Doubt;
use super::fitter::{Fitter, OpenLeader, TopicPast, Transactions};
use super::input::TransactionChoice;
use super::matching::{Matched, Recorded};
use super::partition::Shape;
use super::report::{EndedBy, FittedTransaction};
use super::tasks::{AddedMarker, BrokerTask, ReplicaAction};
use crate::offline::{OpenTransaction, TransactionOutcome};
use kraftlog_codecs::names::{PartitionDir, TRANSACTION_STATE_TOPIC};
use std::collections::HashSet;

impl<'a> Fitter<'a> {
    /// `found` is the leader of `all`. Comes directly after its partition.
    pub(super) fn note_transactions(
        &mut self,
        shape: &Shape<'_>,
        past: TopicPast,
        found: Found<'a>,
        all: &[Found<'_>],
    ) {
        let is_revived = past.is_undeleted || found.is_set_aside();
        if is_revived
            && found.log.producer_id_max().is_some()
            && !self.surveyed[&found.broker].lists_transactions
        {
            self.report.partitions_with_unseen_transactions.push(shape.partition_name(found.partition));
            self.unseen_leaders.entry(found.broker).or_default().insert(found.log.name().to_owned());
        }

        if let Some(recorded) = found.log.transactions().filter(|_| shape.name == TRANSACTION_STATE_TOPIC) {
            self.transactions.add_coordinator(recorded);
        }
        if found.log.open_transactions().is_empty() {
            return;
        }

        let partition = shape.partition_name(found.partition);
        let has_lost_records = self.report.shortened_partitions.contains(&partition)
            || self.report.chosen_partitions.contains(&partition);
        let is_at_risk = self.report.partitions_at_risk.contains(&partition)
            || (self.input.choices.has_lost_disks() && shape.topic.known.is_none());

        // The leader has the committed records of each other replica, unless it has lost records.
        let was_in_sync = !has_lost_records && all.iter().any(|one| self.was_in_sync(shape.topic, one));
        let may_lack_markers = is_revived || has_lost_records || is_at_risk;
        self.transactions.leaders.push(OpenLeader { partition, found, past, was_in_sync, may_lack_markers });
    }

    /// Comes after all topics.
    pub(super) fn end_transactions(&mut self) {
        let Transactions { leaders, by_producer, producers } = std::mem::take(&mut self.transactions);
        let is_complete = self.has_all_decisions();
        let mut used = HashSet::new();

        for leader in &leaders {
            let all = leader.found.log.open_transactions();
            let (mut markers, mut first_left_open) = (Vec::new(), None);

            for (at, open) in all.iter().enumerate() {
                let recorded = Recorded {
                    producer: producers.get(&open.producer_id).copied(),
                    transactions: by_producer.get(&open.producer_id).map_or(&[][..], Vec::as_slice),
                    is_complete,
                };
                let next = first_left_open.or(all.get(at + 1)).map_or(i64::MAX, |next| next.first_offset);

                match self.end(leader, open, &recorded, &mut used) {
                    Some((producer_epoch, outcome)) => markers.push(AddedMarker {
                        producer_id: open.producer_id,
                        producer_epoch,
                        first_offset: open.first_offset,
                        stable_offset: next,
                        outcome,
                    }),
                    None => first_left_open = first_left_open.or(Some(open)),
                }
            }
            self.add_markers(&leader.found, markers);
        }

        // Another doubt may hide the transaction of a choice.
        if self.doubts.is_empty() {
            let unused = self.input.choices.transactions.iter().filter(|choice| !used.contains(choice));
            self.doubts.extend(unused.map(|choice| Doubt::UnusedChoice { choice: choice.clone() }));
        }
    }

    /// False if a partition of `__transaction_state` may have lost records.
    fn has_all_decisions(&self) -> bool {
        let report = &self.report;
        let doubtful = [&report.partitions_at_risk, &report.shortened_partitions, &report.chosen_partitions];

        let mut partitions = doubtful.into_iter().flatten().filter_map(|name| PartitionDir::parse(name));
        !partitions.any(|partition| partition.topic == TRANSACTION_STATE_TOPIC)
    }

    /// Returns the producer epoch and the outcome of the marker to add. `used` gets the choice that counts for this transaction.
    fn end(
        &mut self,
        leader: &OpenLeader<'_>,
        open: &OpenTransaction,
        recorded: &Recorded<'_>,
        used: &mut HashSet<&'a TransactionChoice>,
    ) -> Option<(i16, TransactionOutcome)> {
        let same = recorded.same(leader, open);

        // A replica with all markers can only have the last transaction of a producer open.
        let record = same.map(|same| same.record).or(recorded.last_in(&leader.partition));
        if !leader.may_lack_markers && record.is_some_and(|record| !record.is_complete()) {
            return None;
        }

        let choice = self.choice_for(leader, open);
        used.extend(choice);

        let fitted = decide(leader, open, recorded, same, choice.map(|choice| choice.outcome));
        let fitted = fitted.map_err(|doubt| self.doubts.push(doubt)).ok()?;
        let outcome = fitted.outcome;
        self.report.transactions.push(fitted);

        let epoch = same.map_or(0, |same| same.record.marker_epoch).max(open.producer_epoch);
        Some((epoch, outcome?))
    }

    /// A choice with the partition comes before one for all partitions. Two that contradict each other are none.
    fn choice_for(&self, leader: &OpenLeader<'_>, open: &OpenTransaction) -> Option<&'a TransactionChoice> {
        let meant = |partition: Option<&str>| -> Vec<&'a TransactionChoice> {
            let choices = self.input.choices.transactions.iter();
            choices
                .filter(|one| one.producer_id == open.producer_id && one.partition.as_deref() == partition)
                .collect()
        };

        let chosen =
            [Some(leader.partition.as_str()), None].map(meant).into_iter().find(|all| !all.is_empty())?;
        chosen.iter().all(|one| one.outcome == chosen[0].outcome).then_some(chosen[0])
    }

    fn add_markers(&mut self, found: &Found<'_>, markers: Vec<AddedMarker>) {
        if markers.is_empty() {
            return;
        }

        let tasks = self.tasks.entry(found.broker).or_default();
        let is_its =
            |task: &BrokerTask| task.directory == found.directory as usize && task.name == found.log.name();
        let at = tasks.iter().position(is_its).unwrap_or_else(|| {
            tasks.push(found.task(ReplicaAction::Use { new_name: None, cut_from: None, cut_before: None }));
            tasks.len() - 1
        });
        tasks[at].markers = markers;
    }
}

/// `same` is the record of `open`.
fn decide(
    leader: &OpenLeader<'_>,
    open: &OpenTransaction,
    recorded: &Recorded<'_>,
    same: Option<Matched<'_>>,
    chosen: Option<TransactionOutcome>,
) -> Result<FittedTransaction, Doubt> {
    let partition = leader.partition.clone();
    let producer_id = open.producer_id;
    let facts = Box::new(recorded.facts(&partition));

    let (outcome, ended_by) = match (same, chosen) {
        (None, None) => return Err(Doubt::OpenTransaction { partition, transaction: *open, facts }),
        (Some(Matched { record, .. }), _) if chosen.is_none() || chosen == record.decision() => {
            (record.outcome, if record.is_complete() { EndedBy::Decision } else { EndedBy::Coordinator })
        }
        (Some(Matched { record, is_proven: true }), _) => match record.decision() {
            Some(decided) => return Err(Doubt::OtherOutcome { partition, producer_id, decided }),
            None if chosen == Some(TransactionOutcome::Commit) => {
                return Err(Doubt::NotEnded { partition, producer_id });
            }
            None => (chosen, EndedBy::Choice),
        },
        _ => (chosen, EndedBy::Choice),
    };

    let is_against = ended_by == EndedBy::Choice && chosen.is_some_and(|chosen| facts.speak_against(chosen));
    Ok(FittedTransaction {
        partition,
        transaction: *open,
        outcome,
        ended_by,
        against: is_against.then_some(facts),
    })
}
