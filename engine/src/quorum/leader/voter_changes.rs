//! Adds, updates, and removes voters of a dynamic quorum.
//!
//! A change adds or removes one voter, so that each majority of the old set has a voter in common with each majority of the new one. That
//! holds only between two sets that follow each other. So a change is refused until the commit of the one before, and until a commit in this epoch,
//! which the activation has had.
//!
//! Recent fetches show whether the new voters can commit. An addition needs no new one, because a Kafka node sends none while it asks
//! to be added.

use super::leader_image::LeaderImage;
use super::leadership::{Commit, Leadership};
use crate::quorum::error::QuorumError;
use crate::sync::backoff::Backoff;
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::error::ErrorKind;
use crate::values::ids::{Endpoint, NodeId, Voter, VoterSet};
use crate::values::outcome::control::KRAFT_VERSION_MAX;
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::uuid::Uuid;
use std::time::Duration;

impl Leadership {
    /// Makes a controller that follows this leader a voter. It takes the [`key`](crate::quorum::Member::key) and the
    /// [`endpoints`](crate::quorum::Member::endpoints) of that node. A broker is refused, because it does not vote. **Never add a Kafka broker**: it is
    /// recognized only after it has registered.
    ///
    /// The added voter counts in each majority, also for this change. So it must have been [caught up](crate::quorum::Replica::last_caught_up_ms)
    /// within the last check period, by default three seconds. The call waits for that, and for the last change, for half a second.
    ///
    /// A Kafka controller with `controller.quorum.auto.join.enable` does not fetch until its AddRaftVoter is answered, and the commit may need that
    /// fetch. So **answer it before the commit**, unless the request has `AckWhenCommitted`.
    ///
    /// # Errors
    /// `Retry` until the last change is committed, and if the node has not caught up or has no
    /// [cluster id](crate::quorum::Member::cluster_id). The quorum is [static](Leadership::upgrade_kraft_version),
    /// the id is that of a voter, or no endpoint is for the first controller listener of the leader. These
    /// refusals change nothing.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn add_voter(&self, key: ReplicaKey, endpoints: Vec<Endpoint>) -> Result<Commit, EngineError> {
        let ReplicaKey { id, directory_id } = key;
        let new = Voter {
            id: id.0,
            directory_id,
            endpoints,
            kraft_version_max: KRAFT_VERSION_MAX,
            ..Voter::default()
        };
        self.retry_for(self.member().inner.timers.fetch_wait(), |leader_image| {
            let mut voters = self.changeable_voters(leader_image)?;
            self.check_new(&voters, &new)?;
            self.check_caught_up(key)?;

            // A Kafka broker fetches as a controller does.
            let image = leader_image.image();
            if image.brokers().get(&id.0).is_some() && image.controllers().get(&id.0).is_none() {
                return Err(QuorumError::IsBroker { node: id }.into());
            }

            voters.push(new.clone());
            self.append_voters(leader_image, None, voters)
        })
        .await
    }

    /// Replaces the addresses of a voter, as Kafka's UpdateRaftVoter does. It takes the
    /// [`key`](crate::quorum::Member::key) and the [`endpoints`](crate::quorum::Member::endpoints) of that node. A leader
    /// corrects its own addresses at its election.
    ///
    /// # Errors
    /// `Retry` until the last change is committed. The quorum is static, the key is not that of a voter, or no
    /// endpoint is for the first controller listener of the leader. These refusals change nothing.
    pub fn update_voter(&self, key: ReplicaKey, endpoints: Vec<Endpoint>) -> Result<Commit, EngineError> {
        self.with_image_blocking(|leader_image| {
            let mut voters = self.changeable_voters(leader_image)?;
            let voter = voters.iter_mut().find(|voter| ReplicaKey::from(&**voter).names(key));
            let voter = voter.ok_or(QuorumError::UnknownVoter { node: key.id })?;

            self.member().check_endpoints(key.id, &endpoints)?;
            voter.endpoints = endpoints;
            self.append_voters(leader_image, None, voters)
        })
    }

    /// Removes a voter. It does not count any more, not even for this change. It can still follow.
    ///
    /// The call first waits for the last change, and for new fetches of a majority of the remaining voters, by default for at most three seconds.
    ///
    /// # Errors
    /// `Retry` until the last change is committed, and if too few of the remaining voters follow this leader. The quorum is static, or the node
    /// is not a voter, or is the leader. These refusals change nothing.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn remove_voter(&self, node: NodeId) -> Result<Commit, EngineError> {
        let since = self.tenure().log.rt().monotonic();
        self.retry_for(self.member().inner.timers.check_period(), |leader_image| {
            let mut voters = self.changeable_voters(leader_image)?;
            // If it were one of two voters, and stopped before the other had this record, neither could ever be elected.
            if node == self.member().id() {
                return Err(QuorumError::RemovesLeader { node }.into());
            }
            let at = voters.iter().position(|voter| voter.id == node.0);
            voters.remove(at.ok_or(QuorumError::UnknownVoter { node })?);

            let left = Vec::from_iter(voters.iter().map(ReplicaKey::from));
            if !self.tenure().with_replicas(|replicas, _| replicas.can_elect(&left, since))? {
                return Err(QuorumError::TooFewLeft { node }.into());
            }
            self.append_voters(leader_image, None, voters)
        })
        .await
    }

    /// A change that comes too early is tried again, for at most `patience`.
    pub(super) async fn retry_for(
        &self,
        patience: Duration,
        change: impl Fn(&mut LeaderImage) -> Result<Commit, EngineError>,
    ) -> Result<Commit, EngineError> {
        let rt = self.tenure().log.rt();
        let (end, mut backoff) = (rt.monotonic() + patience, Backoff::default());
        loop {
            match self.with_image(&change).await {
                Err(error) if error.kind() == ErrorKind::Retry && rt.monotonic() < end => {}
                done => return done,
            }
            rt.sleep(backoff.next_pause(Duration::ZERO, patience / 10)).await;
        }
    }

    fn check_new(&self, voters: &[Voter], new: &Voter) -> Result<(), EngineError> {
        let node = NodeId(new.id);
        if voters.iter().any(|voter| voter.id == new.id) {
            return Err(QuorumError::AlreadyVoter { node }.into());
        }
        if new.directory_id == Uuid::ZERO {
            return Err(QuorumError::NoDirectory { node }.into());
        }
        Ok(self.member().check_endpoints(node, &new.endpoints)?)
    }

    /// Fails unless its recent fetches show that this node can be a voter.
    pub(super) fn check_caught_up(&self, key: ReplicaKey) -> Result<(), EngineError> {
        let since =
            self.tenure().log.rt().monotonic().saturating_sub(self.member().inner.timers.check_period());
        if !self.tenure().with_replicas(|replicas, _| replicas.has_caught_up(key, since))? {
            return Err(QuorumError::NotFetching { node: key.id }.into());
        }
        if !self.tenure().with_replicas(|replicas, _| replicas.names_cluster(key))? {
            return Err(QuorumError::NoClusterId { node: key.id }.into());
        }
        Ok(())
    }

    fn changeable_voters(&self, leader_image: &LeaderImage) -> Result<Vec<Voter>, EngineError> {
        let log = &self.tenure().log;
        if log.high_watermark() < leader_image.voters_end {
            return Err(QuorumError::ChangePending.into());
        }
        if log.kraft_version() == 0 {
            return Err(QuorumError::StaticQuorum.into());
        }
        Ok(self.member().voters())
    }

    /// Appends one batch with the voters, and with `first` before them.
    pub(super) fn append_voters(
        &self,
        leader_image: &mut LeaderImage,
        first: Option<ControlRecord<'_>>,
        voters: Vec<Voter>,
    ) -> Result<Commit, EngineError> {
        let tenure = self.tenure();
        let record = ControlRecord::Voters(VoterSet { voters, ..VoterSet::default() });
        let batch = tenure.log.control_batch(tenure.epoch, first.into_iter().chain([record]))?;

        let queued = tenure.log.append_as_leader(tenure.epoch, batch);
        let end =
            queued.map_err(|error| tenure.check().err().unwrap_or_else(|| error.into()))?.appended.end();
        leader_image.voters_end = end;
        leader_image.advance_to(tenure, end);
        Ok(self.commit_of(end))
    }
}
