//! An only voter that has no records, but partitions of topics in its log directories.
//!
//! A broker creates a partition only for a committed record, so this node has lost its log. If it led, it would begin a cluster without
//! topics under the old cluster id, and the brokers would rename all partitions to `*-stray`. It may still follow a leader.
//!
//! This file does not compare the partitions with a log that has records. The partitions of a deleted topic stay while no broker runs.

use super::error::QuorumError;
use super::member::Member;
use crate::error::EngineError;
use crate::sync::on_lane::on_lane;
use kraftlog_codecs::names::{self, PartitionDir, PartitionDirState};
use kraftlog_io::Disk;
use std::path::PathBuf;

impl Member {
    /// To be called before a node without records elects itself alone.
    pub(super) async fn check_has_no_partitions(&self) -> Result<(), EngineError> {
        let log_dirs = self.config().all_dirs();
        let found = on_lane(&**self.log().rt(), self.config().metadata_dir(), move |disk| {
            Box::pin(async move { partition_in_use(&*disk, &log_dirs).await })
        });

        match found.await?.flatten() {
            Some(partition) => Err(QuorumError::LostLog { partition }.into()),
            None => Ok(()),
        }
    }
}

/// One that has the file with a topic id. What cannot be read proves nothing.
async fn partition_in_use(disk: &dyn Disk, log_dirs: &[PathBuf]) -> Option<PathBuf> {
    for dir in log_dirs {
        for entry in disk.list(dir).await.unwrap_or_default() {
            let is_in_use = entry.name != names::METADATA_PARTITION_DIR
                && PartitionDir::parse(&entry.name).is_some_and(|name| name.state == PartitionDirState::Live);

            let path = dir.join(&entry.name);
            if is_in_use && matches!(disk.stat(&path.join(names::PARTITION_METADATA)).await, Ok(Some(_))) {
                return Some(path);
            }
        }
    }
    None
}
