//! How the transactions end that the leaders have open. Their outcome is never guessed.
//!
//! A coordinator ends a transaction that is not complete. For a complete one, the join of the leader adds the missing marker.

use super::disks::Found;
use super::doubt::Doubt;
use super::fitter::{Fitter, OpenLeader, TopicPast, Transactions};
use super::report::{EndedBy, FittedTransaction};
use super::tasks::{AddedMarker, BrokerTask, ReplicaAction};
use crate::offline::{CoordinatedTransaction, OpenTransaction, TransactionOutcome};
use kraftlog_codecs::names::{PartitionDir, TRANSACTION_STATE_TOPIC};

/// The time of a record and those of its coordinator may differ by this much. A replica that has missed a whole transaction was out of
/// sync for longer.
const CLOCK_DISTANCE_MS_MAX: i64 = 5_000;

impl<'a> Fitter<'a> {
    pub(super) fn note_transactions(&mut self, topic: &str, past: TopicPast, found: Found<'a>) {
        let partition = || format!("{topic}-{}", found.partition);
        let is_revived = past.is_undeleted || found.is_set_aside();
        if is_revived
            && found.log.producer_id_max().is_some()
            && !self.surveyed[&found.broker].lists_transactions
        {
            self.report.partitions_with_unseen_transactions.push(partition());
        }

        let Some(transactions) = found.log.transactions() else { return };
        for one in transactions.coordinated.iter().filter(|_| topic == TRANSACTION_STATE_TOPIC) {
            self.transactions.by_producer.entry(one.producer_id).or_default().push(one);
        }
        if !transactions.open.is_empty() {
            self.transactions.leaders.push(OpenLeader { partition: partition(), found, past });
        }
    }

    /// Comes after all topics.
    pub(super) fn end_transactions(&mut self) {
        let Transactions { leaders, by_producer } = std::mem::take(&mut self.transactions);
        let has_all_decisions = self.has_all_decisions();

        for leader in &leaders {
            let all = leader.found.log.open_transactions();
            let (mut markers, mut first_left_open) = (Vec::new(), None);

            for (at, open) in all.iter().enumerate() {
                let recorded = by_producer.get(&open.producer_id).map_or(&[][..], Vec::as_slice);
                let next = first_left_open.or(all.get(at + 1)).map_or(i64::MAX, |next| next.first_offset);

                match self.end(leader, open, recorded, has_all_decisions) {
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
    }

    /// False if the end of a coordinator's log may be lost. Its last transaction may then be an earlier one.
    fn has_all_decisions(&self) -> bool {
        let report = &self.report;
        let doubtful = [&report.partitions_at_risk, &report.shortened_partitions, &report.chosen_partitions];

        let mut partitions = doubtful.into_iter().flatten().filter_map(|name| PartitionDir::parse(name));
        !partitions.any(|partition| partition.topic == TRANSACTION_STATE_TOPIC)
    }

    /// Returns the producer epoch and the outcome of the marker to add. `recorded` are the transactions of this producer.
    fn end(
        &mut self,
        leader: &OpenLeader<'_>,
        open: &OpenTransaction,
        recorded: &[&CoordinatedTransaction],
        has_all_decisions: bool,
    ) -> Option<(i16, TransactionOutcome)> {
        let in_partition = || recorded.iter().filter(|one| one.partitions.contains(&leader.partition));
        if !leader.is_revived() && in_partition().any(|one| one.outcome.is_none()) {
            return None;
        }

        let same = in_partition().find(|one| leader.is_same(open, one, has_all_decisions));
        let chosen = self.chosen_outcome(leader, open);
        if let Some(decided) = same.and_then(|same| same.outcome)
            && chosen.is_some_and(|chosen| chosen != decided)
        {
            let (partition, producer_id) = (leader.partition.clone(), open.producer_id);
            self.doubts.push(Doubt::OtherOutcome { partition, producer_id, decided });
            return None;
        }

        let (outcome, ended_by) = match (same, chosen) {
            _ if leader.is_torn() && same.is_none_or(|same| same.outcome.is_some()) => {
                (same.and_then(|same| same.outcome), EndedBy::Nobody)
            }
            (Some(CoordinatedTransaction { outcome: None, .. }), _) => (None, EndedBy::Coordinator),
            (Some(same), _) => (same.outcome, EndedBy::Decision),
            (None, Some(chosen)) => (Some(chosen), EndedBy::Choice),
            (None, None) if leader.is_revived() => {
                self.doubts
                    .push(Doubt::OpenTransaction { partition: leader.partition.clone(), transaction: *open });
                return None;
            }
            (None, None) => (None, EndedBy::Nobody),
        };

        let partition = leader.partition.clone();
        self.report.transactions.push(FittedTransaction { partition, transaction: *open, outcome, ended_by });

        let epoch = same.map_or(0, |same| same.marker_epoch).max(open.producer_epoch);
        outcome.filter(|_| ended_by != EndedBy::Nobody).map(|outcome| (epoch, outcome))
    }

    /// A choice with the partition comes before one for all partitions. Two that contradict each other are none.
    fn chosen_outcome(&self, leader: &OpenLeader<'_>, open: &OpenTransaction) -> Option<TransactionOutcome> {
        let outcomes = |partition: Option<&str>| -> Vec<TransactionOutcome> {
            let choices = self.input.choices.transactions.iter();
            let meant = choices
                .filter(|one| one.producer_id == open.producer_id && one.partition.as_deref() == partition);
            meant.map(|one| one.outcome).collect()
        };

        let chosen =
            [Some(leader.partition.as_str()), None].map(outcomes).into_iter().find(|all| !all.is_empty())?;
        chosen.iter().all(|outcome| *outcome == chosen[0]).then_some(chosen[0])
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

impl OpenLeader<'_> {
    fn is_revived(&self) -> bool {
        self.past.is_undeleted || self.found.is_set_aside()
    }

    fn is_torn(&self) -> bool {
        self.found.log.transactions().is_some_and(|all| all.has_torn_end)
    }

    /// True if `recorded`, which has this partition, is known to be the open transaction.
    fn is_same(
        &self,
        open: &OpenTransaction,
        recorded: &CoordinatedTransaction,
        has_all_decisions: bool,
    ) -> bool {
        let has_begun = recorded.start_ms <= open.last_batch_ms.saturating_add(CLOCK_DISTANCE_MS_MAX);
        let has_ended = recorded.outcome.is_some()
            && recorded.update_ms < open.last_batch_ms.saturating_sub(CLOCK_DISTANCE_MS_MAX);

        // No transaction can add a partition that its coordinator does not know.
        let is_last = self.found.is_set_aside()
            && !self.past.has_namesake
            && has_all_decisions
            && has_begun
            && !has_ended;

        recorded.producer_epoch == open.producer_epoch && (recorded.has_own_epoch || is_last)
    }
}
