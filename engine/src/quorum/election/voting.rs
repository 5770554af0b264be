//! The answers to Vote, BeginQuorumEpoch, and EndQuorumEpoch, with the checks in Kafka's order.
//!
//! A request that names a second leader for an epoch, or the receiver as its leader, is refused. It would end the process of a Kafka node.

use crate::quorum::member::Member;
use crate::quorum::messages::{
    Answer, BeginEpochRequest, Cluster, EndEpochRequest, READ_CONFIRMED, Refusal, VoteRequest,
};
use crate::values::election::{Election, ReplicaKey};
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Leader, Offset};
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::vote::VoteOutcome;
use std::time::Duration;

impl Member {
    /// Decides on a vote or a pre-vote. A vote and its epoch are durable on return. A pre-vote stores only a newer epoch.
    ///
    /// A voter grants no pre-vote while it leads, or while it hears from the leader. So a node that has lost
    /// its connection cannot disturb the others. A [new voter](Member::is_new_voter) votes only for a candidate that [needs all voters](VoteRequest::needs_all).
    ///
    /// # Errors
    /// The log is closed, or could not store the vote. Send no answer then.
    pub async fn answer_vote(&self, request: VoteRequest) -> Result<Answer<VoteRequest, bool>, EngineError> {
        self.log().check_writable()?;
        let election = self.election();
        if let Err(refusal) = self.check_vote(&request, election) {
            return Ok(self.answer_with(request, election, Err(refusal)));
        }
        if request.is_pre_vote {
            // No leader of a lower epoch serves the sender, and perhaps none can reach it.
            self.enter(request.epoch, None).await?;
            return Ok(self.answer_pre_vote(request, self.election()));
        }

        let may_grant = self.check_receiver(request.voter).and_then(|()| self.may_vote_for(&request));
        if may_grant != Ok(true) {
            self.enter(request.epoch, None).await?;
            return Ok(self.answer_with(request, self.election(), may_grant));
        }

        if request.position.end_offset > Offset::ZERO {
            self.mark_before_first_epoch().await?;
        }
        let result = match self.log().vote(request.epoch, request.candidate.into(), request.position).await? {
            VoteOutcome::OldEpoch(_) => Err(Refusal::OldEpoch),
            outcome => Ok(outcome == VoteOutcome::Granted),
        };
        Ok(self.answer_with(request, self.election(), result))
    }

    /// Stores the leader that announces itself. It is durable on return. The confirmation of a
    /// [read](crate::quorum::Leadership::read) changes nothing, and waits for nothing. It has the form of a refusal,
    /// with the [code](Refusal::code) 84.
    ///
    /// # Errors
    /// The log is closed, or could not store it. Send no answer then.
    pub async fn answer_begin_epoch(
        &self,
        request: BeginEpochRequest,
    ) -> Result<Answer<BeginEpochRequest>, EngineError> {
        let accepted = self.accept_leader(&request.cluster, request.leader).await?;
        let mut result = accepted.and_then(|()| self.check_receiver(request.voter));

        if result.is_ok() && self.confirms(&request) {
            result = Err(READ_CONFIRMED);
        }
        Ok(self.answer_with(request, self.election(), result))
    }

    /// Notes that the leader has resigned, so that this node grants pre-votes. If the result is `Ok`, a loop
    /// of your own shortens its timer by the [place](EndEpochRequest::place_of) of this node.
    ///
    /// # Errors
    /// Those of [`answer_begin_epoch`](Member::answer_begin_epoch).
    pub async fn answer_end_epoch(
        &self,
        request: EndEpochRequest,
    ) -> Result<Answer<EndEpochRequest>, EngineError> {
        let result = self.accept_leader(&request.cluster, request.leader).await?;
        if result.is_ok() {
            let epoch = request.leader.epoch;
            self.inner.contact.lock().resigned = Some(epoch);
            self.inner.news.change(|news| news.turn = Some((epoch, self.pause_as_successor(&request))));
        }

        Ok(self.answer_with(request, self.election(), result))
    }

    /// True if this voter is asked to confirm reads, and can promise that it has never been in a later epoch.
    fn confirms(&self, request: &BeginEpochRequest) -> bool {
        // In this order, because a voter enters the newest epoch before it stops being new.
        request.is_for_read_by(self.key())
            && !self.is_new_voter()
            && self.election().known_leader() == Some(request.leader)
    }

    /// As in Kafka, the pause doubles with each place after the first.
    fn pause_as_successor(&self, request: &EndEpochRequest) -> Duration {
        let longest = self.inner.timers.election_backoff_max;
        match request.place_of(self.id()) {
            Some(0) => Duration::ZERO,
            Some(place) => longest / (1 << (request.successors.len() - place).min(31)),
            None => longest,
        }
    }

    fn check_vote(&self, request: &VoteRequest, election: Election) -> Result<(), Refusal> {
        self.check_cluster(&request.cluster)?;

        // The epoch of a vote has had no leader yet, and so no records.
        let has_records_of_its_epoch = !request.is_pre_vote && request.position.epoch == request.epoch;
        if request.candidate.id.0 < 0
            || has_records_of_its_epoch
            || !request.position.is_possible_in(request.epoch)
        {
            return Err(Refusal::InvalidRequest);
        }
        if request.epoch < election.epoch {
            return Err(Refusal::OldEpoch);
        }

        // A wrong address must not give a candidate its own vote again.
        if request.candidate.id == self.id() {
            return Err(Refusal::OtherVoter);
        }
        Ok(())
    }

    fn answer_pre_vote(&self, request: VoteRequest, election: Election) -> Answer<VoteRequest, bool> {
        // A node that does not know yet that it is a voter has no timer that would end its contact.
        let hears_leader = self.is_voter() && self.inner.contact.lock().has_leader_in(election.epoch);
        let has_leader = hears_leader || election.leader == Some(self.id());

        let result = self.check_receiver(request.voter).and_then(|()| {
            let is_ready = !has_leader && self.slow_write().is_none();
            Ok(is_ready && self.may_vote_for(&request)? && !request.position.is_behind(self.log().position()))
        });
        if result == Ok(true) {
            let now = self.log().rt().monotonic();
            self.inner.contact.lock().pre_voted = Some((request.candidate.id, election.epoch, now));
        }
        self.answer_with(request, election, result)
    }

    fn check_receiver(&self, voter: ReplicaKey) -> Result<(), Refusal> {
        let is_meant = voter.id.0 < 0 || voter.names(self.key());

        // This node could begin a cluster of its own, so it must not help to begin another one.
        let is_alone = self.ends().end == Offset::ZERO && self.is_only_voter();
        if is_meant && self.may_vote() && !is_alone { Ok(()) } else { Err(Refusal::OtherVoter) }
    }

    async fn accept_leader(
        &self,
        cluster: &Cluster,
        leader: Leader,
    ) -> Result<Result<(), Refusal>, EngineError> {
        self.log().check_writable()?;
        if let Err(refusal) = self.check_cluster(cluster) {
            return Ok(Err(refusal));
        }

        let is_possible = leader.node.0 >= 0
            && leader.node != self.id()
            && leader.epoch > Epoch::ZERO
            && !self.is_foreign(leader);
        if is_possible {
            match self.enter(leader.epoch, Some(leader.node)).await {
                // The epoch keeps the leader that it has.
                Err(ElectionError::LeaderKnown { .. } | ElectionError::OwnEpoch { .. }) => {}
                entered => entered?,
            }
        }

        let election = self.election();
        Ok(if leader.epoch < election.epoch {
            Err(Refusal::OldEpoch)
        } else if is_possible && election.known_leader() == Some(leader) {
            Ok(())
        } else {
            Err(Refusal::InvalidRequest)
        })
    }
}
