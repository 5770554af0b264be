//! Decides a vote by the rules of `log_state/vote.rs`, and replaces `quorum-state` in one step.
//! Until that is durable, the old state is valid.

use crate::lane::log_lane::commit::newest_epoch;
use crate::lane::shared::ops::VoteOp;
use crate::lane::shared::state::LogLane;
use crate::log_state::control::ControlHistory;
use crate::log_state::vote::{NewVoterMark, VoteChange};
use crate::values::ids::{Epoch, NodeId};
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::vote::VoteOutcome;
use crate::values::target::target;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_io::{IoError, Op, disk};

impl LogLane {
    /// Replaces `quorum-state`. If that fails, a leadership that it ended continues.
    pub(crate) async fn write_vote(&mut self, op: &VoteOp) -> Result<VoteOutcome, ElectionError> {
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

        self.shared.report_role();
        self.shared.log_state.wake_all();
        written
    }

    async fn decide_vote(&mut self, op: &VoteOp) -> Result<VoteOutcome, ElectionError> {
        // A vote promises that this node has its log, also if the file has that vote already.
        self.fence_if_segment_changed().await.map_err(|cause| self.vote_failed(cause))?;
        self.vote.check_epoch(op.epoch, &op.change, self.written_end().1)?;
        self.vote.check_leader(op.epoch, &op.change)?;

        let (state, outcome) = self.shared.log_state.with(|log_state| {
            self.vote.decide(op.epoch, &op.change, log_state.position(), version_data(log_state.control()))
        });

        if outcome == VoteOutcome::Granted && op.change.ends_new_voter() {
            self.mark_new_voter(NewVoterMark::Remove).await?;
        }

        if let Some(state) = state {
            // During one slow write, each answer and announcement of the leader queues the same change.
            let follows = matches!(op.change, VoteChange::Follow(_));
            if follows && self.vote.state() == Some(&state) {
                self.fence_if_other_vote().await.map_err(|cause| self.vote_failed(cause))?;
            } else {
                self.replace_vote(&state).await?;
            }

            if follows {
                self.vote.note_other_leader();
            }
            if state.leader_id.is_some_and(|leader| Some(NodeId(leader)) != self.shared.config.node_id) {
                self.forget_empty_epoch_below(op.epoch);
            }
        } else if outcome == VoteOutcome::Granted {
            self.fence_if_other_vote().await.map_err(|cause| self.vote_failed(cause))?;
        }
        Ok(outcome)
    }

    /// No other log has an epoch without a batch, so a fetch must not name it. Kafka names it until the next truncation or restart. If the
    /// leader's log starts where this one ends, the leader then answers each fetch with the same snapshot.
    fn forget_empty_epoch_below(&self, epoch: Epoch) {
        self.shared.log_queue.with(|order, waiting| {
            self.shared.log_state.change_quietly(|log_state| {
                if log_state.empty_epoch().is_some_and(|empty| empty < epoch) {
                    log_state.forget_empty_epoch();
                    order.last_epoch =
                        newest_epoch(log_state.last_epoch(), self.pending.iter().chain(waiting.iter()));
                }
            });
        });
    }

    /// The content of `quorum-state`; `None` if it is missing or damaged.
    async fn vote_on_disk(&self) -> Result<Option<QuorumState>, IoError> {
        let bytes =
            disk::read_file(&*self.disk, &self.shared.part_dir.join(names::QUORUM_STATE), 16 << 20).await?;
        Ok(bytes.and_then(|bytes| QuorumState::parse(&bytes).ok()))
    }

    /// Fences the log if another process has changed the file since this one read or wrote it.
    async fn fence_if_other_vote(&mut self) -> Result<(), IoError> {
        let found = self.vote_on_disk().await?;
        if found.as_ref().map(QuorumState::format) == self.vote.state().map(QuorumState::format) {
            return Ok(());
        }
        Err(self.fence_for_vote(found).await)
    }

    /// For the close: fences the log if the file has lost a vote. A newer one is the business of the program that has written it.
    pub(crate) async fn fence_if_vote_is_lost(&mut self) {
        if let Ok(found) = self.vote_on_disk().await
            && self.vote.is_ahead_of(found.as_ref())
        {
            self.fence_for_vote(found).await;
        }
    }

    /// A lost vote is written again first. Otherwise the node could vote twice after its next open.
    async fn fence_for_vote(&mut self, found: Option<QuorumState>) -> IoError {
        if self.vote.is_ahead_of(found.as_ref())
            && let Some(text) = self.vote.state().map(QuorumState::format)
        {
            // It logs its failure.
            let _ = self.replace(names::QUORUM_STATE, text.as_bytes()).await;
        }

        let text = "another process has changed this file; stop it, then open the log again";
        let cause = IoError::new(
            Op::Write,
            self.shared.part_dir.join(names::QUORUM_STATE),
            std::io::Error::other(text),
        );
        self.shared.fence(cause).cause
    }

    async fn replace_vote(&mut self, state: &QuorumState) -> Result<(), ElectionError> {
        self.vote.check(state)?;
        if let Err(cause) = QuorumState::parse(state.format().as_bytes()) {
            return Err(ElectionError::Invalid { cause });
        }
        if let (VersionData::V0 { cluster_id, .. }, Some(own)) =
            (&state.version_data, self.shared.cluster_id())
            && !cluster_id.is_empty()
            && cluster_id != own
        {
            return Err(ElectionError::OtherCluster { given: cluster_id.clone(), own: own.to_owned() });
        }
        self.fence_if_other_vote().await.map_err(|cause| self.vote_failed(cause))?;
        let replaced = self.replace_or_free(names::QUORUM_STATE, state.format().as_bytes()).await;
        replaced.map_err(|cause| self.vote_failed(cause))?;
        tracing::info!(target: target!(), node = self.shared.node(), epoch = state.leader_epoch, leader = ?state.leader_id, "quorum-state replaced");
        self.vote.recorded(state.clone());
        Ok(())
    }

    pub(super) fn vote_failed(&self, cause: IoError) -> ElectionError {
        self.shared.fenced_or(ElectionError::VoteNotWritten(cause))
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
