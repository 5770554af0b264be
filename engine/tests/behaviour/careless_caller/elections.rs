//! The calls that write `quorum-state`, and those that begin a leadership.

use super::caller::{Caller, Rules, check_not_outdated};
use super::ledger::Election;
use super::outcome::NoResult;
use super::quorum::{ME, voter};
use crate::support::sim_node::state;
use kraftlog::bare_log::{ElectionError, VoteOutcome};
use kraftlog::{Epoch, EpochEnd, Leader, NodeId, Offset};
use kraftlog_codecs::quorum::Vote;
use kraftlog_codecs::uuid::Uuid;

const GRANTING: [NodeId; 2] = [ME, NodeId(2)];

#[derive(Debug)]
#[expect(dead_code, reason = "only the names of the variants are used")]
enum NoVote {
    Refusal(VoteOutcome),
    Error(ElectionError),
}

impl Caller<'_> {
    /// Mostly the newest epoch.
    pub(super) fn any_epoch(&self) -> Epoch {
        let epochs: Vec<Epoch> = (0..=self.quorum().newest.0).map(Epoch).collect();
        self.recent(&epochs).unwrap()
    }

    /// True if the node has won the newest epoch since this open.
    pub(super) fn has_won(&self) -> bool {
        self.held().wins.contains(&self.quorum().newest)
    }

    /// True if the last election had no winner, or its winner has restarted.
    pub(super) fn is_without_leader(&self) -> bool {
        let newest = self.quorum().newest;
        !self.has_won() && self.quorum().leader_of(newest).is_none_or(|leader| leader == ME)
    }

    /// True if the node has the committed records below `end`.
    pub(super) fn has_committed(&self, end: Offset) -> bool {
        let epoch = self.quorum().committed.after(end - 1).first().map(|batch| batch.id.epoch);
        end <= self.log.start_offset() || epoch.is_some() && self.log.epoch_at(end - 1) == epoch
    }

    /// The node asks for votes in a new epoch, and leads if it wins.
    pub(super) async fn campaign(&self) {
        let committed = self.quorum().committed.end();
        if !self.has_committed(committed) && !self.one_in(4) {
            self.catch_up().await;
        }

        let epoch = self.quorum().begin_election();
        let is_candidate = self.vote(epoch, ME, self.log.position()).await;

        let committed = self.quorum().committed.end();
        if !is_candidate || self.quorum().newest != epoch || !self.has_committed(committed) {
            return;
        }
        self.quorum().elect_me();
        self.held().wins.push(epoch);
        self.trace.event("the node wins an election");

        if !self.one_in(8) {
            self.lead(epoch).await;
        }
    }

    /// Another node asks for the vote, with a log that is about as long as this one.
    pub(super) async fn answer_candidate(&self) {
        let epoch = if self.one_in(4) { self.quorum().begin_election() } else { self.any_epoch() };
        let candidate = NodeId([2, 2, 2, 3, 3, 3, -1][self.below(7)]);
        let own = self.log.position();
        let position =
            EpochEnd { epoch: own.epoch, end_offset: Offset(own.end_offset.0 + self.within(-2..3)) };

        self.vote(epoch, candidate, position).await;
        if self.one_in(2) {
            self.vote(epoch, NodeId(3), position).await;
        }
    }

    /// True if the vote is granted.
    async fn vote(&self, epoch: Epoch, candidate: NodeId, position: EpochEnd) -> bool {
        let binding = self.ledger().binding_position(&self.quorum());
        let before = self.ledger().election;
        let is_first = self.ledger().note_candidate(epoch, candidate);
        let vote = Vote { id: candidate.0, directory_id: Uuid::ZERO };

        let voting = async {
            match self.log.vote(epoch, vote, position).await {
                Ok(VoteOutcome::Granted) => Ok(true),
                // This refusal stores the epoch.
                Ok(VoteOutcome::LogBehind(_)) => Ok(false),
                Ok(refusal) => Err(NoVote::Refusal(refusal)),
                Err(error) => Err(NoVote::Error(error)),
            }
        };
        let Ok(is_granted) = self.call("vote", (epoch, candidate, position), voting).await else {
            return false;
        };

        check_not_outdated("vote", epoch, before.epoch);
        self.ledger().stored(Election { epoch, voted: is_granted.then_some(candidate), leader: None });
        self.trace.count(if is_granted { "a vote is granted" } else { "a candidate is behind" });

        // A repeated vote was compared with an earlier log. And beside other tasks, a leader may remove records during the call.
        if is_granted
            && is_first
            && self.is_alone.get()
            && let Some(binding) = binding
        {
            let is_behind = (position.epoch, position.end_offset) < (binding.epoch, binding.end_offset);
            assert!(
                !is_behind,
                "a candidate at {position:?} gets the vote, although {binding:?} is acknowledged"
            );
        }
        is_granted
    }

    /// Writes a state as a program does that decides on votes itself. The leader in it is the true one.
    pub(super) async fn write_state(&self) {
        let epoch = self.any_epoch();
        let leader = self.quorum().leader_of(epoch).filter(|_| self.one_in(2));
        let voted = self.one_in(3).then(|| 1 + self.below(3) as i32);
        let new = state(epoch.0, leader.map(|leader| leader.0), voted);

        let stored = self.ledger().election.epoch;
        let election = Election::of(&new);
        if let Some(candidate) = election.voted {
            self.ledger().note_candidate(epoch, candidate);
        }
        if self.call("quorum_state.write", election, self.log.quorum_state().write(&new)).await.is_ok() {
            check_not_outdated("quorum_state.write", epoch, stored);
            self.ledger().stored(election);
        }
    }

    pub(super) async fn read_state(&self) {
        let stored = self.ledger().election.epoch;
        if let Ok(read) = self.call("quorum_state.read", (), self.log.quorum_state().read()).await {
            let read = read.as_ref().map(Election::of).unwrap_or_default();
            check_not_outdated("quorum_state.read", read.epoch, stored);
            self.ledger().stored(read);
        }
    }

    pub(super) async fn follow(&self, leader: Leader) {
        let stored = self.ledger().election.epoch;
        if self.call("follow", leader, self.log.follow(leader.epoch, leader.node)).await.is_ok() {
            check_not_outdated("follow", leader.epoch, stored);
            self.ledger().stored(Election { epoch: leader.epoch, voted: None, leader: Some(leader.node) });
        }
    }

    /// Follows what is no leader: -1, as in an answer of Kafka that names none, or the node itself.
    pub(super) async fn follow_nobody(&self) {
        let node = if self.has_node_id && self.one_in(2) { ME } else { NodeId(-1) };
        let epoch = self.any_epoch();

        let followed = self.call("follow", (epoch, node), self.log.follow(epoch, node)).await;
        assert!(followed.is_err(), "the node follows node {node} in epoch {epoch}");
    }

    /// Leads an epoch late, again, or although the node has stored something else.
    pub(super) async fn lead_any_epoch(&self) {
        let epoch = self.any_epoch();

        // The log counts no votes. So an epoch that the node has not won is tried only if the log can know that.
        if self.held().wins.contains(&epoch) {
            self.lead(epoch).await;
        } else if self.ledger().forbids_to_lead(epoch) {
            let has_begun = self.become_leader(epoch).await;
            assert!(
                !has_begun,
                "the node leads epoch {epoch}, although it has stored {:?}",
                self.ledger().election
            );
        }
    }

    async fn lead(&self, epoch: Epoch) {
        let has_begun =
            if self.one_in(4) { self.lead_in_steps(epoch).await } else { self.become_leader(epoch).await };

        if has_begun && !self.one_in(4) {
            self.activate().await;
        }
    }

    async fn become_leader(&self, epoch: Epoch) -> bool {
        let (stored, me) = (self.ledger().election.epoch, voter(ME));
        let rules = Rules { has_steps: true, ..Rules::default() };

        let leading = self.log.become_leader(epoch, &me, &GRANTING);
        let outcome = self.call_with(rules, "become_leader", epoch, leading).await;
        let has_begun = outcome.is_ok();
        if has_begun {
            self.ledger().stored(Election { epoch, voted: None, leader: Some(ME) });
            self.began(epoch, stored);
        }
        self.note_ticket(epoch, None, outcome).await;
        has_begun
    }

    /// As Kafka's Raft client does it, but a step may be missing.
    async fn lead_in_steps(&self, epoch: Epoch) -> bool {
        if !self.one_in(4) {
            let new = state(epoch.0, Some(ME.0), None);
            if self
                .call("quorum_state.write", Election::of(&new), self.log.quorum_state().write(&new))
                .await
                .is_ok()
            {
                self.ledger().stored(Election::of(&new));
            }
        }

        let stored = self.ledger().election.epoch;
        let begun =
            self.call("initialize_leader_epoch", epoch, self.log.initialize_leader_epoch(epoch)).await;
        if begun.is_ok() {
            self.began(epoch, stored);
        }

        if begun != Err(NoResult::Closed) && !self.one_in(4) {
            self.append_leader_change(epoch).await;
        }
        begun.is_ok()
    }

    pub(super) async fn append_leader_change(&self, epoch: Epoch) {
        let appending = async { self.log.append_leader_change(epoch, &voter(ME), &GRANTING) };
        let outcome = self.call("append_leader_change", epoch, appending).await;
        self.note_ticket(epoch, None, outcome).await;
    }

    fn began(&self, epoch: Epoch, stored: Epoch) {
        check_not_outdated("a leadership", epoch, stored);
        self.ledger().began_to_lead(epoch);
        self.held().led = Some(epoch);
    }
}
