//! An only voter that has no records, but partitions of topics in its log directories.
//!
//! A broker creates a partition only for a committed record, so this node has lost its log. If it led, it would begin a cluster without
//! topics under the old cluster id, and the brokers would rename all partitions to `*-stray`. It may still follow a leader.
//!
//! This file does not compare the partitions with a log that has records. The partitions of a deleted topic stay while no broker runs.

use super::error::QuorumError;
use super::member::Member;
use crate::error::EngineError;
use crate::node::partitions::partitions_in_use;
use crate::sync::on_lane::on_lane;

impl Member {
    /// To be called before a node without records elects itself alone.
    pub(super) async fn check_has_no_partitions(&self) -> Result<(), EngineError> {
        let log_dirs = self.config().all_dirs();
        let found = on_lane(&**self.log().rt(), self.config().metadata_dir(), move |disk| {
            Box::pin(async move { partitions_in_use(&*disk, &log_dirs).await.into_iter().next() })
        });

        match found.await?.flatten() {
            Some((_, partition)) => Err(QuorumError::LostLog { partition }.into()),
            None => Ok(()),
        }
    }
}
