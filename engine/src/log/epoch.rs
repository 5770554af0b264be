//! How a leadership begins, its first batch, and how it ends.

use crate::blocking::block_on;
use crate::control::LeaderChangeRefusal;
use crate::error::ErrorKind;
use crate::handle::MetadataLog;
use crate::lane::commit::newest_epoch;
use crate::lane::log_lane::LogLane;
use crate::lane::oneshot::oneshot;
use crate::lane::ops::{BeginEpochOp, Leading, LogOp};
use crate::lane::queue::QueueClosed;
use crate::outcome::append::AppendError;
use crate::outcome::epoch::EpochError;
use crate::outcome::vote::QuorumWriteError;
use crate::ticket::Ticket;
use crate::types::{Epoch, NodeId, Offset, Voter};
use crate::vote::VoteChange;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::{epochs as epochs_file, names};

/// Why this node did not become leader. Nothing was appended.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum LeadError {
    /// The given leader is another node. Nothing was recorded.
    #[error("the leader given is node {given}, but this is node {own}")]
    OtherNode {
        /// The leader given.
        given: NodeId,
        /// This node.
        own: NodeId,
    },
    /// The leadership could not be recorded in `quorum-state`.
    #[error(transparent)]
    Vote(#[from] QuorumWriteError),
    /// The epoch could not be begun.
    #[error(transparent)]
    Epoch(#[from] EpochError),
    /// The first batch of the epoch could not be appended.
    #[error(transparent)]
    LeaderChange(#[from] LeaderChangeError),
}

impl LeadError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            LeadError::OtherNode { .. } => ErrorKind::Invalid,
            LeadError::Vote(error) => error.kind(),
            LeadError::Epoch(error) => error.kind(),
            LeadError::LeaderChange(error) => error.kind(),
        }
    }
}

/// Why the first batch of an epoch was not appended. The log is unchanged.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum LeaderChangeError {
    /// The voter set does not allow this node to lead.
    #[error(transparent)]
    Refused(#[from] LeaderChangeRefusal),
    /// The epoch has other batches already.
    #[error(
        "the leader change must be the first batch of epoch {epoch}, which begins at offset {start}; the log ends at {end}"
    )]
    NotFirst {
        /// The epoch.
        epoch: Epoch,
        /// Where it begins.
        start: Offset,
        /// Where the log ends.
        end: Offset,
    },
    /// The voter set does not fit into a batch.
    #[error("the control records cannot be encoded")]
    Encode(#[from] kraftlog_codecs::batch::AppendError),
    /// The append failed.
    #[error(transparent)]
    Append(#[from] AppendError),
}

impl LeaderChangeError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            LeaderChangeError::Refused(_) | LeaderChangeError::NotFirst { .. } => ErrorKind::Refused,
            LeaderChangeError::Encode(_) => ErrorKind::Invalid,
            LeaderChangeError::Append(error) => error.kind(),
        }
    }
}

impl MetadataLog {
    /// Makes this node leader of `epoch`, after it was elected: records the leadership in `quorum-state`, begins the
    /// epoch, and appends its first batch, in this order. On return the first two are durable; the ticket is for the
    /// batch.
    ///
    /// `leader` is this node as it is now. `granting` are the voters that elected it, including itself.
    ///
    /// As in Kafka, `quorum-state` then names the leader and no vote. Nobody gets a vote in an epoch whose leader is known.
    ///
    /// # Errors
    /// [`LeadError`]. If only the append failed, [`append_leader_change`](MetadataLog::append_leader_change) repeats it.
    ///
    /// # Cancel safety
    /// The leadership may be recorded, and the epoch begun, anyway.
    pub async fn become_leader(
        &self,
        epoch: Epoch,
        leader: &Voter,
        granting: &[NodeId],
    ) -> Result<Ticket, LeadError> {
        let given = NodeId(leader.id);
        if let Some(own) = self.shared().config.node_id.filter(|own| *own != given) {
            return Err(LeadError::OtherNode { given, own });
        }
        // Also checked before anything is recorded: a node that may not lead must stay able to vote.
        self.shared()
            .contents
            .with(|contents| contents.control().epoch_start(leader).map(drop))
            .map_err(LeaderChangeError::from)?;
        self.change_vote(epoch, VoteChange::Lead(given)).await.map(drop)?;
        self.initialize_leader_epoch(epoch).await?;
        Ok(self.append_leader_change(epoch, leader, granting)?)
    }

    /// As [`become_leader`](MetadataLog::become_leader), blocking this thread.
    ///
    /// # Errors
    /// Those of [`become_leader`](MetadataLog::become_leader).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn become_leader_blocking(
        &self,
        epoch: Epoch,
        leader: &Voter,
        granting: &[NodeId],
    ) -> Result<Ticket, LeadError> {
        block_on(&*self.shared().rt, self.become_leader(epoch, leader, granting))
    }

    /// Ends the leadership of this log. Appends that are queued still become durable; later ones are refused.
    pub fn resign(&self) {
        self.shared().log_queue.with(|order, _| order.end_leadership());
    }

    /// Begins `epoch` as leader: from then on `append_as_leader` accepts batches of it. Most callers use
    /// [`become_leader`](MetadataLog::become_leader).
    ///
    /// From the call on nothing of an older epoch is accepted. If it fails, the log continues as before. On return the
    /// epoch is durable in `leader-epoch-checkpoint`.
    ///
    /// # Errors
    /// [`EpochError::NotAbove`] and [`EpochError::LedBefore`] refuse the epoch for ever. With
    /// [`LogConfig::node_id`](crate::LogConfig::node_id), the leadership must be in `quorum-state` before
    /// ([`EpochError::NotRecorded`]).
    ///
    /// # Cancel safety
    /// The epoch may be begun anyway.
    pub async fn initialize_leader_epoch(&self, epoch: Epoch) -> Result<(), EpochError> {
        let (answer, begun) = oneshot();
        self.shared().log_queue.push_with(|order| {
            let (last, led) = (order.last_epoch, order.leading);
            if epoch > last {
                order.last_epoch = epoch;
                order.end_leadership();
            }
            let op = BeginEpochOp { epoch, last, led, turn: order.turn, answer };
            Ok::<_, QueueClosed>((LogOp::BeginEpoch(op), ()))
        })?;
        begun.into_answer().await.unwrap_or(Err(EpochError::Closed))
    }

    /// As [`initialize_leader_epoch`](MetadataLog::initialize_leader_epoch), blocking this thread.
    ///
    /// # Errors
    /// Those of [`initialize_leader_epoch`](MetadataLog::initialize_leader_epoch).
    ///
    /// # Panics
    /// Inside an async context, if the runtime can detect it.
    pub fn initialize_leader_epoch_blocking(&self, epoch: Epoch) -> Result<(), EpochError> {
        block_on(&*self.shared().rt, self.initialize_leader_epoch(epoch))
    }

    /// Appends the first batch of `epoch`: LeaderChange. The same batch has KRaftVersion and Voters, if the newest voter
    /// set comes from the zero checkpoint, which followers do not get, or if the entry of `leader` has changed.
    ///
    /// [`become_leader`](MetadataLog::become_leader) does this, too.
    ///
    /// # Errors
    /// [`LeaderChangeError`]; the log is unchanged.
    pub fn append_leader_change(
        &self,
        epoch: Epoch,
        leader: &Voter,
        granting: &[NodeId],
    ) -> Result<Ticket, LeaderChangeError> {
        let start = self.shared().contents.with(|contents| contents.control().epoch_start(leader))?;
        let granting: Vec<i32> = granting.iter().map(|node| node.0).collect();
        let mut batch = Vec::new();
        let mut builder = BatchBuilder::new(&mut batch, BatchOptions::control(0, epoch.0, self.now_ms()));
        for record in start.records(&granting) {
            builder.append_control(&record)?;
        }
        builder.finish();
        self.append_first(epoch, batch)
    }
}

impl LogLane {
    /// Begins an epoch as leader, on disk and in memory.
    pub(crate) async fn begin_epoch(&mut self, op: &BeginEpochOp) -> Result<(), EpochError> {
        let begun = self.write_begun(op).await;
        let (end, written) = self.written_end();
        let pending = &self.pending;
        self.shared.log_queue.with(|order, waiting| match begun {
            // A batch of a newer leader was queued in the meantime.
            Ok(()) if order.last_epoch > op.epoch => {
                Err(EpochError::NotAbove { given: op.epoch, last: order.last_epoch })
            }
            Ok(()) if order.turn != op.turn || order.has_passed(op.epoch) => {
                Err(EpochError::Ended { given: op.epoch })
            }
            Ok(()) => {
                // What is queued is of an older epoch, and comes before it.
                order.leading = Some(Leading { epoch: op.epoch, start: order.next.max(end) });
                Ok(())
            }
            Err(error) => {
                order.last_epoch = newest_epoch(written, pending.iter().chain(waiting.iter()));
                order.give_back(op.led, op.turn);
                Err(error)
            }
        })
    }

    async fn write_begun(&mut self, op: &BeginEpochOp) -> Result<(), EpochError> {
        if let Some(fenced) = self.shared.fenced() {
            return Err(EpochError::Fenced(fenced.clone()));
        }
        if let Some(led) = self.vote.led_before()
            && op.epoch <= led
        {
            return Err(EpochError::LedBefore { given: op.epoch, led });
        }
        if op.epoch <= op.last {
            return Err(EpochError::NotAbove { given: op.epoch, last: op.last });
        }
        if let Some(node) = self.vote.lacks_leadership(op.epoch) {
            return Err(EpochError::NotRecorded { given: op.epoch, node });
        }
        if self.vote.state().is_some_and(|state| Epoch(state.leader_epoch) > op.epoch) {
            return Err(EpochError::Ended { given: op.epoch });
        }
        let epochs = self.shared.contents.with(|contents| {
            let mut epochs = contents.epochs().clone();
            epochs.assign(op.epoch, contents.ends().end);
            epochs
        });
        let text = epochs_file::format(epochs.entries());
        if let Err(cause) = self.replace_or_free(names::LEADER_EPOCH_CHECKPOINT, &text).await {
            return Err(match self.shared.fenced() {
                Some(fenced) => EpochError::Fenced(fenced.clone()),
                None => EpochError::Io(cause),
            });
        }
        self.epochs_on_disk = epochs.last();
        self.shared.contents.change_quietly(|contents| contents.begin_epoch(op.epoch));
        self.vote.begun(op.epoch);
        tracing::info!(epoch = %op.epoch, "epoch begun as leader");
        Ok(())
    }
}
