//! The election of this node, and its answer to a candidate. The rules are in `log_state/vote.rs`; `lane/log_lane/vote.rs` applies them and writes the file.

use crate::log::handle::MetadataLog;
use crate::log_state::vote::VoteChange;
use crate::values::election::Election;
use crate::values::ids::Epoch;
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::vote::VoteOutcome;
use crate::values::position::EpochEnd;
use kraftlog_codecs::quorum::Vote;

impl MetadataLog {
    /// Epoch, vote, and leader, as far as they are durable. As in Kafka, a node is in the last epoch of its log if `quorum-state` has an older one.
    pub fn election(&self) -> Election {
        let shared = self.shared();
        shared
            .log_queue
            .with(|order, _| shared.log_state.with(|state| order.election(shared.config.node_id, state)))
    }

    /// True if the node is in a newer epoch, or is storing one.
    pub(crate) fn has_passed(&self, epoch: Epoch) -> bool {
        self.shared().log_queue.with(|order, _| order.has_passed(epoch))
    }

    /// Decides on a Vote request by Kafka's rules, and records the result in `quorum-state`. `position` is the last epoch and the
    /// end of the candidate's log. A node that becomes candidate votes for itself with this call, too. It must take the
    /// [`position`](MetadataLog::position) for its requests after that: a truncation that began earlier can make its log shorter.
    ///
    /// The logs are compared and the vote is written in one step, after the appends that were queued before. A newer epoch is
    /// recorded also if the vote is refused, and ends the older ones as [`QuorumStateFile::write`](crate::bare_log::QuorumStateFile::write)
    /// does. On return the result is durable. A pre-vote records no vote, so do not use this call for it.
    ///
    /// ```
    /// use kraftlog::bare_log::{EpochEnd, MetadataDir, MetadataLog, VoteOutcome};
    /// use kraftlog::codecs::{quorum::Vote, uuid::Uuid};
    /// use kraftlog::{Epoch, LogConfig, NodeId, Offset};
    ///
    /// # let temporary = tempfile::tempdir()?;
    /// # kraftlog::io::rt::block_on(async {
    /// # let dir = MetadataDir::open(temporary.path(), kraftlog::io::BackendChoice::Portable).await?;
    /// let (log, _) = MetadataLog::open(dir, LogConfig::default()).await?;
    /// let position = EpochEnd { epoch: Epoch(4), end_offset: Offset(100) };
    /// let [first, second] = [2, 3].map(|id| Vote { id, directory_id: Uuid::ZERO });
    /// assert_eq!(log.vote(Epoch(5), first, position).await?, VoteOutcome::Granted);
    /// assert_eq!(log.vote(Epoch(5), second, position).await?, VoteOutcome::VotedAlready(NodeId(2)));
    /// # log.close().await?;
    /// # Ok::<(), kraftlog::EngineError>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`ElectionError::VoteNotWritten`], `Fenced`, or `Closed`. Do not grant the vote then.
    ///
    /// # Cancel safety
    /// The vote may be recorded anyway. The same request can be repeated.
    pub async fn vote(
        &self,
        epoch: Epoch,
        candidate: Vote,
        position: EpochEnd,
    ) -> Result<VoteOutcome, ElectionError> {
        self.shared().check_open()?;
        if candidate.id < 0 || position.epoch == epoch || !position.is_possible_in(epoch) {
            return Ok(VoteOutcome::InvalidRequest);
        }
        self.change_vote(epoch, VoteChange::Request { candidate, position }).await
    }
}
