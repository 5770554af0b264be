//! A cluster id that a node learned, and who reports it.

use crate::values::ids::{NodeId, Offset};
use std::fmt;

/// A cluster id, and who reports it. Log messages and errors name the source.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum LearnedClusterId {
    /// A `ClusterIdRecord` of the metadata log, which must be committed: a record that a new leader removes may
    /// have another id.
    Record {
        /// The id in the record.
        cluster_id: String,
        /// The offset of the record.
        offset: Offset,
    },
    /// The answers of controllers to DescribeCluster requests with endpoint type 2. Every Kafka 4.x controller answers
    /// them, also a node that does not know its cluster.
    Answers(Vec<ControllerAnswer>),
    /// The answer to a fetch. A `Member` learns from it by itself.
    #[non_exhaustive]
    Fetch {
        /// The id in the answer.
        cluster_id: String,
        /// The node that has answered.
        from: NodeId,
    },
}

/// The answer of one controller to a DescribeCluster request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ControllerAnswer {
    /// The address that was asked, as `host:port`.
    pub controller: String,
    /// The id in the answer.
    pub cluster_id: String,
}

/// The source, without the id.
impl fmt::Display for LearnedClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LearnedClusterId::Record { offset, .. } => write!(f, "the ClusterIdRecord at offset {offset}"),
            LearnedClusterId::Fetch { from, .. } => write!(f, "node {from}"),
            LearnedClusterId::Answers(answers) => {
                let controllers: Vec<&str> =
                    answers.iter().map(|answer| answer.controller.as_str()).collect();
                write!(f, "the controller at {}", controllers.join(" and "))
            }
        }
    }
}
