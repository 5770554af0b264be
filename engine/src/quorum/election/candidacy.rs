//! A campaign: a round of pre-votes, the node's own vote in the next epoch, and a round of votes.
//!
//! A higher epoch ends the leadership of whoever hears of it. So the node raises its epoch only when a majority has granted a pre-vote.
//!
//! A voter with a slow disk stores its vote after the timeout of the request. So a candidate that has lost
//! for lack of answers asks again in the same epoch. `progress.rs` keeps the others from leaving it.
//!
//! A Kafka candidate without answers takes the next epoch. It also calls `fsync` on the thread that answers requests, so a node with a slow disk is
//! silent. Here, a node whose writes take 500 ms or more grants no pre-vote, and campaigns only if it is the only voter.

use super::round::Round;
use crate::quorum::error::QuorumError;
use crate::quorum::leader::leadership::Leadership;
use crate::quorum::member::{Candidacy, Member};
use crate::quorum::messages::{Answer, VoteRequest};
use crate::values::election::Election;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::vote::VoteOutcome;
use crate::values::position::EpochEnd;

impl Member {
    /// Asks the voters to elect this node. Call it when no leader has answered for some time. **It needs a
    /// majority of voters that are not [new](Member::is_new_voter), or all voters**, as in the first election.
    ///
    /// It returns `None` if the election is lost. Then follow, and try again after a random pause. Unless the
    /// node has heard of another candidate or a leader meanwhile, [`obstacle`](Member::obstacle) says why.
    /// Each answer is an event of `tracing`.
    ///
    /// `ask` sends one request to its [`voter`](VoteRequest::voter), and **needs a timeout**. An error counts as no vote. All voters are asked
    /// at the same time, first for a pre-vote and then for the vote. The call drops the futures whose answers it does not need any more.
    ///
    /// # Errors
    /// This node is no [voter](Member::is_voter), or leads; or its log could not store the election. `Retry` if it campaigns already, if it
    /// has lost as a new voter, if a voter is missing in the first election, or if too many voters have lost
    /// their disks. Report that, and follow: the operator may have to act.
    /// [`QuorumError::LostLog`] if it is the only voter, and a partition in its log directories proves that its log has lost records.
    /// A partition whose deletion the log no longer has looks the same. Only then move it away.
    /// This check reads the log, so it can also fail as a replay does.
    /// [`QuorumError::OlderCopy`] if it is the only voter, and the fetch of a replica has proven such a loss.
    ///
    /// # Cancel safety
    /// The node may be in the next epoch, but does not lead it.
    #[doc(hidden)]
    pub async fn campaign<F, E>(
        &self,
        mut ask: impl FnMut(VoteRequest) -> F,
    ) -> Result<Option<Leadership>, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        let mut open = self.inner.campaign.try_lock().ok_or(QuorumError::Campaigning)?;
        let before = self.election();
        self.check_is_no_leader(before)?;
        let next_epoch = before.epoch.0.checked_add(1).map(Epoch);
        let next_epoch = next_epoch.ok_or(QuorumError::EpochsUsedUp { epoch: before.epoch })?;

        let Some(pre_votes) = self.win_pre_votes(before, &mut ask).await? else { return Ok(None) };

        let slow_write = self.slow_election().filter(|_| !pre_votes.is_alone());
        let candidacy = match (open.take().filter(|open| open.election == before), slow_write) {
            (Some(open), _) if slow_write.is_some() || !open.was_denied => Some(open),
            (_, Some(write)) => return self.lose(QuorumError::SlowDisk { write }),
            (_, None) => self.vote_for_itself(next_epoch, &pre_votes).await?,
        };
        let Some(candidacy) = candidacy else { return Ok(None) };

        let Some(votes) = pre_votes.votes(candidacy.election) else { return Ok(None) };
        let Some(tally) = votes.run(&mut ask).await? else { return Ok(None) };
        if !votes.is_won(&tally) {
            *open = Some(Candidacy { was_denied: !tally.denying.is_empty(), ..candidacy });
            return self.lose(votes.explain_loss(tally));
        }
        Leadership::begin(self, &candidacy, &tally.granting).await
    }

    /// Elects the only voter of a quorum. Such a node needs no network, and no [`run`](Member::run).
    ///
    /// # Errors
    /// A quorum with other voters is refused, and nothing is stored. So is a node that leads already, or whose log may be an older copy.
    pub async fn lead_alone(&self) -> Result<Leadership, EngineError> {
        let not_alone = || QuorumError::NotAlone { node: self.id() }.into();
        match self.campaign(|_| std::future::ready(Err(()))).await {
            Err(error) if matches!(error.downcast_ref(), Some(QuorumError::NeedsAllVoters { .. })) => {
                Err(not_alone())
            }
            elected => elected?.ok_or_else(not_alone),
        }
    }

    async fn win_pre_votes<F, E>(
        &self,
        election: Election,
        ask: &mut impl FnMut(VoteRequest) -> F,
    ) -> Result<Option<Round<'_>>, EngineError>
    where
        F: Future<Output = Result<Answer<VoteRequest, bool>, E>>,
    {
        self.inner.contact.lock().begin_campaign();
        let mut round = Round::pre_votes(self, election).ok_or(QuorumError::NotAVoter { node: self.id() })?;
        self.log().note_leader_missing(election);

        if round.is_alone() {
            self.check_may_lead_alone().await?;
        } else if let Some(write) = self.slow_write() {
            return self.lose(QuorumError::SlowDisk { write });
        } else if let Some(reason) = self.stuck_loader().filter(|_| self.may_others_lead()) {
            return self.lose(reason);
        }

        while let Some(tally) = round.run(ask).await? {
            if round.is_won(&tally) {
                // If two nodes have granted each other's pre-votes, only the one with the lower id goes on.
                let rival = self.inner.contact.lock().pre_voted;
                return Ok(rival.is_none_or(|(rival, ..)| rival > self.id()).then_some(round));
            }
            if round.needs_all || !tally.missing.is_empty() {
                return self.lose(round.explain_loss(tally));
            }
            // Those that have denied may be new voters.
            round.needs_all = true;
        }

        // The leader of which it has heard may be gone, so its operator still needs the reason.
        if self.is_new_voter() && !round.begins_cluster() {
            self.lose(self.new_voter_error())
        } else {
            Ok(None)
        }
    }

    fn new_voter_error(&self) -> QuorumError {
        QuorumError::NewVoter { node: self.id(), denying: Vec::new(), missing: Vec::new() }
    }

    /// No other voter could keep this node from leading without the records of its cluster.
    async fn check_may_lead_alone(&self) -> Result<(), EngineError> {
        self.check_is_no_older_copy().await?;

        // It has met other voters, and its log may lack the records that have added them.
        if self.log().new_voter_mark().is_some() {
            return Err(self.new_voter_error().into());
        }
        if self.ends().end == Offset::ZERO && self.inner.contact.lock().has_met_other_voter_set {
            return Err(self.other_voter_set().into());
        }
        self.check_log_has_partitions().await
    }

    /// `None` if the node has meanwhile voted for another one, or has heard of a leader or of a later epoch.
    async fn vote_for_itself(
        &self,
        epoch: Epoch,
        pre_votes: &Round<'_>,
    ) -> Result<Option<Candidacy>, EngineError> {
        let since = self.log().rt().monotonic();

        // With the highest offset, the comparison of the logs passes, also while appends still run.
        let highest = EpochEnd { epoch: Epoch(epoch.0 - 1), end_offset: Offset(i64::MAX) };
        let position = if pre_votes.begins_cluster() { pre_votes.position } else { highest };
        let outcome = self.log().vote(epoch, self.key().into(), position).await?;

        let election = self.election();
        let is_candidate =
            outcome == VoteOutcome::Granted && election.epoch == epoch && election.leader.is_none();
        Ok(is_candidate.then_some(Candidacy { election, since, was_denied: false }))
    }

    /// A loss is an error only if the operator may have to act.
    fn lose<T>(&self, reason: QuorumError) -> Result<Option<T>, EngineError> {
        self.note_obstacle(reason.clone());
        match reason {
            QuorumError::NotElected { .. }
            | QuorumError::SlowDisk { .. }
            | QuorumError::StuckLoader { .. } => Ok(None),
            reason => Err(reason.into()),
        }
    }
}
