//! The calls of a follower: answers to fetches, appends, truncations, and snapshots from a leader.

use super::caller::{Caller, Rules, check_not_outdated};
use super::history::{BatchId, numbered_record, parse};
use super::leading::HeldTicket;
use super::outcome::{NoResult, Outcome};
use kraftlog::bare_log::{FetchOutcome, FollowerAppend, Ticket};
use kraftlog::snapshot::{SnapshotBytes, SnapshotReceiver};
use kraftlog::{Bytes, EpochEnd, FetchAnswer, Leader, Offset};
use std::fmt::Debug;

/// What a leader has answered to a fetch.
#[derive(Clone)]
pub(super) struct Answer {
    leader: Leader,
    asked: EpochEnd,
    answer: FetchAnswer,
}

/// A snapshot on its way from a leader.
pub(super) struct Transfer {
    receiver: SnapshotReceiver,
    file: Bytes,
}

impl Caller<'_> {
    /// Mostly the newest one of the other leaders.
    pub(super) fn any_leader(&self) -> Option<Leader> {
        let leaders = self.quorum().other_leaders();
        self.recent(&leaders)
    }

    /// The node may hear of the new leader at once, and get an answer that it applies only later.
    pub(super) fn elect_another(&self) {
        let leader = self.quorum().elect_another();
        self.trace
            .step(format!("elected: {leader:?} at {:?}", self.quorum().log_of(leader.epoch).position()));
        self.let_work(leader);
        if self.one_in(2) {
            self.fetch(leader);
        }
    }

    /// Another leader appends, and may commit and write a snapshot.
    pub(super) fn let_work(&self, leader: Leader) {
        let mut quorum = self.quorum();
        for _ in 0..=self.below(3) {
            quorum.append(leader.epoch);
        }
        if self.one_in(2) {
            quorum.commit(leader.epoch);
        }
        if self.one_in(2) {
            quorum.compact(leader.epoch);
        }

        let (position, committed) = (quorum.log_of(leader.epoch).position(), quorum.committed.end());
        self.trace.step(format!("{leader:?} is at {position:?}; committed: {committed}"));
    }

    pub(super) async fn catch_up(&self) {
        if self.is_without_leader() && !self.one_in(4) {
            self.elect_another();
        }
        if let Some(leader) = self.any_leader() {
            self.catch_up_with(leader).await;
        }
    }

    /// Obeys a leader that does not know that the log has a newer epoch.
    pub(super) async fn obey_deposed_leader(&self) {
        let mut leaders = self.quorum().other_leaders();
        leaders.retain(|leader| leader.epoch < self.log.last_epoch());

        if let Some(leader) = self.recent(&leaders) {
            self.catch_up_with(leader).await;
        }
    }

    /// Follows a leader, or forgets to, and fetches a few times.
    async fn catch_up_with(&self, leader: Leader) {
        if !self.one_in(5) {
            self.follow(leader).await;
        }

        for _ in 0..=self.below(8) {
            let answer = self.fetch(leader);
            if self.one_in(4) {
                self.pause().await;
            }
            if !self.apply(answer).await {
                break;
            }
        }
        if self.one_in(3) {
            self.replay_to_end().await;
        }
    }

    /// Applies an answer late, or once more.
    pub(super) async fn apply_old_answer(&self) {
        let mut answers = self.world.answers.borrow().clone();
        if self.one_in(2) {
            // The log may have other records now, which end at the same offset.
            answers.retain(|answer| answer.asked.end_offset == self.log.end_offset());
            answers.sort_by_key(|answer| (answer.asked != self.log.position(), answer.leader.epoch));
        }

        let Some(answer) = self.recent(&answers) else { return };
        if self.one_in(3) {
            self.follow(answer.leader).await;
        }
        self.apply(answer).await;
    }

    /// Two elections follow each other. The first leader lacks the node's last records, and the second has them. The second answers
    /// first, but the node applies that answer last.
    pub(super) async fn apply_answers_out_of_order(&self) {
        let shorter = self.quorum().committed.clone();
        let same = self.quorum().log_up_to(self.log.position());
        let [first, second] = [shorter, same].map(|log| {
            let mut quorum = self.quorum();
            let leader = quorum.elect_another_with(log);
            (0..3).for_each(|_| quorum.append(leader.epoch));
            leader
        });
        let early = self.fetch(second);

        self.follow(first).await;
        for _ in 0..4 {
            if !self.apply(self.fetch(first)).await || self.log.end_offset() >= early.asked.end_offset {
                break;
            }
        }

        self.follow(second).await;
        self.apply(early).await;
    }

    fn fetch(&self, leader: Leader) -> Answer {
        let asked = self.log.durable_position();
        let answer = Answer { leader, asked, answer: self.quorum().answer(leader.epoch, asked) };
        self.world.answers.borrow_mut().push(answer.clone());
        answer
    }

    /// True if another fetch may bring more.
    async fn apply(&self, Answer { leader, asked, answer }: Answer) -> bool {
        let stored = self.ledger().election.epoch;
        let applying = self.log.apply_fetch(leader, asked, answer.clone());

        let outcome = match &answer {
            FetchAnswer::Records { bytes, high_watermark } => {
                let arguments = (leader, asked, bytes.len(), high_watermark);
                self.call("apply_fetch(Records)", arguments, applying).await
            }
            FetchAnswer::Diverging(end) => {
                self.remove(leader, "apply_fetch(Diverging)", (asked, end), applying).await
            }
            FetchAnswer::Snapshot(id) => {
                // The log may be truncated although the snapshot is refused.
                self.ledger().begin_removal(leader.epoch);
                let rules = Rules { has_steps: true, ..Rules::default() };
                self.call_with(rules, "apply_fetch(Snapshot)", (leader, asked, id), applying).await
            }
        };

        let Ok(outcome) = outcome else { return false };
        if !matches!(outcome, FetchOutcome::Nothing) {
            check_not_outdated("apply_fetch", leader.epoch, stored);
        }
        match (outcome, answer) {
            (FetchOutcome::Queued(ticket), FetchAnswer::Records { bytes, .. }) => {
                self.note_fetched(ticket, &bytes).await;
            }
            (FetchOutcome::Snapshot(receiver), _) => self.begin_transfer(receiver).await,
            (FetchOutcome::Truncated(_), _) => {}
            _ => return false,
        }
        true
    }

    /// Acts on a new answer with the calls that a Raft client like Kafka's uses.
    pub(super) async fn fetch_as_kafka(&self) {
        let Some(leader) = self.any_leader() else { return };
        if self.one_in(2) {
            self.follow(leader).await;
        }
        let (stored, asked) = (self.ledger().election.epoch, self.log.position());
        let answer = self.quorum().answer(leader.epoch, asked);

        match answer {
            FetchAnswer::Records { bytes, .. } => {
                let appending = async { self.log.append_as_follower(leader.epoch, bytes.clone()) };
                let outcome = self.call("append_as_follower", (leader, asked, bytes.len()), appending).await;
                if let Ok(FollowerAppend::Queued(ticket)) = outcome {
                    check_not_outdated("append_as_follower", leader.epoch, stored);
                    self.note_fetched(ticket, &bytes).await;
                }
            }
            // These calls leave it to the caller that the leader is the current one.
            FetchAnswer::Diverging(_) if leader.epoch != self.quorum().newest => {}
            FetchAnswer::Diverging(end) => {
                if self.one_in(2) {
                    let truncating = self.log.truncate_to_end_offset(end);
                    let _ = self.remove(leader, "truncate_to_end_offset", end, truncating).await;
                } else {
                    let offset = end.end_offset;
                    let _ = self.remove(leader, "truncate_to", offset, self.log.truncate_to(offset)).await;
                }
            }
            FetchAnswer::Snapshot(_) => self.store_snapshot(leader).await,
        }
    }

    /// Asks to remove committed records. No leader orders that, so the audit finds it if the log does not refuse.
    pub(super) async fn truncate_committed(&self) {
        let committed = self.log.committed_end();
        if committed > Offset::ZERO {
            let offset = Offset(self.within(0..committed.0));
            let _ = self.call("truncate_to", offset, self.log.truncate_to(offset)).await;
        }
    }

    /// Begins to store the snapshot of a leader, whether the log needs it or not.
    pub(super) async fn store_snapshot(&self, leader: Leader) {
        let Some(id) = self.quorum().snapshot_of(leader.epoch) else { return };
        if let Ok(receiver) =
            self.call("store_snapshot", (id, leader), self.log.store_snapshot(id, leader)).await
        {
            self.begin_transfer(receiver).await;
        }
    }

    async fn begin_transfer(&self, receiver: SnapshotReceiver) {
        let file = self.quorum().snapshot_file(receiver.id(), &[numbered_record(0, 200)]);
        let transfer = Transfer { receiver, file };

        if self.one_in(4) {
            self.held().transfers.push(transfer);
        } else {
            self.transfer(transfer).await;
        }
    }

    pub(super) async fn continue_transfer(&self) {
        let transfer = self.take_any(&mut self.held().transfers);
        if let Some(transfer) = transfer {
            self.transfer(transfer).await;
        }
    }

    /// Writes the parts, and finishes. It also does so after an error, and before the last part.
    async fn transfer(&self, Transfer { mut receiver, file }: Transfer) {
        let (id, leader) = (receiver.id(), receiver.leader());
        let rules = Rules { outlives_log: true, ..Rules::default() };

        while receiver.position() < file.len() as u64 && !self.one_in(20) {
            let position = receiver.position();
            let rest = file.slice(position as usize..);
            let bytes = rest.slice(..rest.len().min(100 + self.below(600)));
            let sender = self.any_leader().filter(|_| self.one_in(10)).unwrap_or(leader);

            let written = if self.one_in(3) {
                let writing = receiver.write_at(sender, position, bytes);
                self.call_with(rules, "receiver.write_at", (id, position), writing).await
            } else {
                let writing =
                    receiver.write(sender, SnapshotBytes::new(id, file.len() as u64, position, bytes));
                self.call_with(rules, "receiver.write", (id, position), writing).await
            };
            if written.is_err() && self.one_in(2) {
                break;
            }
        }

        let stored = self.ledger().election.epoch;
        if self.remove(leader, "receiver.finish", id, receiver.finish()).await.is_ok() {
            check_not_outdated("a snapshot", leader.epoch, stored);
        }
    }

    /// A call with which `leader` removes records.
    async fn remove<T, E: Debug>(
        &self,
        leader: Leader,
        name: &str,
        arguments: impl Debug,
        future: impl Future<Output = Result<T, E>>,
    ) -> Outcome<T> {
        let removal = self.ledger().begin_removal(leader.epoch);
        let outcome = self.call(name, (leader, arguments), future).await;

        if matches!(outcome, Err(NoResult::Refused | NoResult::Failed)) {
            self.ledger().removal_refused(removal);
        }
        outcome
    }

    async fn note_fetched(&self, ticket: Ticket, bytes: &Bytes) {
        let batches: Vec<BatchId> = parse(bytes).iter().map(|batch| batch.id).collect();
        let round = self.ledger().round;
        let held = HeldTicket { ticket, batches, round, series: None };

        if self.one_in(3) {
            self.hold(held).await;
        } else {
            self.wait_for(&held).await;
        }
    }
}
