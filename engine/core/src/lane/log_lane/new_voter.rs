//! Writes and removes the file that marks a new voter. `quorum/new_voter.rs` has its rules.

use crate::contents::vote::{NEW_VOTER_FILE, VoteChange};
use crate::lane::shared::ops::NewVoterMark;
use crate::lane::shared::state::LogLane;
use crate::values::ids::{NodeId, Offset};
use crate::values::outcome::vote::QuorumWriteError;
use kraftlog_io::IoError;
use kraftlog_io::disk::remove_if_exists;

impl LogLane {
    /// The change is durable on return.
    pub(crate) async fn mark_new_voter(&mut self, mark: NewVoterMark) -> Result<(), QuorumWriteError> {
        let is_new = mark != NewVoterMark::Remove;
        let is_too_late = mark == NewVoterMark::SetInEpochZero
            && self.vote.state().is_some_and(|state| state.leader_epoch > 0);
        if is_too_late || self.shared.log_queue.with(|order, _| order.is_marked_new) == is_new {
            return Ok(());
        }

        self.change_mark(is_new).await.map_err(|cause| self.vote_failed(cause))?;
        self.shared.log_queue.with(|order, _| order.is_marked_new = is_new);
        Ok(())
    }

    /// Before the first election, there was nothing to forget. A node that votes for itself has had the pre-votes that it needs.
    pub(super) fn ends_new_voter(&self, granted: &VoteChange) -> bool {
        let VoteChange::Request { candidate, position } = granted else { return false };
        position.end_offset == Offset::ZERO || self.shared.config.node_id == Some(NodeId(candidate.id))
    }

    async fn change_mark(&mut self, is_new: bool) -> Result<(), IoError> {
        self.fence_if_segment_changed().await?;
        if is_new {
            return self.replace_or_free(NEW_VOTER_FILE, "").await;
        }

        self.fence_if_other_dir().await?;
        remove_if_exists(&*self.disk, &self.shared.part_dir.join(NEW_VOTER_FILE)).await?;
        self.disk.sync_dir(&self.shared.part_dir).await.inspect_err(|cause| self.fence_if_unknown(cause))
    }
}
