//! `quorum-state`, read and written through the log lane.
//!
//! A write replaces the file in one step; until it is durable, the old state is valid. What may replace a state is
//! decided in `vote.rs`.

use crate::blocking::block_on;
use crate::control::ControlHistory;
use crate::handle::MetadataLog;
use crate::lane::commit::newest_epoch;
use crate::lane::log_lane::LogLane;
use crate::lane::oneshot::oneshot;
use crate::lane::ops::{LogOp, VoteOp};
use crate::outcome::vote::{QuorumWriteError, VoteOutcome};
use crate::types::{Epoch, NodeId};
use crate::vote::VoteChange;
use kraftlog_codecs::names;
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_io::{IoError, Op, disk};

/// Reads and writes `quorum-state` beside an open log.
#[derive(Clone, Debug)]
pub struct QuorumStateFile {
    log: MetadataLog,
}

impl MetadataLog {
    /// The vote beside this log. Both share one lane and one fence.
    pub fn quorum_state(&self) -> QuorumStateFile {
        QuorumStateFile { log: self.clone() }
    }

    /// Records that this node follows `leader` in `epoch`. On return this is durable. It ends a leadership of this log.
    /// An older epoch that this log has begun without a batch is forgotten.
    ///
    /// As in Kafka, a vote in the same epoch stays in the file, and the file has the version of the log's kraft.version at this
    /// moment. So an empty broker writes version 0, and version 1 only with its next write. Both are valid at any kraft.version.
    ///
    /// # Errors
    /// [`QuorumWriteError`]; the old state is still valid.
    ///
    /// # Cancel safety
    /// The state may be written anyway.
    pub async fn follow(&self, epoch: Epoch, leader: NodeId) -> Result<(), QuorumWriteError> {
        if self.shared().config.node_id == Some(leader) {
            return Err(QuorumWriteError::OwnId { node: leader });
        }
        self.change_vote(epoch, VoteChange::Follow(leader)).await.map(drop)
    }

    /// As [`follow`](MetadataLog::follow), blocking this thread.
    ///
    /// # Errors
    /// Those of [`follow`](MetadataLog::follow).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn follow_blocking(&self, epoch: Epoch, leader: NodeId) -> Result<(), QuorumWriteError> {
        block_on(&*self.shared().rt, self.follow(epoch, leader))
    }

    /// Queues a change of `quorum-state`, and waits until it is durable.
    pub(crate) async fn change_vote(
        &self,
        epoch: Epoch,
        change: VoteChange,
    ) -> Result<VoteOutcome, QuorumWriteError> {
        let (answer, written) = oneshot();
        self.shared().log_queue.push_with(|order| {
            let led = order.leading.filter(|leading| leading.epoch < epoch);
            // Also an epoch that is being begun: it is the newest one from its call on.
            if epoch > order.last_epoch {
                order.end_leadership();
            }
            order.recording.push_back(epoch);
            let op = VoteOp { epoch, change, led, turn: order.turn, answer };
            Ok::<_, QuorumWriteError>((LogOp::WriteQuorumState(op), ()))
        })?;
        written.into_answer().await.unwrap_or(Err(QuorumWriteError::Closed))
    }
}

impl QuorumStateFile {
    /// The state on disk; `None` if there never was one.
    ///
    /// # Errors
    /// [`QuorumWriteError::Closed`].
    ///
    /// # Cancel safety
    /// Nothing is changed.
    pub async fn read(&self) -> Result<Option<QuorumState>, QuorumWriteError> {
        let (answer, read) = oneshot();
        self.log.shared().log_queue.push(LogOp::ReadQuorumState { answer })?;
        read.into_answer().await.ok_or(QuorumWriteError::Closed)
    }

    /// As [`read`](QuorumStateFile::read), blocking this thread.
    ///
    /// # Errors
    /// Those of [`read`](QuorumStateFile::read).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn read_blocking(&self) -> Result<Option<QuorumState>, QuorumWriteError> {
        block_on(&*self.log.shared().rt, self.read())
    }

    /// Replaces the state. On return it is durable; act on it only then.
    ///
    /// A newer epoch ends the older ones from the first poll on: this log appends nothing more as their leader, and accepts no
    /// records, truncations, or snapshots from their leaders. If the write fails, it continues as before.
    ///
    /// Appends that were queued earlier are done before this returns. [`MetadataLog::position`] does not include them while they
    /// wait. So use [`MetadataLog::vote`] for a vote: it compares the logs in the same step.
    ///
    /// The caller chooses the version: 0 at kraft.version 0, 1 at kraft.version 1.
    ///
    /// # Errors
    /// [`QuorumWriteError`]; the old state is still valid.
    ///
    /// # Cancel safety
    /// The state may be written anyway.
    pub async fn write(&self, state: &QuorumState) -> Result<(), QuorumWriteError> {
        self.log.change_vote(Epoch(state.leader_epoch), VoteChange::State(state.clone())).await.map(drop)
    }

    /// As [`write`](QuorumStateFile::write), blocking this thread.
    ///
    /// # Errors
    /// Those of [`write`](QuorumStateFile::write).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn write_blocking(&self, state: &QuorumState) -> Result<(), QuorumWriteError> {
        block_on(&*self.log.shared().rt, self.write(state))
    }
}

impl LogLane {
    /// Replaces `quorum-state`. If that fails, a leadership that it ended continues.
    pub(crate) async fn write_vote(&mut self, op: &VoteOp) -> Result<VoteOutcome, QuorumWriteError> {
        let written = self.decide_vote(op).await;
        let epoch = op.epoch;
        self.shared.log_queue.with(|order, _| {
            let oldest = order.recording.pop_front();
            assert!(oldest == Some(epoch), "epoch {epoch} was written, but {oldest:?} was queued first");
            match &written {
                Ok(_) => order.recorded_epoch = self.vote.state().map(|state| Epoch(state.leader_epoch)),
                Err(_) => order.give_back(op.led, op.turn),
            }
        });
        written
    }

    async fn decide_vote(&mut self, op: &VoteOp) -> Result<VoteOutcome, QuorumWriteError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(QuorumWriteError::Fenced(fenced.clone()));
        }
        let (state, outcome) = self.shared.contents.with(|contents| {
            self.vote.decide(op.epoch, &op.change, contents.position(), version_data(contents.control()))
        });
        if let Some(state) = state {
            self.replace_vote(&state).await?;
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
        replaced.map_err(|cause| match self.shared.fenced() {
            Some(fenced) => QuorumWriteError::Fenced(fenced.clone()),
            None => QuorumWriteError::Io(cause),
        })?;
        tracing::info!(epoch = state.leader_epoch, leader = ?state.leader_id, "quorum-state replaced");
        self.vote.recorded(state.clone());
        Ok(())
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
