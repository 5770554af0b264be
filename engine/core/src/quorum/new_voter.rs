//! A voter that was just formatted, and may have had another disk before.
//!
//! Then it has forgotten its votes, and records that a leader has counted. Its vote could elect a node that lacks them. No node can tell this from a
//! late first start. So the voter is *new* until it has the committed log of a leader, or has voted in an election in which the candidate had no records.
//!
//! A majority has elected the first leader, so a majority is never new, unless a disk was lost. `voter_changes.rs` keeps that true.
//!
//! In epoch 0, the empty directory shows that the voter is new. In a later epoch, the file of `lane/log_lane/new_voter.rs` does.

use super::error::QuorumError;
use super::member::Member;
use crate::contents::vote::NEW_VOTER_FILE;
use crate::lane::shared::ops::LogOp;
use crate::sync::oneshot::oneshot;
use crate::values::ids::{Epoch, Offset};
use crate::values::outcome::vote::QuorumWriteError;
use crate::values::position::EpochEnd;

impl Member {
    /// True from the format of a voter until it has voted for the first leader of its cluster, or has fetched all that a leader has committed.
    ///
    /// It may replace a lost disk. So it votes only for a candidate without records, and does not campaign once it has heard of an election.
    pub fn is_new_voter(&self) -> bool {
        // In this order, because the mark is stored before the first epoch.
        self.is_unused_voter() || self.is_marked_new()
    }

    /// False if this node cannot know whether a candidate with this log has all committed records.
    pub(super) fn can_judge(&self, candidate: EpochEnd) -> bool {
        candidate.end_offset == Offset::ZERO || !self.is_new_voter()
    }

    /// Each epoch has had a candidate that is not new. So the quorum does not need this one, with which two empty voters could begin again.
    pub(super) fn check_may_campaign(&self, epoch: Epoch) -> Result<(), QuorumError> {
        if epoch > Epoch::ZERO && self.is_marked_new() {
            let mark = self.log().shared().part_dir.join(NEW_VOTER_FILE);
            return Err(QuorumError::NewVoter { node: self.id(), mark });
        }
        Ok(())
    }

    /// To be called before the node stores an epoch without a vote.
    pub(super) async fn stay_new(&self) -> Result<(), QuorumWriteError> {
        if self.is_unused_voter() { self.mark_new(true).await } else { Ok(()) }
    }

    /// To be called when the log is a prefix of that of the current leader, which has told this high watermark.
    pub(super) async fn note_progress(
        &self,
        high_watermark: Offset,
        durable_end: Offset,
    ) -> Result<(), QuorumWriteError> {
        let has_caught_up = Offset::ZERO < high_watermark && high_watermark <= durable_end;
        if has_caught_up && self.is_marked_new() { self.mark_new(false).await } else { Ok(()) }
    }

    fn is_unused_voter(&self) -> bool {
        // In a static quorum of two, the other voter has each committed record, and is needed for each election.
        let is_harmless = || self.kraft_version() == 0 && self.voters().len() <= 2;
        self.election().epoch == Epoch::ZERO && self.is_voter() && !is_harmless()
    }

    fn is_marked_new(&self) -> bool {
        self.log().shared().log_queue.with(|order, _| order.is_marked_new)
    }

    async fn mark_new(&self, is_new: bool) -> Result<(), QuorumWriteError> {
        let (answer, stored) = oneshot();
        self.log().shared().log_queue.push(LogOp::MarkNewVoter { is_new, answer })?;
        stored.into_answer().await.unwrap_or(Err(QuorumWriteError::Closed))
    }
}
