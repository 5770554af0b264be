//! Writes and removes the file that marks a new voter. `quorum/election/new_voter.rs` has its rules.

use crate::lane::shared::state::LogLane;
use crate::log_state::vote::{Forgotten, NEW_VOTER_FILE, NewVoterMark};
use crate::values::outcome::election_error::ElectionError;
use kraftlog_io::IoError;
use kraftlog_io::disk::remove_if_exists;

impl LogLane {
    /// The change is durable on return.
    pub(crate) async fn mark_new_voter(&mut self, mark: NewVoterMark) -> Result<(), ElectionError> {
        let old = self.shared.log_queue.with(|order, _| order.new_voter_mark);
        let has_epoch = self.vote.state().is_some_and(|state| state.leader_epoch > 0);
        let new = match mark {
            NewVoterMark::SetInEpochZero if has_epoch => old,
            NewVoterMark::SetInEpochZero => Some(Forgotten::Records),
            NewVoterMark::Set(forgotten) => old.max(Some(forgotten)),
            NewVoterMark::Remove => None,
        };
        if new == old {
            return Ok(());
        }

        self.change_mark(new).await.map_err(|cause| self.vote_failed(cause))?;
        self.shared.log_queue.with(|order, _| order.new_voter_mark = new);
        Ok(())
    }

    async fn change_mark(&mut self, mark: Option<Forgotten>) -> Result<(), IoError> {
        self.fence_if_segment_changed().await?;
        if let Some(forgotten) = mark {
            return self.replace_or_free(NEW_VOTER_FILE, forgotten.text().as_bytes()).await;
        }

        self.fence_if_other_dir().await?;
        remove_if_exists(&*self.disk, &self.shared.part_dir.join(NEW_VOTER_FILE)).await?;
        self.disk.sync_dir(&self.shared.part_dir).await.inspect_err(|cause| self.fence_if_unknown(cause))
    }
}
