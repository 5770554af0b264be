//! The cluster id of a member, and the upgrade that puts it into the log (KIP-1262).
//!
//! A node without an id becomes no voter: a first voter does not start without one, and `add_voter` refuses
//! it. But a leader of version 0.1.3 or of Kafka may have added it. Its quorum may need its vote, so such a
//! voter takes part, and only warns.

use super::controller_rules::check_support;
use super::draft::Draft;
use super::error::QuorumError;
use super::leadership::{Commit, Leadership};
use super::member::Member;
use crate::error::EngineError;
use crate::node::{ClusterId, LearnedClusterId};
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};

impl Member {
    /// The cluster id. A node that was not formatted has none, and **follows any cluster**, until it learns
    /// one: from [`learn_cluster_id`](Member::learn_cluster_id), or by itself from a committed
    /// [ClusterIdRecord](Leadership::upgrade_to_cluster_id_record).
    ///
    /// A [`close`](Member::close) does not end a [`wait`](ClusterId::wait) for the id. So wait in a `select`
    /// with [`run`](Member::run), which ends then.
    pub fn cluster_id(&self) -> &ClusterId {
        &self.inner.cluster_id
    }

    /// Stores the cluster id by an atomic swap of each `meta.properties`. It is durable on return. From then
    /// on, the node refuses other clusters. A controller can become a voter and lead, without a restart.
    ///
    /// If the node has this id already, nothing is written. Another id is an error.
    ///
    /// # Errors
    /// Those of [`Node::learn_cluster_id`](crate::node::Node::learn_cluster_id), or the node is closed.
    ///
    /// # Cancel safety
    /// A write that has begun continues. Call again to wait for it.
    #[doc(alias("swap", "atomic rename", "meta.properties"))]
    pub async fn learn_cluster_id(&self, learned: &LearnedClusterId) -> Result<(), EngineError> {
        self.log().check_writable()?;
        let files = self.inner.identity.upgrade().ok_or(AppendError::Closed)?;
        Ok(files.learn(learned).await?)
    }
}

impl Leadership {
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
    /// `metadata.version`. `Retry` if this node has no [cluster id](Member::cluster_id), or if there is no
    /// [`room`](Leadership::room). The leadership is not active. These refusals change nothing.
    #[doc(alias = "KIP-1262")]
    pub fn upgrade_to_cluster_id_record(&self) -> Result<Commit, EngineError> {
        let end = self.with_draft(|draft| self.append_cluster_id(draft))?;
        Ok(self.commit_of(end))
    }

    fn append_cluster_id(&self, draft: &mut Draft) -> Result<Offset, EngineError> {
        // The records of an earlier call may still wait for their commit.
        if draft.image().cluster_id().is_some() {
            return Ok(draft.end());
        }

        let version = MetadataVersion::WITH_CLUSTER_ID;
        let member = self.member();
        check_support(draft.image(), member.id(), METADATA_VERSION, version.0)?;
        let id = member.cluster_id().get().ok_or(QuorumError::NoClusterId { node: member.id() })?;

        draft.upgrade_metadata_version(self.term(), version, &id)
    }
}
