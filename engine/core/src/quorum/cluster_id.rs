//! The cluster id of a member (KIP-1262).
//!
//! A node without an id becomes no voter: a first voter does not start without one, and `add_voter` refuses
//! it. But a leader of version 0.1.3 or of Kafka may have added it. Its quorum may need its vote, so such a
//! voter takes part, and only warns.

use super::member::Member;
use crate::error::EngineError;
use crate::node::{ClusterId, LearnedClusterId};
use crate::values::outcome::append::AppendError;

impl Member {
    /// The cluster id. A node that was not formatted has none, and **follows any cluster**, until it learns
    /// one: from [`learn_cluster_id`](Member::learn_cluster_id), or by itself from a committed
    /// [ClusterIdRecord](super::Leadership::upgrade_to_cluster_id_record).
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
