//! How a leadership begins, its first batch, and how it ends.

use crate::lane::shared::ops::{BeginEpochOp, LogOp};
use crate::log::handle::MetadataLog;
use crate::log::ticket::Ticket;
use crate::log_state::vote::VoteChange;
use crate::sync::blocking::block_on;
use crate::sync::oneshot::oneshot;
use crate::values::ids::{Epoch, NodeId, Voter};
use crate::values::outcome::append::AppendError;
use crate::values::outcome::election_error::ElectionError;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::ControlRecord;

impl MetadataLog {
    /// Makes this node leader of `epoch`, after it was elected: records the leadership in `quorum-state`, begins the
    /// epoch, and appends its first batch, in this order. On return the first two are durable; the ticket is for the
    /// batch.
    ///
    /// `leader` is this node as it is now. `granting` are the voters that elected it, including itself. They are only recorded:
    /// nothing checks that they are a majority.
    ///
    /// As in Kafka, `quorum-state` then names the leader and no vote. Nobody gets a vote in an epoch whose leader is known. A node that
    /// has voted for another one in `epoch` cannot lead it.
    ///
    /// # Errors
    /// [`ElectionError`]. This epoch may be used up then: [`resign`](MetadataLog::resign), and campaign in the next one.
    ///
    /// # Cancel safety
    /// The leadership may be recorded, and the epoch begun, anyway.
    pub async fn become_leader(
        &self,
        epoch: Epoch,
        leader: &Voter,
        granting: &[NodeId],
    ) -> Result<Ticket, ElectionError> {
        self.shared().check_open()?;
        let given = NodeId(leader.id);
        if let Some(own) = self.own_id_if_not(given) {
            return Err(ElectionError::OtherNode { given, own });
        }

        // Also checked before anything is recorded: a node that may not lead must stay able to vote, and to follow the real leader.
        self.check_epoch_is_free(epoch)?;
        self.shared().log_state.with(|state| state.control().epoch_start(leader).map(drop))?;
        self.change_vote(epoch, VoteChange::Lead(given)).await.map(drop)?;

        // The lane would refuse it, too. But until then, this log would refuse the older records that its new leader sends.
        if self.has_passed(epoch) {
            return Err(ElectionError::Ended { given: epoch });
        }
        self.initialize_leader_epoch(epoch).await?;
        self.append_leader_change(epoch, leader, granting)
    }

    fn own_id_if_not(&self, given: NodeId) -> Option<NodeId> {
        self.shared().config.node_id.filter(|own| *own != given)
    }

    /// An epoch of the log has had its leader, also if `quorum-state` does not name it. If it does, the vote decides.
    fn check_epoch_is_free(&self, epoch: Epoch) -> Result<(), ElectionError> {
        self.shared().log_queue.with(|order, _| {
            let has_leader =
                order.recorded.is_some_and(|recorded| recorded.epoch == epoch && recorded.leader.is_some());
            if epoch > order.last_epoch || has_leader || order.has_passed(epoch) {
                return Ok(());
            }
            Err(ElectionError::NotAbove { given: epoch, last: order.last_epoch })
        })
    }

    /// As [`become_leader`](MetadataLog::become_leader), blocking this thread.
    ///
    /// # Errors
    /// Those of [`become_leader`](MetadataLog::become_leader).
    ///
    /// # Panics
    /// On the thread of the log's [`LocalExecutor`](kraftlog_io::LocalExecutor), and in code that the log calls.
    pub fn become_leader_blocking(
        &self,
        epoch: Epoch,
        leader: &Voter,
        granting: &[NodeId],
    ) -> Result<Ticket, ElectionError> {
        block_on(&*self.shared().rt, self.become_leader(epoch, leader, granting))
    }

    /// Ends the leadership of this log. Appends that are queued still become durable; later ones are refused.
    pub fn resign(&self) {
        self.shared().log_queue.with(|order, _| order.end_leadership());
        self.shared().log_state.wake_all();
        self.shared().report_role();
    }

    /// Begins `epoch` as leader: from then on `append_as_leader` accepts batches of it. Most callers use
    /// [`become_leader`](MetadataLog::become_leader).
    ///
    /// From the call on nothing of an older epoch is accepted. If it fails, the log continues as before. On return the
    /// epoch is durable in `leader-epoch-checkpoint`.
    ///
    /// # Errors
    /// [`ElectionError::NotAbove`], [`ElectionError::LedBefore`], and [`ElectionError::HasLeader`] refuse the epoch for ever. If the log has a
    /// [node id](crate::LogConfig::node_id), the leadership must be in `quorum-state` before
    /// ([`ElectionError::NotRecorded`]).
    ///
    /// # Cancel safety
    /// The epoch may be begun anyway.
    pub async fn initialize_leader_epoch(&self, epoch: Epoch) -> Result<(), ElectionError> {
        let (answer, begun) = oneshot();
        self.shared().log_queue.push_with(|order| {
            let (last, led) = (order.last_epoch, order.leading);
            if epoch > last {
                order.last_epoch = epoch;
                order.end_leadership();
            }
            let op = BeginEpochOp { epoch, last, led, turn: order.turn, answer };
            Ok::<_, ElectionError>((LogOp::BeginEpoch(op), ()))
        })?;
        self.shared().answer(begun).await?
    }

    /// Appends the first batch of `epoch`: LeaderChange. The same batch has KRaftVersion and Voters, if the newest voter
    /// set comes from the zero checkpoint, which followers do not get, or if the entry of `leader` has changed.
    ///
    /// [`become_leader`](MetadataLog::become_leader) does this, too.
    ///
    /// # Errors
    /// [`ElectionError`]; the log is unchanged.
    #[doc(hidden)]
    pub fn append_leader_change(
        &self,
        epoch: Epoch,
        leader: &Voter,
        granting: &[NodeId],
    ) -> Result<Ticket, ElectionError> {
        self.shared().check_open().map_err(AppendError::from)?;
        let given = NodeId(leader.id);
        if let Some(own) = self.own_id_if_not(given) {
            return Err(ElectionError::OtherNode { given, own });
        }

        let start = self.shared().log_state.with(|state| state.control().epoch_start(leader))?;
        let granting: Vec<i32> = granting.iter().map(|node| node.0).collect();
        self.append_first(epoch, self.control_batch(epoch, start.records(&granting))?)
    }

    pub(crate) fn control_batch<'a>(
        &self,
        epoch: Epoch,
        records: impl IntoIterator<Item = ControlRecord<'a>>,
    ) -> Result<Vec<u8>, ElectionError> {
        let mut batch = Vec::new();
        let mut builder = BatchBuilder::new(&mut batch, BatchOptions::control(0, epoch.0, self.now_ms()));
        for record in records {
            builder.append_control(&record)?;
        }
        builder.finish();
        Ok(batch)
    }
}
