//! `quorum-state`, read and written through the log lane.
//!
//! A write replaces the file in one step; until it is durable, the old state is valid. What may replace a state is
//! decided in `vote.rs`.

use crate::blocking::block_on;
use crate::handle::MetadataLog;
use crate::lane::log_lane::LogLane;
use crate::lane::oneshot::oneshot;
use crate::lane::ops::{LogOp, VoteOp};
use crate::outcome::vote::QuorumWriteError;
use crate::types::{Epoch, NodeId};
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
        self.quorum_state().write(&self.state_of(epoch, leader)).await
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

    /// The state with a known leader, in the version that belongs to the log's kraft.version.
    pub(crate) fn state_of(&self, epoch: Epoch, leader: NodeId) -> QuorumState {
        let version_data = self.shared().contents.with(|contents| {
            let control = contents.control();
            if control.last_kraft_version() > 0 {
                return VersionData::V1;
            }
            let voters =
                control.last_voters().map(|(_, set)| set.voters.iter().map(|voter| voter.id).collect());
            VersionData::V0 {
                cluster_id: String::new(),
                applied_offset: 0,
                current_voters: voters.unwrap_or_default(),
            }
        });
        QuorumState { leader_id: Some(leader.0), leader_epoch: epoch.0, voted: None, version_data }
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
    /// wait. So compare the position with that of the candidate again after this call, before you grant the vote.
    ///
    /// The caller chooses the version: 0 at kraft.version 0, 1 at kraft.version 1.
    ///
    /// # Errors
    /// [`QuorumWriteError`]; the old state is still valid.
    ///
    /// # Cancel safety
    /// The state may be written anyway.
    pub async fn write(&self, state: &QuorumState) -> Result<(), QuorumWriteError> {
        let (answer, written) = oneshot();
        let state = state.clone();
        self.log.shared().log_queue.push_with(|order| {
            let epoch = Epoch(state.leader_epoch);
            let led = order.leading.filter(|leading| leading.epoch < epoch);
            // Also an epoch that is being begun: it is the newest one from its call on.
            if epoch > order.last_epoch {
                order.end_leadership();
            }
            order.recording.push_back(epoch);
            let op = VoteOp { state, led, turn: order.turn, answer };
            Ok::<_, QuorumWriteError>((LogOp::WriteQuorumState(op), ()))
        })?;
        written.into_answer().await.unwrap_or(Err(QuorumWriteError::Closed))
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
    pub(crate) async fn write_vote(&mut self, op: &VoteOp) -> Result<(), QuorumWriteError> {
        let written = self.replace_vote(op).await;
        let epoch = Epoch(op.state.leader_epoch);
        self.shared.log_queue.with(|order, _| {
            let oldest = order.recording.pop_front();
            assert!(oldest == Some(epoch), "epoch {epoch} was written, but {oldest:?} was queued first");
            match &written {
                Ok(()) => order.recorded_epoch = Some(epoch),
                Err(_) => order.give_back(op.led, op.turn),
            }
        });
        written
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

    async fn replace_vote(&mut self, op: &VoteOp) -> Result<(), QuorumWriteError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(QuorumWriteError::Fenced(fenced.clone()));
        }
        self.vote.check(&op.state)?;
        if let Err(cause) = QuorumState::parse(op.state.format().as_bytes()) {
            return Err(QuorumWriteError::Invalid { cause });
        }
        if let (VersionData::V0 { cluster_id, .. }, Some(own)) =
            (&op.state.version_data, &self.shared.config.cluster_id)
            && !cluster_id.is_empty()
            && cluster_id != own
        {
            return Err(QuorumWriteError::OtherCluster { given: cluster_id.clone(), own: own.clone() });
        }
        if let Some(cause) = self.vote_of_another_process().await.map_err(QuorumWriteError::Io)? {
            return Err(QuorumWriteError::Fenced(self.shared.fence(cause)));
        }
        let replaced = self.replace_or_free(names::QUORUM_STATE, &op.state.format()).await;
        replaced.map_err(|cause| match self.shared.fenced() {
            Some(fenced) => QuorumWriteError::Fenced(fenced.clone()),
            None => QuorumWriteError::Io(cause),
        })?;
        tracing::info!(epoch = op.state.leader_epoch, leader = ?op.state.leader_id, "quorum-state replaced");
        self.vote.recorded(op.state.clone());
        Ok(())
    }
}
