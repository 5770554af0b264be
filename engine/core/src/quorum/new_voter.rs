//! A voter that was just formatted, and may have had another disk before; or one whose `quorum-state` is older than its log.
//!
//! It may have forgotten votes, and records that a leader has counted. Its vote could elect a node that lacks them. So a controller is *new* until it
//! has the committed log of a leader, or has voted for a candidate without records.
//!
//! Such a candidate needs all voters, also for its pre-votes. So it asks for votes only if no voter has records, and after its election no voter is new.
//! An empty Kafka controller needs only a majority, and so gets no vote of a new voter.
//!
//! The leader must not be one that the voter has deposed with a forgotten vote. So a new voter says in its fetches that it is one, and the leader first
//! hears the others again (`Replicas::confirm_for_new`). Both rules assume that no message from before the loss arrives any more.
//!
//! In epoch 0, the empty directory shows that the voter is new. In a later epoch, the file of `lane/log_lane/new_voter.rs` does.

use super::member::Member;
use super::messages::VoteRequest;
use crate::lane::shared::ops::{LogOp, NewVoterMark};
use crate::sync::oneshot::oneshot;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::vote::QuorumWriteError;

impl Member {
    /// True from the format of a controller until it has voted in the first election of its cluster, or has fetched all that a leader has committed.
    ///
    /// It may replace a lost disk. So it votes for no candidate that has records, not even for itself, unless it is one of two static voters. A voter
    /// with records also becomes new if it starts with a missing or [outdated](crate::OpenReport::outdated_vote) `quorum-state`, unless it is the only
    /// voter. An only static voter is never new.
    pub fn is_new_voter(&self) -> bool {
        // In this order, because the mark is stored before the first epoch.
        self.is_new_in_epoch_zero() || self.is_marked_new()
    }

    /// False if this node cannot know whether the candidate has all committed records.
    pub(super) fn may_vote_for(&self, request: &VoteRequest) -> bool {
        (request.needs_all && request.position.end_offset == Offset::ZERO) || !self.must_catch_up()
    }

    pub(super) fn must_catch_up(&self) -> bool {
        // In a static quorum of two, the other voter has each committed record, and is needed for each election.
        self.is_new_voter() && !self.is_static_voter_among(2)
    }

    /// To be called at the start.
    pub(super) async fn mark_if_vote_is_outdated(&self) -> Result<(), QuorumWriteError> {
        let may_have_forgotten =
            self.open_report().outdated_vote.is_some() && self.may_vote() && !self.is_only_voter();
        if may_have_forgotten { self.mark(NewVoterMark::SetForOutdatedVote).await } else { Ok(()) }
    }

    /// To be called before the node stores an epoch, unless it votes for a candidate without records.
    pub(super) async fn mark_before_first_epoch(&self) -> Result<(), QuorumWriteError> {
        if self.is_new_in_epoch_zero() { self.mark(NewVoterMark::SetInEpochZero).await } else { Ok(()) }
    }

    /// To be called when the log is a prefix of that of the current leader, which has told this high watermark.
    pub(super) async fn unmark_if_caught_up(
        &self,
        high_watermark: Offset,
        durable_end: Offset,
    ) -> Result<(), QuorumWriteError> {
        let has_caught_up = Offset::ZERO < high_watermark && high_watermark <= durable_end;
        if has_caught_up && self.is_marked_new() { self.mark(NewVoterMark::Remove).await } else { Ok(()) }
    }

    fn is_new_in_epoch_zero(&self) -> bool {
        // A voter of a dynamic quorum that has lost its log does not know that it is one.
        self.election().epoch == Epoch::ZERO && self.may_vote() && !self.is_static_voter_among(1)
    }

    fn is_static_voter_among(&self, count: usize) -> bool {
        self.cluster().static_voters.is_some_and(|voters| voters.len() == count)
    }

    pub(super) fn is_marked_new(&self) -> bool {
        self.log().shared().log_queue.with(|order, _| order.is_marked_new)
    }

    async fn mark(&self, mark: NewVoterMark) -> Result<(), QuorumWriteError> {
        let (answer, stored) = oneshot();
        self.log().shared().log_queue.push(LogOp::MarkNewVoter { mark, answer })?;
        stored.into_answer().await.unwrap_or(Err(QuorumWriteError::Closed))
    }
}
