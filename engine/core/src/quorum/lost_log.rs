//! An only voter that has a partition in its log directories, although its log does not assign that partition to it.
//!
//! This node has lost its log, or has an older copy of it. If it led, its broker would rename that partition to `*-stray`. It may still
//! follow a leader.
//!
//! The partitions of a deleted topic stay while no broker runs. They are accepted until the log start has passed the deletion. After
//! that, they look like lost ones, and are refused. So is a partition that was moved to other brokers, or that a restore has left out.

use super::error::QuorumError;
use super::member::Member;
use crate::bootstrap::HistoryError;
use crate::error::EngineError;
use crate::log::replay::Replayed;
use crate::node::unknown_partitions::UnknownPartitions;
use crate::sync::on_lane::on_lane;
use crate::values::ids::Offset;
use kraftlog_codecs::metadata::MetadataRecord;

impl Member {
    /// To be called before a node elects itself alone. It reads no record if the directories have no partition.
    pub(super) async fn check_log_has_partitions(&self) -> Result<(), EngineError> {
        let (log_dirs, node) = (self.config().all_dirs(), self.id());
        let found = on_lane(&**self.log().rt(), self.config().metadata_dir(), move |disk| {
            Box::pin(async move { UnknownPartitions::in_dirs(&*disk, &log_dirs, Some(node)).await })
        });
        let mut unknown = found.await?.unwrap_or_default();

        // The newest snapshot and the log have each last assignment, but a deletion may be older than that snapshot.
        for from in [None, Some(self.log().start_offset())] {
            if unknown.missing_topics() > 0 {
                self.explain_by_log(&mut unknown, from).await?;
            }
        }

        match unknown.sorted().first() {
            Some((_, partition)) => Err(QuorumError::LostLog { partition: partition.to_path_buf() }.into()),
            None => Ok(()),
        }
    }

    /// Reads from this offset, or from the newest snapshot, to the end of the log.
    async fn explain_by_log(
        &self,
        unknown: &mut UnknownPartitions,
        from: Option<Offset>,
    ) -> Result<(), EngineError> {
        // After a restart, the node does not know yet which records are committed.
        let mut replay = self.log().replay(from).with_uncommitted();
        unknown.abort_transaction();

        loop {
            let batch = match replay.next().await? {
                Replayed::Batch(batch) => batch,
                Replayed::CaughtUp(_) => return Ok(()),
                _ => continue,
            };

            for record in batch.records()? {
                let record = record?;
                let invalid = |cause| HistoryError::BadRecord { at: Offset(record.offset), cause };
                unknown.apply(&MetadataRecord::decode(record.payload()).map_err(invalid)?.record);
            }
        }
    }
}
