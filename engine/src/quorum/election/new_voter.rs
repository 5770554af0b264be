//! A voter that may have forgotten something: its votes, if `quorum-state` is missing or older than its log;
//! also records that a leader has counted, if it was just formatted.
//!
//! It is *new* until it has the committed log of a leader, leads, or has voted in the first election. Until
//! then, it takes part only in elections by all voters; `round.rs` has that rule.
//!
//! The leader that brings it up to date must not be one that it has deposed with a forgotten vote. So a new
//! voter says in its fetches that it is one, and the leader first hears the others again
//! (`Replicas::confirm_for_new`). That assumes that no message from before the loss arrives any more. So in
//! `run`, a voter that has lost its records first stays silent for some time. It need not wait in the first
//! election of a cluster, because its vote there ends the state.
//!
//! In epoch 0, the empty directory shows that the voter is new. In a later epoch, the file of
//! `lane/log_lane/new_voter.rs` does.

use crate::log_state::vote::{Forgotten, NewVoterMark};
use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;
use crate::quorum::messages::{Refusal, VoteRequest};
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::election_error::ElectionError;
use crate::values::position::EpochEnd;
use crate::values::target::target;
use std::time::Duration;

impl Member {
    /// True from the format of a controller until it has voted in the first election of its cluster, has
    /// fetched all that a leader has committed, or leads.
    ///
    /// It may replace a lost disk. So it counts only in an election in which all voters take part. A voter
    /// with records also becomes new if it starts with a missing or
    /// [outdated](crate::OpenReport::outdated_vote) `quorum-state`, unless it is the only voter. A format
    /// does not make an only static voter new, but the proof that it is an [older copy](QuorumError::OlderCopy) does.
    ///
    /// If a formatted voter finds a leader that it has not elected, [`run`](Member::run) sends its first fetch only ten
    /// seconds after the start, with the default [timers](crate::node::Timers). By then, the messages from before the loss of its
    /// disk have arrived or timed out.
    #[doc(alias("recovering replica", "amnesia"))]
    pub fn is_new_voter(&self) -> bool {
        self.forgotten().is_some()
    }

    /// The answer to a candidate, unless it is `Ok(true)`. Then the usual rules decide.
    pub(super) fn may_vote_for(&self, request: &VoteRequest) -> Result<bool, Refusal> {
        if !request.needs_all {
            // The majority of two is all, also for a candidate that does not say so, such as Kafka's.
            return Ok(!self.is_new_voter() || self.is_static_voter_among(2));
        }
        if !self.abstains(request.position) {
            return Ok(true);
        }
        // What it has fetched so far may be the last copy, if another voter has lost records unnoticed.
        if request.position.is_behind(self.log().position()) { Ok(false) } else { Err(Refusal::Abstains) }
    }

    /// True if this node cannot know whether a candidate with this log has all committed records. An empty
    /// candidate that all voters accept lacks none.
    pub(super) fn abstains(&self, candidate: EpochEnd) -> bool {
        self.forgotten() >= Some(Forgotten::Records) && candidate.end_offset > Offset::ZERO
    }

    /// How long this node must still wait before it fetches from a leader. A vote or a fetch from before the loss
    /// of its disk may still be on its way, and count for the wrong leader.
    pub(in crate::quorum) fn silence_left(&self) -> Option<Duration> {
        // A voter that has fetched records has waited before. Of two voters, each leader knows of its successor.
        let is_empty =
            self.log().new_voter_mark() == Some(Forgotten::Records) && self.ends().end == Offset::ZERO;
        if !is_empty || self.is_static_voter_among(2) {
            return None;
        }

        // A voter of a dynamic quorum that has lost only its log hears from the leader that it is one.
        let is_told =
            matches!(self.obstacle(), Some(QuorumError::NotServed { refusal: Refusal::Unconfirmed, .. }));
        if !self.is_voter() && !is_told {
            return None;
        }

        let end = self.inner.opened_at + self.inner.timers.message_lifetime();
        end.checked_sub(self.log().rt().monotonic()).filter(|left| !left.is_zero())
    }

    /// To be called at the start.
    pub(crate) async fn mark_what_was_lost(&self) -> Result<(), ElectionError> {
        let (log, report) = (self.log(), self.open_report());
        let is_unknown = log.new_voter_mark() == Some(Forgotten::Unknown);

        if is_unknown && report.end == Offset::ZERO {
            return log.mark_new_voter(NewVoterMark::Set(Forgotten::Records)).await;
        }
        if is_unknown {
            tracing::warn!(target: target!(), node = self.id().0, "version 0.1.3 has marked this voter as new, and it counts as one that has lost only its vote; if its disk was replaced, and another one is lost, stop it and run `kraftlog restore`");
        } else if report.outdated_vote.is_some() && self.may_vote() && !self.is_only_voter() {
            log.mark_new_voter(NewVoterMark::Set(Forgotten::Votes)).await?;
        }
        Ok(())
    }

    /// To be called before the node stores an epoch, unless it votes for a candidate without records.
    pub(crate) async fn mark_before_first_epoch(&self) -> Result<(), ElectionError> {
        if self.is_new_in_epoch_zero() {
            self.log().mark_new_voter(NewVoterMark::SetInEpochZero).await?;
        }
        Ok(())
    }

    /// To be called when the log is a prefix of that of the current leader, which has told this high watermark.
    pub(crate) async fn unmark_if_caught_up(
        &self,
        high_watermark: Offset,
        durable_end: Offset,
    ) -> Result<(), ElectionError> {
        let has_caught_up = Offset::ZERO < high_watermark && high_watermark <= durable_end;
        if has_caught_up && self.log().new_voter_mark().is_some() {
            self.log().mark_new_voter(NewVoterMark::Remove).await?;
        }
        Ok(())
    }

    fn forgotten(&self) -> Option<Forgotten> {
        // In this order, because the mark is stored before the first epoch.
        if self.is_new_in_epoch_zero() { Some(Forgotten::Records) } else { self.log().new_voter_mark() }
    }

    fn is_new_in_epoch_zero(&self) -> bool {
        // A voter of a dynamic quorum that has lost its log does not know that it is one.
        self.election().epoch == Epoch::ZERO && self.may_vote() && !self.is_static_voter_among(1)
    }

    fn is_static_voter_among(&self, count: usize) -> bool {
        self.cluster().static_voters.is_some_and(|voters| voters.len() == count)
    }
}
