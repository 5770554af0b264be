//! `quorum-state`, read and written through the log lane.
//!
//! A write replaces the file in one step; until it is durable, the old state is valid. What may replace a state is
//! decided in `log_state/vote.rs`.

use crate::lane::shared::ops::{LogOp, VoteOp};
use crate::log::handle::MetadataLog;
use crate::log_state::vote::VoteChange;
use crate::sync::oneshot::oneshot;
use crate::values::ids::{Epoch, NodeId};
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::vote::VoteOutcome;
use kraftlog_codecs::quorum::QuorumState;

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
    /// [`ElectionError`]; the old state is still valid. The epoch must not be below that of `quorum-state`, or below the last one of
    /// the log. The leader -1 of Kafka's answers is no leader, and is refused.
    ///
    /// # Cancel safety
    /// The state may be written anyway.
    pub async fn follow(&self, epoch: Epoch, leader: NodeId) -> Result<(), ElectionError> {
        if self.shared().config.node_id == Some(leader) {
            return Err(ElectionError::OwnId { node: leader });
        }
        self.change_vote(epoch, VoteChange::Follow(leader)).await.map(drop)
    }

    /// Queues a change of `quorum-state`, and waits until it is durable.
    pub(crate) async fn change_vote(
        &self,
        epoch: Epoch,
        change: VoteChange,
    ) -> Result<VoteOutcome, ElectionError> {
        if let VoteChange::Follow(node) | VoteChange::Lead(node) = change
            && node.0 < 0
        {
            return Err(ElectionError::NegativeId { node });
        }

        let (answer, written) = oneshot();
        self.shared().log_queue.push_with(|order| {
            let led = order.leading.filter(|leading| leading.epoch < epoch);
            // Also an epoch that is being begun: it is the newest one from its call on.
            if epoch > order.last_epoch {
                order.end_leadership();
            }
            order.recording.push_back(epoch);
            let op = VoteOp { epoch, change, led, turn: order.turn, answer };
            Ok::<_, ElectionError>((LogOp::WriteQuorumState(op), ()))
        })?;
        // Tasks that wait for a commit learn of the end of their leadership also if the disk hangs.
        self.shared().log_state.wake_all();
        self.shared().report_role();

        self.shared().answer(written).await?
    }
}

impl QuorumStateFile {
    /// The state on disk; `None` if there never was one.
    ///
    /// # Errors
    /// [`ElectionError::Closed`].
    ///
    /// # Cancel safety
    /// Nothing is changed.
    pub async fn read(&self) -> Result<Option<QuorumState>, ElectionError> {
        let (answer, read) = oneshot();
        self.log.shared().log_queue.push(LogOp::ReadQuorumState { answer })?;
        Ok(self.log.shared().answer(read).await?)
    }

    /// Replaces the state. On return it is durable; act on it only then.
    ///
    /// A newer epoch ends the older ones from the first poll on: this log appends nothing more as their leader, and accepts no
    /// records, truncations, or snapshots from their leaders. If the write fails, it continues as before. Of the calls that
    /// truncate, only [`MetadataLog::apply_fetch`] knows the leader, and so only it can refuse an older one.
    ///
    /// Appends that were queued earlier are done before this returns. [`MetadataLog::position`] does not include them while they
    /// wait. So use [`MetadataLog::vote`] for a vote: it compares the logs in the same step.
    ///
    /// If the state repeats this node's vote for itself without the leader that the epoch has, the file keeps that leader. Kafka
    /// writes such a state when the loser of an election restarts. Without a [node id](crate::LogConfig::node_id), this holds
    /// for any stored vote, but only if its directory id is the same, too. If kraft.version was raised in that epoch, Kafka adds a
    /// directory id to the vote, and the write is refused. Set the node id to avoid this.
    ///
    /// The caller chooses the version: 0 at kraft.version 0, 1 at kraft.version 1.
    ///
    /// # Errors
    /// [`ElectionError`]; the old state is still valid.
    ///
    /// # Cancel safety
    /// The state may be written anyway.
    pub async fn write(&self, state: &QuorumState) -> Result<(), ElectionError> {
        // In the file, the id -1 means that there is none. The log must read it in the same way before its next open.
        let leader_id = state.leader_id.filter(|id| *id != -1);
        let voted = state.voted.filter(|vote| vote.id != -1);

        let change = VoteChange::State(QuorumState { leader_id, voted, ..state.clone() });
        self.log.change_vote(Epoch(state.leader_epoch), change).await.map(drop)
    }
}
