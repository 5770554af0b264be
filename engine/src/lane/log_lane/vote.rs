//! Decides a vote by the rules of `contents/vote.rs`, and replaces `quorum-state` in one step.
//! Until that is durable, the old state is valid.

use crate::contents::control::ControlHistory;
use crate::contents::vote::VoteChange;
use crate::lane::log_lane::commit::newest_epoch;
use crate::lane::shared::ops::VoteOp;
use crate::lane::shared::state::LogLane;
use crate::values::ids::{Epoch, NodeId};
use crate::values::outcome::vote::{QuorumWriteError, VoteOutcome};
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_io::{IoError, Op, disk};

impl LogLane {
    /// Replaces `quorum-state`. If that fails, a leadership that it ended continues.
    pub(crate) async fn write_vote(&mut self, op: &VoteOp) -> Result<VoteOutcome, QuorumWriteError> {
        let written = self.decide_vote(op).await;
        let epoch = op.epoch;
        self.shared.log_queue.with(|order, _| {
            let oldest = order.recording.pop_front();
            assert!(oldest == Some(epoch), "epoch {epoch} was written, but {oldest:?} was queued first");
            match &written {
                Ok(_) => order.set_recorded(self.vote.state()),
                Err(_) => order.give_back(op.led, op.turn),
            }
        });
        written
    }

    async fn decide_vote(&mut self, op: &VoteOp) -> Result<VoteOutcome, QuorumWriteError> {
        // A vote promises that this node has its log, also if the file has that vote already.
        self.fence_if_other_writer().await.map_err(|cause| self.vote_failed(cause))?;
        self.vote.check_epoch(op.epoch, &op.change, self.written_end().1)?;
        self.vote.check_leader(op.epoch, &op.change)?;

        let (state, outcome) = self.shared.contents.with(|contents| {
            self.vote.decide(op.epoch, &op.change, contents.position(), version_data(contents.control()))
        });
        if let Some(state) = state {
            self.replace_vote(&state).await?;
            if matches!(op.change, VoteChange::Follow(_)) {
                self.vote.follows();
            }
            if state.leader_id.is_some_and(|leader| Some(NodeId(leader)) != self.shared.config.node_id) {
                self.forget_empty_epoch_below(op.epoch);
            }
        }
        Ok(outcome)
    }

    /// No other log has an epoch without a batch, so a fetch must not name it.
    fn forget_empty_epoch_below(&self, epoch: Epoch) {
        self.shared.log_queue.with(|order, waiting| {
            self.shared.contents.change_quietly(|contents| {
                if contents.empty_epoch().is_some_and(|empty| empty < epoch) {
                    contents.forget_empty_epoch();
                    order.last_epoch =
                        newest_epoch(contents.last_epoch(), self.pending.iter().chain(waiting.iter()));
                }
            });
        });
    }

    /// What to say if another process has changed the file since this one read or wrote it.
    async fn vote_of_another_process(&self) -> Result<Option<IoError>, IoError> {
        let path = self.shared.part_dir.join(names::QUORUM_STATE);
        let bytes = disk::read_file(&*self.disk, &path, 16 << 20).await?;
        let found = bytes.and_then(|bytes| QuorumState::parse(&bytes).ok()).map(|state| state.format());
        if found == self.vote.state().map(QuorumState::format) {
            return Ok(None);
        }
        let cause = "another process has changed this file; stop it, then open the log again";
        Ok(Some(IoError::new(Op::Write, path, std::io::Error::other(cause))))
    }

    async fn replace_vote(&mut self, state: &QuorumState) -> Result<(), QuorumWriteError> {
        self.vote.check(state)?;
        if let Err(cause) = QuorumState::parse(state.format().as_bytes()) {
            return Err(QuorumWriteError::Invalid { cause });
        }
        if let (VersionData::V0 { cluster_id, .. }, Some(own)) =
            (&state.version_data, &self.shared.config.cluster_id)
            && !cluster_id.is_empty()
            && cluster_id != own
        {
            return Err(QuorumWriteError::OtherCluster { given: cluster_id.clone(), own: own.clone() });
        }
        if let Some(cause) = self.vote_of_another_process().await.map_err(QuorumWriteError::Io)? {
            return Err(QuorumWriteError::Fenced(self.shared.fence(cause)));
        }
        let replaced = self.replace_or_free(names::QUORUM_STATE, &state.format()).await;
        replaced.map_err(|cause| self.vote_failed(cause))?;
        tracing::info!(epoch = state.leader_epoch, leader = ?state.leader_id, "quorum-state replaced");
        self.vote.recorded(state.clone());
        Ok(())
    }

    fn vote_failed(&self, cause: IoError) -> QuorumWriteError {
        self.shared.fenced().map_or(QuorumWriteError::Io(cause), |fenced| fenced.clone().into())
    }
}

/// The version of the file that belongs to the log's kraft.version.
fn version_data(control: &ControlHistory) -> VersionData {
    if control.last_kraft_version() > 0 {
        return VersionData::V1;
    }
    let voters = control.last_voters().map(|(_, set)| set.voters.iter().map(|voter| voter.id).collect());
    VersionData::V0 {
        cluster_id: String::new(),
        applied_offset: 0,
        current_voters: voters.unwrap_or_default(),
    }
}
