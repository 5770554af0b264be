//! The cluster id of a member (KIP-1262).

use super::member::Member;
use crate::error::EngineError;
use crate::node::{ClusterId, LearnedClusterId};
use crate::values::outcome::append::AppendError;

impl Member {
    /// The cluster id. A node that was not formatted has none until it has learned it.
    pub fn cluster_id(&self) -> &ClusterId {
        &self.inner.cluster_id
    }

    /// Stores the cluster id by an atomic swap of each `meta.properties`. It is durable on return.
    ///
    /// # Errors
    /// Those of [`Node::learn_cluster_id`](crate::node::Node::learn_cluster_id), or the node is closed.
    pub async fn learn_cluster_id(&self, learned: &LearnedClusterId) -> Result<(), EngineError> {
        self.log().check_writable()?;
        let files = self.inner.identity.upgrade().ok_or(AppendError::Closed)?;
        Ok(files.learn(learned).await?)
    }
}
