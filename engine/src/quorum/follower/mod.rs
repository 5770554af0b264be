//! A follower: the next fetch, and what its answer does to the log. A subscription follows the local log.

pub(super) mod subscription;

use super::error::QuorumError;
use super::member::Member;
use super::messages::{Answer, BROKER_NOT_AVAILABLE, FetchReply, FetchRequest, NEW_VOTER, Refusal, Wanted};
use crate::log::fetch::{FetchAnswer, FetchOutcome};
use crate::log::member_steps::FetchState;
use crate::log::snapshot::receive::SnapshotReceiver;
use crate::node::link::FETCH_BYTES;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Epoch, Leader};
use crate::values::outcome::log_error::LogError;
use crate::values::position::EpochEnd;
use crate::values::snapshot::error::SnapshotError;
use crate::values::snapshot::transfer::SnapshotBytes;
use std::sync::Arc;

/// Copies the log of whichever node leads. Send its [`request`](Follower::request), [`apply`](Follower::apply) the answer, and repeat.
///
/// It finds the leader, removes records that diverge, and fetches snapshots. After an answer of the leader, a voter grants no pre-vote.
/// So if the leader is silent for too long, [campaign](Member::campaign) or drop the follower. A drop discards a snapshot that is not complete.
#[derive(Debug)]
pub struct Follower {
    member: Member,
    transfer: Option<SnapshotReceiver>,
    /// The last epoch whose leader has answered. The member refers to it weakly.
    heard: Arc<Epoch>,
}

impl Member {
    /// A follower for this node. One is enough, also across elections.
    #[doc(hidden)]
    pub fn follower(&self) -> Follower {
        Follower { member: self.clone(), transfer: None, heard: Arc::default() }
    }
}

impl Follower {
    /// The next request. It reports only records that are durable, so you can send it at any time, and more than once.
    /// It asks for 1 MiB, or for what Kafka's two settings for the size of a fetch say.
    ///
    /// # Errors
    /// This node leads, or its log is closed or fenced.
    pub fn request(&self) -> Result<FetchRequest, EngineError> {
        let FetchState { election, durable, high_watermark, is_marked_new } = self.member.log().fetch_state();
        self.member.check_is_no_leader(election)?;

        // After a restart, no high watermark lets the leader answer at once. But an only voter must hear of a commit that it lacks.
        let high_watermark = high_watermark.or_else(|| self.member.inner.contact.lock().denied_commit);
        let high_watermark =
            if is_marked_new { NEW_VOTER } else { high_watermark.unwrap_or(FetchAnswer::NO_HIGH_WATERMARK) };
        let records = Wanted::Records { position: durable, high_watermark };
        let part = election.known_leader().and_then(|leader| self.next_part(leader));
        Ok(FetchRequest {
            cluster: self.member.cluster(),
            leader: election.leader,
            replica: self.member.key(),
            epoch: election.epoch,
            wanted: part.unwrap_or(records),
            bytes_max: self.member.inner.fetch_limits.of(part.is_some()).unwrap_or(FETCH_BYTES),
        })
    }

    /// Does what the answer asks for. Records, a truncation, or a complete snapshot are durable on return. A late or repeated answer does not
    /// change the records. A node without a [cluster id](Member::cluster_id) first stores that of the answer.
    ///
    /// Returns true if the current leader has served the request: restart your timer, and send the next one. After false, pause for a moment.
    /// If the leader has refused it, [`Member::obstacle`] says why.
    ///
    /// # Errors
    /// The answer is damaged, is for another node, comes from another cluster or voter set, or would remove committed records; another node has this
    /// node's id; this observer is in a higher epoch than the leader; or the log could not store the answer. Report the error. Unless its kind is
    /// `Fenced`, it is safe to go on with the next request after a pause.
    ///
    /// # Cancel safety
    /// The answer may be applied anyway. Go on with the next request.
    pub async fn apply(&mut self, answer: Answer<FetchRequest, FetchReply>) -> Result<bool, EngineError> {
        self.member.log().check_writable()?;
        if answer.request.replica != self.member.key() {
            return Err(QuorumError::OtherRequest { node: self.member.id() }.into());
        }
        self.member.admit_sender(&answer)?;
        self.member.join_cluster_of(&answer).await?;
        self.member.learn_from_own_cluster(&answer).await?;
        self.note_refusal(&answer);
        self.check_is_not_ahead(&answer)?;

        // Snapshots with one id have other bytes on each node, so a transfer ends with its leader.
        let current = self.member.election().known_leader().filter(|leader| leader.node != self.member.id());
        self.transfer.take_if(|transfer| Some(transfer.leader()) != current);
        let Some(leader) = current.filter(|leader| leader.epoch == answer.request.epoch) else {
            return Ok(false);
        };

        let wanted = answer.request.wanted;
        let is_next_part = self.next_part(leader) == Some(wanted);
        let applied = match (wanted, answer.result) {
            (_, Err(Refusal::DuplicateVoter)) => {
                return Err(QuorumError::DuplicateVoter { node: self.member.id() }.into());
            }
            // These say nothing about the snapshot, because any other node may have answered.
            (_, Err(Refusal::NotLeader | Refusal::UnknownEpoch | BROKER_NOT_AVAILABLE)) => return Ok(false),
            (_, Err(_)) => {
                self.transfer.take_if(|_| is_next_part);
                return Ok(false);
            }
            (Wanted::Records { position, .. }, Ok(FetchReply::Log(reply))) => {
                self.apply_to_log(leader, position, reply).await
            }
            (Wanted::Snapshot { .. }, Ok(FetchReply::Snapshot(part))) if is_next_part => {
                self.apply_part(leader, part).await
            }
            (Wanted::Snapshot { .. }, Ok(FetchReply::Snapshot(_))) => Ok(()),
            _ => return Err(QuorumError::OtherRequest { node: self.member.id() }.into()),
        };

        // A vote in a newer epoch may have overtaken the answer. Then its refusal is no error.
        if self.member.log().has_passed(leader.epoch) {
            return Ok(false);
        }
        applied?;

        self.member.log().note_leader_serves();
        self.heard = Arc::new(leader.epoch);
        let mut contact = self.member.inner.contact.lock();
        contact.heard = Arc::downgrade(&self.heard);
        contact.forget_troubles();
        Ok(true)
    }

    /// The refusals that only lead to another node or snapshot are no obstacles.
    fn note_refusal(&self, answer: &Answer<FetchRequest, FetchReply>) {
        let Err(refusal) = answer.result else { return };
        let is_hint = match refusal {
            Refusal::UnknownEpoch => answer.leader != Some(answer.from),
            refusal => matches!(
                refusal,
                Refusal::OldEpoch | Refusal::NotLeader | Refusal::SnapshotNotFound | BROKER_NOT_AVAILABLE
            ),
        };
        if !is_hint {
            self.member.note_obstacle(QuorumError::NotServed { by: answer.from, refusal });
        }
    }

    /// A leader hears of a voter's higher epoch in its next pre-vote, but never of an observer's.
    fn check_is_not_ahead(&self, answer: &Answer<FetchRequest, FetchReply>) -> Result<(), QuorumError> {
        let (Err(Refusal::UnknownEpoch), Some(node)) = (&answer.result, answer.leader) else { return Ok(()) };
        let own = self.member.election();
        if own.leader.is_some() || self.member.is_voter() {
            return Ok(());
        }
        Err(QuorumError::AheadOfLeader { epoch: own.epoch, leader: Leader { node, epoch: answer.epoch } })
    }

    fn next_part(&self, leader: Leader) -> Option<Wanted> {
        let transfer = self.transfer.as_ref().filter(|transfer| transfer.leader() == leader)?;
        Some(Wanted::Snapshot { id: transfer.id(), position: transfer.position() })
    }

    async fn apply_to_log(
        &mut self,
        leader: Leader,
        asked: EpochEnd,
        reply: FetchAnswer,
    ) -> Result<(), EngineError> {
        let log = self.member.log();

        // The work of a dropped call may still run. Until its end, each request would be the same one.
        if !log.continues_at(asked.end_offset) {
            log.accepts_appends().await?;
            return Ok(log.wait_for_queue().await?);
        }
        if self.transfer.is_some() || log.position() != asked {
            return Ok(());
        }

        let high_watermark = match reply {
            FetchAnswer::Records { high_watermark, .. } => high_watermark,
            FetchAnswer::Diverging(_) | FetchAnswer::Snapshot(_) => FetchAnswer::NO_HIGH_WATERMARK,
        };
        let mut durable_end = asked.end_offset;
        match log.apply_fetch(leader, asked, reply).await.map_err(|error| self.explain(error, leader))? {
            FetchOutcome::Queued(ticket) => durable_end = ticket.durable().await?.end(),
            FetchOutcome::Snapshot(receiver) => self.transfer = Some(receiver),
            FetchOutcome::Truncated(_) | FetchOutcome::Nothing => {}
        }
        Ok(self.member.unmark_if_caught_up(high_watermark, durable_end).await?)
    }

    async fn apply_part(&mut self, leader: Leader, part: SnapshotBytes) -> Result<(), EngineError> {
        match self.store(leader, part).await {
            // Another answer has brought the same snapshot, or its records, during the transfer.
            Err(SnapshotError::AlreadyKnown { .. } | SnapshotError::Outdated { .. }) => Ok(()),
            stored => Ok(stored?),
        }
    }

    /// After an error, the next request asks for records, and the leader offers a snapshot again.
    async fn store(&mut self, leader: Leader, part: SnapshotBytes) -> Result<(), SnapshotError> {
        let Some(transfer) = &mut self.transfer else { unreachable!("only a transfer has a next part") };
        transfer.write(leader, part).await.inspect_err(|_| self.transfer = None)?;

        if let Some(complete) = self.transfer.take_if(|transfer| transfer.is_complete()) {
            complete.finish().await?;
        }
        Ok(())
    }

    fn explain(&self, error: LogError, leader: Leader) -> EngineError {
        match error {
            LogError::Committed { given, committed } => {
                self.member.inner.contact.lock().denied_commit = Some(committed);
                QuorumError::LeaderLacksCommitted { leader, from: given, committed }.into()
            }
            error => error.into(),
        }
    }
}
