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
    /// It first waits for a new fetch of **each** voter, to learn its directory id. The leader stores its
    /// own listeners, and for the others the addresses in its configuration. **Each node must be able to use
    /// these**; [`update_voter`](Leadership::update_voter) corrects one. After the commit, replace the static
    /// voters by bootstrap servers in the configuration of each node.
    ///
    /// # Errors
    /// `Retry` if a voter is silent, is new, has not caught up, or has no cluster id. The registration of
    /// another node does not support the version. These refusals change nothing.
    ///
    /// # Cancel safety
    /// Dropping the future changes nothing.
    pub async fn upgrade_kraft_version(&self) -> Result<Commit, EngineError> {
        if let Some(commit) = self.with_draft(|draft| Ok(self.earlier_upgrade(draft)))? {
            return Ok(commit);
        }

        let heard =
            try_join_all(self.member().other_voters().into_iter().map(|voter| self.wait_for_fetch(voter)))
                .await;

        self.with_draft(|draft| {
            // Another call may have been faster.
            if let Some(commit) = self.earlier_upgrade(draft) {
                return Ok(commit);
            }
            check_support(draft.image(), self.member().id(), Feature::KRaftVersion.name(), DYNAMIC)?;
            heard?;

            let voters = self.member().voters().into_iter().map(|voter| self.dynamic_entry(voter));
            let voters = voters.collect::<Result<_, _>>()?;
            self.term().with_replicas(|replicas, _| replicas.expect_upgrade())?;

            let version = KRaftVersion { kraft_version: DYNAMIC, ..KRaftVersion::default() };
            self.append_voters(draft, Some(ControlRecord::KRaftVersion(version)), voters)
        })
    }

    fn earlier_upgrade(&self, draft: &Draft) -> Option<Commit> {
        // The log does not know a batch that is only queued. No other change of static voters is possible.
        let is_appended = self.member().kraft_version() >= DYNAMIC || draft.voters_end > Offset::ZERO;
        is_appended.then(|| self.commit_of(draft.end()))
    }

    fn dynamic_entry(&self, voter: Voter) -> Result<Voter, EngineError> {
        let (member, key) = (self.member(), ReplicaKey::from(&voter));
        let (voter, known) = if key.id == member.id() {
            // Its own entry among its static voters may be a name that only its machine knows.
            (member.configured_entry().unwrap_or(voter), Some(member.key().directory_id))
        } else {
            (voter, self.term().with_replicas(|replicas, _| replicas.directory_of(key))?)
        };

        let directory_id = known.ok_or(QuorumError::NotFetching { node: key.id })?;
        Ok(Voter { directory_id, kraft_version_max: KRAFT_VERSION_MAX, ..voter })
    }
}
