//! A campaign: a round of pre-votes, the node's own vote in the next epoch, and a round of votes.
//!
//! A higher epoch ends the leadership of whoever hears of it. So the node raises its epoch only when a majority has granted a pre-vote.
//!
//! A candidate without records needs all voters. Otherwise two empty voters of three could begin the cluster again, and the third one would lose its records.

use super::error::QuorumError;
use super::leadership::Leadership;
use super::member::Member;
use super::messages::{Answer, VoteRequest};
use crate::error::EngineError;
use crate::values::election::{Election, ReplicaKey, majority_of};
use crate::values::ids::{Epoch, NodeId, Offset, Voter};
use crate::values::outcome::vote::VoteOutcome;
use crate::values::position::EpochEnd;
use crate::values::target::target;
use futures_util::future::{Either, select};
use futures_util::stream::{FuturesUnordered, StreamExt};
use std::pin::pin;
use std::sync::Weak;

/// One round of a campaign.
struct Candidacy<'a> {
    member: &'a Member,
    /// The round is lost if this changes.
    election: Election,
    own_entry: Voter,
    needs_all: bool,
    /// One for each other voter.
    requests: Vec<VoteRequest>,
}

impl Member {
    /// Asks the voters to elect this node. Call it when no leader has answered for some time. It returns a leadership only if a majority of
    /// the voters has voted for this node, and `None` if the election is lost. Then follow, and try again after a random pause.
    /// Each answer is an event of `tracing`. **The first election of a cluster needs all voters.**
    ///
    /// `ask` sends one request to its [`voter`](VoteRequest::voter), and **needs a timeout**. An error counts as no vote. All voters are asked
    /// at the same time, first for a pre-vote and then for the vote. The call drops the futures whose answers it does not need any more.
    ///
    /// # Errors
    /// This node is no [voter](Member::is_voter), or leads; or its log could not store the election. `Retry` if it campaigns already, if it
    /// is a [new voter](Member::is_new_voter) that must catch up first, or if a voter is missing in the first election. Report that, and follow.
    /// [`QuorumError::LostLog`] if it is the only voter, and its log directories have a partition that its log does not assign to it.
    /// That can also be a partition that was moved to other brokers, or whose deletion the log no longer has. Only then move it away.
    /// This check reads the log, so it can also fail as a replay does.
    ///
    /// # Cancel safety
    /// The node may be in the next epoch, but does not lead it.
    pub async fn campaign<F, E>(
        &self,
        mut ask: impl FnMut(VoteRequest) -> F,
    ) -> Result<Option<Leadership>, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        let _only_campaign = self.inner.campaign.try_lock().ok_or(QuorumError::Campaigning)?;
        let before = self.election();
        self.check_is_no_leader(before)?;
        let epoch = before
            .epoch
            .0
            .checked_add(1)
            .map(Epoch)
            .ok_or(QuorumError::EpochsUsedUp { epoch: before.epoch })?;

        self.inner.contact.lock().heard = Weak::new();
        let pre_votes =
            Candidacy::new(self, before, true).ok_or(QuorumError::NotAVoter { node: self.id() })?;
        pre_votes.check()?;
        if pre_votes.is_alone() {
            self.check_log_has_partitions().await?;
        }
        if pre_votes.run(&mut ask).await?.is_none() {
            return Ok(None);
        }

        // Until its own vote is stored, an older leader can change the log and the voters. So the second round reads them again.
        let Some(election) = self.vote_for_itself(epoch).await? else { return Ok(None) };
        let votes = Candidacy::new(self, election, false);
        // A new voter trusts that a candidate without records has had the pre-votes of all.
        let Some(votes) = votes.filter(|votes| votes.needs_all == pre_votes.needs_all) else {
            return Ok(None);
        };
        let Some(granting) = votes.run(&mut ask).await? else { return Ok(None) };

        Leadership::begin(self, epoch, &votes.own_entry, &granting).await
    }

    /// As [`campaign`](Member::campaign), for the only voter of a quorum, which needs no network.
    ///
    /// # Errors
    /// Those of [`campaign`](Member::campaign). A quorum with other voters is refused, and nothing changes.
    pub async fn lead_alone(&self) -> Result<Leadership, EngineError> {
        let not_alone = || QuorumError::NotAlone { node: self.id() }.into();
        match self.campaign(|_| std::future::ready(Err(()))).await {
            Err(error) if matches!(error.downcast_ref(), Some(QuorumError::NeedsAllVoters { .. })) => {
                Err(not_alone())
            }
            elected => elected?.ok_or_else(not_alone),
        }
    }

    /// `None` if the node has meanwhile voted for another one, or has heard of a leader or of a later epoch.
    async fn vote_for_itself(&self, epoch: Epoch) -> Result<Option<Election>, EngineError> {
        // With the highest offset, the comparison of the logs passes, also while appends still run.
        let position = EpochEnd { epoch: Epoch(epoch.0 - 1), end_offset: Offset(i64::MAX) };
        let outcome = self.log().vote(epoch, self.key().into(), position).await?;

        let election = self.election();
        let is_candidate =
            outcome == VoteOutcome::Granted && election.epoch == epoch && election.leader.is_none();
        Ok(is_candidate.then_some(election))
    }
}

impl Candidacy<'_> {
    /// `None` if the node is no voter.
    fn new(member: &Member, election: Election, is_pre_vote: bool) -> Option<Candidacy<'_>> {
        let (voters, position) = (member.voters(), member.log().position());
        let own_entry = member.own_entry(&voters)?.clone();
        let needs_all = position.end_offset == Offset::ZERO;

        let others = voters.iter().filter(|voter| voter.id != own_entry.id);
        let requests = others.map(|voter| VoteRequest {
            cluster: member.cluster(),
            voter: ReplicaKey::from(voter),
            candidate: member.key(),
            epoch: election.epoch,
            position,
            is_pre_vote,
            needs_all,
        });
        Some(Candidacy { member, election, requests: requests.collect(), own_entry, needs_all })
    }

    /// No other voter could keep such a node from leading without the records of its cluster.
    fn is_alone(&self) -> bool {
        self.requests.is_empty()
    }

    /// Refuses a campaign that must not be won.
    fn check(&self) -> Result<(), QuorumError> {
        let begins_alone = self.needs_all && self.is_alone();
        let may_lack_records = !self.needs_all && self.member.must_catch_up();

        if may_lack_records || (begins_alone && self.member.is_marked_new()) {
            return Err(QuorumError::NewVoter { node: self.member.id() });
        }
        if begins_alone && self.member.inner.contact.lock().has_met_other_voter_set {
            return Err(self.member.other_voter_set());
        }
        Ok(())
    }

    /// The voters that have granted the request, with this node, as soon as they are enough. `None` if the round is lost.
    async fn run<F, E>(
        &self,
        ask: &mut impl FnMut(VoteRequest) -> F,
    ) -> Result<Option<Vec<NodeId>>, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        // The change is looked at first. After it, the requests may have the log of a newer epoch.
        match select(pin!(self.member.election_changed(self.election)), pin!(self.count(ask))).await {
            Either::Left((changed, _)) => changed.map(|_| None),
            Either::Right((counted, _)) => counted,
        }
    }

    async fn count<F, E>(
        &self,
        ask: &mut impl FnMut(VoteRequest) -> F,
    ) -> Result<Option<Vec<NodeId>>, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        let mut open = FuturesUnordered::new();
        for request in &self.requests {
            let answer = ask(request.clone());
            open.push(async move { answer.await.ok().filter(|answer| belongs_to(answer, request)) });
        }

        let voters = self.requests.len() + 1;
        let needed = if self.needs_all { voters } else { majority_of(voters) };
        let mut granting = vec![self.member.id()];
        let mut is_denied = false;
        while granting.len() < needed {
            // A node that needs all voters hears each of them, so that it can say which ones are missing.
            if self.needs_all && open.is_empty() {
                return self.explain_loss(&granting, is_denied).map_or(Ok(None), |reason| Err(reason.into()));
            }
            if !self.needs_all && granting.len() + open.len() < needed {
                return Ok(None);
            }

            let Some(answer) = open.next().await.flatten() else { continue };
            let VoteRequest { voter, is_pre_vote, .. } = answer.request;
            tracing::info!(target: target!(), voter = %voter.id, is_pre_vote, result = ?answer.result, "a voter has answered");

            self.member.learn(&answer).await?;
            is_denied |= answer.result == Ok(false);
            if answer.result == Ok(true) && answer.epoch == self.election.epoch {
                granting.push(voter.id);
            }
        }
        Ok(Some(granting))
    }

    /// Why a candidate without records has lost, if its operator may have to act.
    fn explain_loss(&self, granting: &[NodeId], is_denied: bool) -> Option<QuorumError> {
        if self.member.election() != self.election {
            return None;
        }
        if is_denied {
            return self.member.must_catch_up().then_some(QuorumError::NewVoter { node: self.member.id() });
        }

        let asked = self.requests.iter().map(|request| request.voter.id);
        let missing = asked.filter(|id| !granting.contains(id)).collect();
        Some(QuorumError::NeedsAllVoters { missing })
    }
}

/// The answer of another voter, or of another round, is no answer.
fn belongs_to(answer: &Answer<VoteRequest, bool>, request: &VoteRequest) -> bool {
    let belongs = answer.request == *request && answer.from == request.voter.id;
    if !belongs {
        tracing::warn!(target: target!(), voter = %request.voter.id, "the answer to a vote has another request or sender, and does not count");
    }
    belongs
}
