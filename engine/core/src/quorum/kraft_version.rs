//! The upgrade of a static quorum to a dynamic one.
//!
//! As in Kafka, one batch has the new version and the same voters, now with their directory ids. So each
//! majority stays one. Kafka learns these ids from UpdateRaftVoter. Here, the fetches have them: a node that
//! names its directory in a fetch also supports the version.

use super::controller_rules::check_support;
use super::draft::Draft;
use super::error::QuorumError;
use super::leadership::{Commit, Leadership};
use crate::error::EngineError;
use crate::values::election::ReplicaKey;
use crate::values::ids::{Offset, Voter};
use crate::values::outcome::control::KRAFT_VERSION_MAX;
use futures_util::future::try_join_all;
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_codecs::features::Feature;

const DYNAMIC: i16 = 1;

impl Leadership {
    /// Raises `kraft.version` to 1, so that a static quorum becomes dynamic, and can
    /// [change its voters](Leadership::add_voter). **There is no way back.** In a dynamic quorum, the call
    /// changes nothing.
    ///
    /// It first waits for a new fetch of **each** voter, to learn its directory id. The voters get the
    /// addresses that the configuration of this leader has for them. After the commit, replace the static
    /// voters by bootstrap servers in the configuration of each node.
    ///
    /// # Errors
    /// `Retry` if a voter is silent, is new, has not caught up, or has no cluster id. A registered broker or
    /// controller does not support the version. These refusals change nothing.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn upgrade_kraft_version(&self) -> Result<Commit, EngineError> {
        if let Some(commit) = self.with_draft(|draft| self.check_upgrade(draft))? {
            return Ok(commit);
        }

        let mut others: Vec<ReplicaKey> = self.member().voters().iter().map(ReplicaKey::from).collect();
        others.retain(|voter| voter.id != self.member().id());
        let heard = try_join_all(others.into_iter().map(|voter| self.wait_for_fetch(voter))).await;

        self.with_draft(|draft| {
            // Another call may have been faster.
            if let Some(commit) = self.check_upgrade(draft)? {
                return Ok(commit);
            }
            heard?;

            let voters = self.member().voters().into_iter().map(|voter| self.with_directory(voter));
            let voters = voters.collect::<Result<_, _>>()?;
            self.term().with_replicas(|replicas, _| replicas.expect_upgrade())?;

            let version = KRaftVersion { kraft_version: DYNAMIC, ..KRaftVersion::default() };
            self.append_voters(draft, Some(ControlRecord::KRaftVersion(version)), voters)
        })
    }

    /// Returns a commit if the upgrade is appended already.
    fn check_upgrade(&self, draft: &Draft) -> Result<Option<Commit>, EngineError> {
        if self.member().kraft_version() >= DYNAMIC || draft.voters_end > Offset::ZERO {
            return Ok(Some(Commit { term: self.term().clone(), end: draft.end() }));
        }
        check_support(draft.image(), Feature::KRaftVersion.name(), DYNAMIC)?;
        Ok(None)
    }

    fn with_directory(&self, voter: Voter) -> Result<Voter, EngineError> {
        let (key, own) = (ReplicaKey::from(&voter), self.member().key());
        let known = if key.id == own.id {
            Some(own.directory_id)
        } else {
            self.term().with_replicas(|replicas, _| replicas.directory_of(key))?
        };

        let directory_id = known.ok_or(QuorumError::NotFetching { node: key.id })?;
        Ok(Voter { directory_id, kraft_version_max: KRAFT_VERSION_MAX, ..voter })
    }
}
