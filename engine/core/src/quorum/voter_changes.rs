//! Adds and removes voters of a dynamic quorum.
//!
//! A change adds or removes one voter, so that each majority of the old set has a voter in common with each majority of the new one. That
//! holds only between two sets that follow each other. So a change waits for the commit of the one before, and for a commit in this epoch,
//! which the activation has had.

use super::error::QuorumError;
use super::leadership::{Commit, Leadership};
use crate::error::EngineError;
use crate::values::election::ReplicaKey;
use crate::values::ids::{Endpoint, NodeId, Voter, VoterSet};
use crate::values::outcome::control::KRAFT_VERSION_MAX;
use crate::values::outcome::epoch::LeaderChangeError;
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::ControlRecord;
use kraftlog_codecs::uuid::Uuid;

impl Leadership {
    /// Makes a controller that follows this leader a voter. It counts in each majority from now on, also for this change. `key` is its
    /// [`Member::key`](super::Member::key).
    ///
    /// # Errors
    /// `Retry` until the last change is committed, and until the node has caught up. The quorum is static, the id is that of a voter, or an
    /// endpoint is missing. These refusals change nothing.
    pub fn add_voter(&self, key: ReplicaKey, endpoints: Vec<Endpoint>) -> Result<Commit, EngineError> {
        self.change_voters(|voters| {
            if voters.iter().any(|voter| voter.id == key.id.0) {
                return Err(QuorumError::AlreadyVoter { node: key.id }.into());
            }

            let own = self.member().own_entry(voters).into_iter().flat_map(|own| &own.endpoints);
            let listeners: Vec<String> = own.map(|endpoint| endpoint.name.clone()).collect();
            if key.directory_id == Uuid::ZERO || !are_for_listeners(&endpoints, &listeners) {
                return Err(QuorumError::IncompleteVoter { node: key.id, listeners }.into());
            }

            // A voter that is far behind could keep the quorum from committing.
            if !self.with_replicas(|replicas, _| replicas.is_caught_up(key))? {
                return Err(QuorumError::NotCaughtUp { node: key.id }.into());
            }

            let ReplicaKey { id, directory_id } = key;
            voters.push(Voter {
                id: id.0,
                directory_id,
                endpoints,
                kraft_version_max: KRAFT_VERSION_MAX,
                ..Voter::default()
            });
            Ok(())
        })
    }

    /// Removes a voter. It does not count any more from now on, also not for this change. It can still follow.
    ///
    /// # Errors
    /// `Retry` until the last change is committed. The quorum is static, or the node is no voter or this leader. These refusals change nothing.
    pub fn remove_voter(&self, node: NodeId) -> Result<Commit, EngineError> {
        self.change_voters(|voters| {
            // If it were one of two voters, and stopped before the other had this record, neither could ever be elected.
            if node == self.member().id() {
                return Err(QuorumError::RemovesLeader { node }.into());
            }

            let at =
                voters.iter().position(|voter| voter.id == node.0).ok_or(QuorumError::NotAVoter { node })?;
            voters.remove(at);
            Ok(())
        })
    }

    fn change_voters(
        &self,
        change: impl FnOnce(&mut Vec<Voter>) -> Result<(), EngineError>,
    ) -> Result<Commit, EngineError> {
        let term = self.term();
        self.with_draft(|draft| {
            if term.log.kraft_version() == 0 {
                return Err(QuorumError::StaticQuorum.into());
            }
            if term.log.high_watermark() < draft.voters_end {
                return Err(QuorumError::ChangePending.into());
            }

            let mut voters = self.member().voters();
            change(&mut voters)?;

            let mut batch = Vec::new();
            let mut builder =
                BatchBuilder::new(&mut batch, BatchOptions::control(0, term.epoch.0, term.log.now_ms()));
            builder
                .append_control(&ControlRecord::Voters(VoterSet { voters, ..VoterSet::default() }))
                .map_err(LeaderChangeError::from)?;
            builder.finish();

            let queued = term.log.append_as_leader(term.epoch, batch);
            let end =
                queued.map_err(|error| term.check().err().unwrap_or_else(|| error.into()))?.appended.end();
            draft.voters_end = end;
            draft.pass_control_batches(term, end);
            Ok(Commit { term: term.clone(), end })
        })
    }
}

/// A Kafka node stops if a voter has no endpoint for its listener.
fn are_for_listeners(endpoints: &[Endpoint], listeners: &[String]) -> bool {
    let is_reachable = |endpoint: &Endpoint| !endpoint.host.is_empty() && endpoint.port != 0;
    let has_endpoint = |name: &String| endpoints.iter().any(|endpoint| endpoint.name == *name);

    endpoints.len() == listeners.len()
        && endpoints.iter().all(is_reachable)
        && listeners.iter().all(has_endpoint)
}
