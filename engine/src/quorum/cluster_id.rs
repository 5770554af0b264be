//! The cluster id of a member (KIP-1262).
//!
//! A node without an id names none in its fetches. The node that answers puts its own into the request that it
//! sends back, and the follower stores that before anything else of the answer. Version 0.1.5 does neither, and
//! Kafka's responses have no such field. The follower then continues without an id.
//!
//! A node without an id becomes no voter: a first voter does not start without one, and `add_voter` refuses
//! it. But a leader of version 0.1.3 or of Kafka may have added it. Its quorum may need its vote, so such a
//! voter takes part, and only warns.

use super::error::QuorumError;
use super::member::Member;
use super::messages::{Answer, FetchReply, FetchRequest};
use crate::log::fetch::FetchAnswer;
use crate::node::{ClusterId, LearnedClusterId, StartError};
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use crate::values::outcome::append::AppendError;

impl Member {
    /// The cluster id. A node that was not formatted learns it from the answer to a fetch, and stores it before
    /// its first record. From then on, it refuses other clusters.
    ///
    /// Kafka's protocol and a leader of version 0.1.5 do not tell the id. With these, the node follows any cluster until the id comes from
    /// [`learn_cluster_id`](Member::learn_cluster_id), or from a committed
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

    /// Compares the id in an answer with that of this node, or stores it. To be called before the answer has any
    /// other effect.
    pub(super) async fn join_cluster_of(
        &self,
        answer: &Answer<FetchRequest, FetchReply>,
    ) -> Result<(), EngineError> {
        let Some(named) = &answer.request.cluster.id else { return Ok(()) };
        let other_cluster = || QuorumError::OtherCluster { node: answer.from }.into();
        if let Some(own) = self.cluster_id().get() {
            return if own == *named { Ok(()) } else { Err(other_cluster()) };
        }

        // Records that were fetched without an id may be of another cluster. So such a log takes only the id of a
        // leader that continues or replaces it.
        let is_served = matches!(
            answer.result,
            Ok(FetchReply::Log(FetchAnswer::Records { .. }) | FetchReply::Snapshot(_))
        );
        if self.ends().end > Offset::ZERO && !is_served {
            return Ok(());
        }

        let learned = LearnedClusterId::Fetch { cluster_id: named.to_string(), from: answer.from };
        match self.learn_cluster_id(&learned).await {
            // The answer of another cluster has come first.
            Err(error) if matches!(error.downcast_ref(), Some(StartError::OtherCluster { .. })) => {
                Err(other_cluster())
            }
            stored => stored,
        }
    }
}
