//! One round of pre-votes or votes, and the rule that decides it.
//!
//! **A candidate needs a majority of voters that are not new, or all voters.** Its request says which, and a
//! new voter denies the first kind. If all voters take part, none has a better log or leads an older epoch
//! any more, so forgotten votes do no harm. The limit is an epoch that only another node remembers, such as
//! an observer. As in Kafka, that epoch can get a second leader.
//!
//! Lost records do harm. A voter that may have lost them *abstains*: it enters the epoch, and gives no vote.
//! The votes must then include one of each majority that can have committed a record. In a dynamic quorum,
//! that may be a majority of the next voter set, which the candidate does not know.
//!
//! A voter of Kafka before 4.0 refuses pre-votes. Each such refusal counts as one granted pre-vote, except in the first election.
//! Kafka goes on to the vote after the first refusal.

use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;
use crate::quorum::messages::{Answer, Refusal, VoteRequest};
use crate::values::election::{Election, ReplicaKey, majority_of, one_of_each_majority};
use crate::values::engine_error::EngineError;
use crate::values::ids::{NodeId, Offset};
use crate::values::position::EpochEnd;
use crate::values::target::target;
use futures_util::future::{Either, select};
use futures_util::stream::{FuturesUnordered, StreamExt};
use std::pin::pin;

/// The answer of a voter that has no pre-votes, such as Kafka before 4.0.
const UNSUPPORTED_VERSION: Refusal = Refusal::Code(35);

pub(super) struct Round<'a> {
    member: &'a Member,
    /// The round is lost if this changes.
    election: Election,
    others: Vec<ReplicaKey>,
    pub(super) position: EpochEnd,
    is_pre_vote: bool,
    pub(super) needs_all: bool,
}

/// The voters by their answers, with the candidate. Those whose answers were not needed are left out.
#[derive(Default)]
pub(super) struct Tally {
    pub(super) granting: Vec<NodeId>,
    pub(super) denying: Vec<NodeId>,
    abstaining: Vec<NodeId>,
    /// They have not answered, or have refused the request itself.
    pub(super) missing: Vec<NodeId>,
    /// How many of the missing ones have another directory or id than the voter that was asked.
    replaced: usize,
}

impl<'a> Round<'a> {
    /// `None` if the node is no voter.
    pub(super) fn pre_votes(member: &'a Member, election: Election) -> Option<Round<'a>> {
        let (voters, position) = (member.voters(), member.log().position());
        let own = member.own_entry(&voters)?;

        let others = voters.iter().filter(|voter| voter.id != own.id).map(ReplicaKey::from).collect();
        Some(Round {
            member,
            election,
            others,
            position,
            is_pre_vote: true,
            needs_all: member.is_new_voter(),
        })
    }

    /// The round after these pre-votes. Until the node's own vote is stored, an older leader can change the
    /// log and the voters, so this reads them again.
    pub(super) fn votes(&self, election: Election) -> Option<Round<'a>> {
        let votes = Round {
            is_pre_vote: false,
            needs_all: self.needs_all,
            ..Round::pre_votes(self.member, election)?
        };
        (votes.begins_cluster() == self.begins_cluster()).then_some(votes)
    }

    /// A vote in such a round makes a voter not new. It trusts that all voters have granted the pre-vote of
    /// this empty log, so that none has records.
    pub(super) fn begins_cluster(&self) -> bool {
        self.needs_all && self.position.end_offset == Offset::ZERO
    }

    pub(super) fn is_alone(&self) -> bool {
        self.others.is_empty()
    }

    /// Asks the voters until the round is decided. `None` if the node has meanwhile voted for another one, or
    /// has heard of a leader or of a later epoch.
    pub(super) async fn run<F, E>(
        &self,
        ask: &mut impl FnMut(VoteRequest) -> F,
    ) -> Result<Option<Tally>, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        // The change is looked at first. After it, the requests may have the log of a newer epoch.
        match select(pin!(self.member.election_changed(self.election)), pin!(self.count(ask))).await {
            Either::Left((changed, _)) => changed.map(|_| None),
            Either::Right((tally, _)) => Ok(Some(tally?).filter(|_| self.member.election() == self.election)),
        }
    }

    pub(super) fn is_won(&self, tally: &Tally) -> bool {
        let (voters, votes) = (self.voters(), tally.granting.len());
        if !self.needs_all {
            return votes >= majority_of(voters);
        }

        let is_static = self.member.kraft_version() == 0;
        let votes_min = if is_static { one_of_each_majority(voters) } else { majority_of(voters) };
        votes + tally.abstaining.len() == voters && votes >= votes_min
    }

    /// Why the round was not won.
    pub(super) fn explain_loss(&self, tally: Tally) -> QuorumError {
        let Tally { mut denying, mut abstaining, mut missing, replaced, .. } = tally;
        [&mut denying, &mut abstaining, &mut missing].into_iter().for_each(|ids| ids.sort_unstable());

        if denying.is_empty() && missing.is_empty() {
            QuorumError::RecordsLost { voters: abstaining }
        } else if denying.is_empty() && self.begins_cluster() {
            QuorumError::NeedsAllVoters { missing }
        } else if denying.is_empty() && replaced == missing.len() {
            QuorumError::VotersReplaced { voters: missing }
        } else if self.member.is_new_voter() {
            QuorumError::NewVoter { node: self.member.id(), denying, missing }
        } else {
            QuorumError::NotElected { denying, missing }
        }
    }

    fn voters(&self) -> usize {
        self.others.len() + 1
    }

    fn is_lost(&self, tally: &Tally) -> bool {
        // A node that needs all voters waits for each of them, so that it can say which ones are missing.
        if self.needs_all {
            return !tally.denying.is_empty();
        }
        tally.denying.len() + tally.missing.len() >= one_of_each_majority(self.voters())
    }

    async fn count<F, E>(&self, ask: &mut impl FnMut(VoteRequest) -> F) -> Result<Tally, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        let mut open = FuturesUnordered::new();
        for request in self.others.iter().map(|voter| self.request_for(*voter)) {
            let answer = ask(request.clone());
            open.push(async move {
                (request.voter.id, answer.await.ok().filter(|answer| belongs_to(answer, &request)))
            });
        }

        let mut tally = Tally::default();
        let own =
            if self.member.abstains(self.position) { &mut tally.abstaining } else { &mut tally.granting };
        own.push(self.member.id());

        while !self.is_won(&tally)
            && !self.is_lost(&tally)
            && let Some((voter, answer)) = open.next().await
        {
            let Some(answer) = answer else {
                tally.missing.push(voter);
                continue;
            };
            tracing::info!(target: target!(), node = self.member.id().0, epoch = self.election.epoch.0, %voter, is_pre_vote = self.is_pre_vote, result = ?answer.result, "a voter has answered");

            self.member.learn(&answer).await?;
            self.note(&answer, &mut tally);
        }
        Ok(tally)
    }

    fn note(&self, answer: &Answer<VoteRequest, bool>, tally: &mut Tally) {
        let is_in_epoch = answer.epoch == self.election.epoch;
        let voters = match answer.result {
            Ok(true) if is_in_epoch => &mut tally.granting,
            Ok(false) => &mut tally.denying,
            Err(Refusal::Abstains) if is_in_epoch && self.needs_all => &mut tally.abstaining,
            Err(UNSUPPORTED_VERSION) if self.is_pre_vote && !self.begins_cluster() => &mut tally.granting,
            _ => &mut tally.missing,
        };
        voters.push(answer.from);
        tally.replaced += usize::from(answer.result == Err(Refusal::OtherVoter));
    }

    fn request_for(&self, voter: ReplicaKey) -> VoteRequest {
        VoteRequest {
            cluster: self.member.cluster(),
            voter,
            candidate: self.member.key(),
            epoch: self.election.epoch,
            position: self.position,
            is_pre_vote: self.is_pre_vote,
            needs_all: self.needs_all,
        }
    }
}

/// The answer of another voter, or of another round, is no answer.
fn belongs_to(answer: &Answer<VoteRequest, bool>, request: &VoteRequest) -> bool {
    let belongs = answer.request == *request && answer.from == request.voter.id;
    if !belongs {
        tracing::warn!(target: target!(), node = request.candidate.id.0, voter = %request.voter.id, sender = %answer.from, "the answer to a vote has another request or sender, and does not count; check the address of that voter, and that the network gives each response to its request");
    }
    belongs
}
