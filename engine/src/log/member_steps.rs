//! The steps that a `Member` needs of its log in any role: its next fetch, and the mark of a new voter.

use crate::lane::shared::ops::LogOp;
use crate::log::handle::MetadataLog;
use crate::log_state::vote::{Forgotten, NewVoterMark};
use crate::sync::oneshot::oneshot;
use crate::values::config::LogConfig;
use crate::values::election::Election;
use crate::values::ids::{Leader, Offset};
use crate::values::outcome::election_error::ElectionError;
use crate::values::outcome::log_error::LogError;
use crate::values::position::EpochEnd;

/// What a fetch tells the leader.
pub(crate) struct FetchState {
    pub(crate) election: Election,
    pub(crate) durable: EpochEnd,
    /// `None` until a leader has told one.
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) is_marked_new: bool,
}

impl MetadataLog {
    pub(crate) fn options(&self) -> &LogConfig {
        &self.shared().config
    }

    pub(crate) async fn election_changed(&self, seen: Election) -> Result<Election, LogError> {
        self.shared().check_open()?;
        // The loop of each follower waits here, and its appends must not wake it.
        self.wait_unless_fenced::<LogError>(Offset(i64::MAX), |_| self.election() != seen).await?;
        Ok(self.election())
    }

    /// In one step: the leader of one epoch must not be told of the log that this node had in another.
    pub(crate) fn fetch_state(&self) -> FetchState {
        let shared = self.shared();
        shared.log_queue.with(|order, _| {
            shared.log_state.with(|state| FetchState {
                election: order.election(shared.config.node_id, state),
                durable: state.durable_position(),
                high_watermark: state.first_high_watermark.map(|_| state.ends().high_watermark),
                is_marked_new: order.new_voter_mark.is_some(),
            })
        })
    }

    /// The leader in `quorum-state`. Unlike the election, it names this node also after a restart.
    pub(crate) fn recorded_leader(&self) -> Option<Leader> {
        self.shared().log_queue.with(|order, _| order.recorded?.known_leader())
    }

    /// True if the next append would begin at `end`, and no truncation or snapshot is about to change that.
    pub(crate) fn continues_at(&self, end: Offset) -> bool {
        self.shared().log_queue.with(|order, _| order.holds == 0 && order.next == end)
    }

    /// Waits until no truncation or received snapshot is being stored.
    pub(crate) async fn accepts_appends(&self) -> Result<(), LogError> {
        self.wait_unless_fenced(Offset::ZERO, |_| self.shared().log_queue.with(|order, _| order.holds == 0))
            .await
    }

    pub(crate) fn new_voter_mark(&self) -> Option<Forgotten> {
        self.shared().log_queue.with(|order, _| order.new_voter_mark)
    }

    /// The change is durable on return.
    pub(crate) async fn mark_new_voter(&self, mark: NewVoterMark) -> Result<(), ElectionError> {
        let (answer, stored) = oneshot();
        self.shared().log_queue.push(LogOp::MarkNewVoter { mark, answer })?;
        self.shared().answer(stored).await?
    }
}
