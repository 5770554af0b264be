//! The upgrades of a static quorum to a dynamic one, and of a log to one with the cluster id.
//!
//! As in Kafka, one batch has the new `kraft.version` and the same voters, now with their directory ids. So
//! each majority stays one. Kafka learns these ids from UpdateRaftVoter. Here, the fetches have them: a node
//! that names its directory in a fetch also supports the version.
//!
//! Unlike in Kafka, no NoOpRecord follows that batch. A voter need not be registered, because that is the job of the program's controller.

use super::controller_rules::check_support;
use super::leader_image::LeaderImage;
use super::leadership::{Commit, Leadership};
use crate::quorum::error::QuorumError;
use crate::values::election::ReplicaKey;
use crate::values::engine_error::EngineError;
use crate::values::ids::{Offset, Voter};
use crate::values::outcome::control::KRAFT_VERSION_MAX;
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_codecs::features::{Feature, METADATA_VERSION, MetadataVersion};

const DYNAMIC: i16 = 1;

impl Leadership {
    /// Raises `kraft.version` to 1, so that a static quorum becomes dynamic, and can
    /// [change its voters](Leadership::add_voter). **There is no way back.** In a dynamic quorum, the call
    /// changes nothing.
    ///
    /// **Each** voter must have caught up, as for `add_voter`; its fetches name its directory. The leader stores its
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
        self.retry_for(self.member().inner.timers.fetch_wait(), |leader_image| {
            if let Some(commit) = self.earlier_upgrade(leader_image) {
                return Ok(commit);
            }
            check_support(leader_image.image(), self.member().id(), Feature::KRaftVersion.name(), DYNAMIC)?;
            self.member().other_voters().into_iter().try_for_each(|voter| self.check_caught_up(voter))?;

            let voters = self.member().voters().into_iter().map(|voter| self.dynamic_entry(voter));
            let voters = voters.collect::<Result<_, _>>()?;
            self.tenure().with_replicas(|replicas, _| replicas.expect_upgrade())?;

            let version = KRaftVersion { kraft_version: DYNAMIC, ..KRaftVersion::default() };
            self.append_voters(leader_image, Some(ControlRecord::KRaftVersion(version)), voters)
        })
        .await
    }

    /// Raises the metadata.version to [`MetadataVersion::WITH_CLUSTER_ID`], together with a ClusterIdRecord
    /// that has the id of this node. After the commit, a node that was not formatted learns its id from the
    /// log. If the log has that level, the call changes nothing.
    ///
    /// **The level is experimental. No released Kafka can replay such a log, and there is no way back.** So
    /// [`append`](Leadership::append) refuses it. This call knows only the nodes that have registered: make
    /// sure yourself that no other voter or observer is a Kafka, and register none later.
    ///
    /// # Errors
    /// The registration of a broker or another controller does not include the level in its range of
    /// `metadata.version`. `Retry` if this node has no [cluster id](crate::quorum::Member::cluster_id), or if too much waits
    /// already; then wait for [`room`](Leadership::room). The leadership is not active. These refusals change nothing.
    #[doc(alias = "KIP-1262")]
    pub fn upgrade_to_cluster_id_record(&self) -> Result<Commit, EngineError> {
        let end = self.with_image_blocking(|leader_image| self.append_cluster_id(leader_image))?;
        Ok(self.commit_of(end))
    }

    fn earlier_upgrade(&self, leader_image: &LeaderImage) -> Option<Commit> {
        // The log does not know a batch that is only queued. No other change of static voters is possible.
        let is_appended = self.member().kraft_version() >= DYNAMIC || leader_image.voters_end > Offset::ZERO;
        is_appended.then(|| self.commit_of(leader_image.end()))
    }

    fn dynamic_entry(&self, voter: Voter) -> Result<Voter, EngineError> {
        let (member, key) = (self.member(), ReplicaKey::from(&voter));
        let (voter, known) = if key.id == member.id() {
            // Its own entry among its static voters may be a name that only its machine knows.
            (member.configured_entry().unwrap_or(voter), Some(member.key().directory_id))
        } else {
            (voter, self.tenure().with_replicas(|replicas, _| replicas.directory_of(key))?)
        };

        let directory_id = known.ok_or(QuorumError::NotFetching { node: key.id })?;
        Ok(Voter { directory_id, kraft_version_max: KRAFT_VERSION_MAX, ..voter })
    }

    fn append_cluster_id(&self, leader_image: &mut LeaderImage) -> Result<Offset, EngineError> {
        // The records of an earlier call may still wait for their commit.
        if leader_image.image().cluster_id().is_some() {
            return Ok(leader_image.end());
        }

        let version = MetadataVersion::WITH_CLUSTER_ID;
        let member = self.member();
        check_support(leader_image.image(), member.id(), METADATA_VERSION, version.0)?;
        let id = member.cluster_id().get().ok_or(QuorumError::NoClusterId { node: member.id() })?;

        leader_image.upgrade_metadata_version(self.tenure(), version, &id)
    }
}
