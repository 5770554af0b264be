//! An only voter whose log does not assign it a partition that is in its log directories.
//!
//! This node has lost its log, or has an older copy of it. If it led, its broker would rename that partition to `*-stray`. It may still
//! follow a leader.
//!
//! A partition that was deleted, or moved to other brokers, stays while no broker runs. It is accepted while the log has the deletion,
//! or a record that names this replica. After that, it looks like a lost one, and is refused. So is a partition that a restore has
//! left out.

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

        self.explain_by_log(&mut unknown, None).await?;
        // A deletion or a move may be older than the newest snapshot.
        self.explain_by_log(&mut unknown, Some(self.log().start_offset())).await?;

        match unknown.first() {
            Some((_, partition)) => Err(QuorumError::LostLog { partition: partition.to_owned() }.into()),
            None => Ok(()),
        }
    }

    /// Reads from this offset, or from the newest snapshot, until no partition is unknown.
    async fn explain_by_log(
        &self,
        unknown: &mut UnknownPartitions,
        from: Option<Offset>,
    ) -> Result<(), EngineError> {
        // After a restart, the node does not know yet which records are committed.
        let mut replay = self.log().replay(from).with_uncommitted();
        unknown.abort_transaction();

        while !unknown.are_all_explained() {
            let batch = match replay.next().await? {
                Replayed::Batch(batch) => batch,
                Replayed::CaughtUp(_) => break,
                _ => continue,
            };

            for record in batch.records()? {
                let record = record?;
                let invalid = |cause| HistoryError::BadRecord { at: Offset(record.offset), cause };
                unknown.add(&MetadataRecord::decode(record.payload()).map_err(invalid)?.record);
            }
        }
        Ok(())
    }
}
