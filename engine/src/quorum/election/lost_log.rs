//! An only voter whose log does not explain a partition in its log directories.
//!
//! If that partition proves that the log has lost records, the node does not elect itself. It may still follow a leader. The rule is in
//! `node/mismatch.rs`.

use crate::bootstrap::HistoryError;
use crate::log::replay::Replayed;
use crate::node::mismatch::Standing;
use crate::node::unknown_partitions::UnknownPartitions;
use crate::quorum::error::QuorumError;
use crate::quorum::member::Member;
use crate::sync::on_lane::on_lane;
use crate::values::engine_error::EngineError;
use crate::values::ids::Offset;
use crate::values::target::target;
use kraftlog_codecs::metadata::MetadataRecord;

impl Member {
    /// To be called before a node elects itself alone. It reads no record if the directories have no partition.
    pub(super) async fn check_log_has_partitions(&self) -> Result<(), EngineError> {
        let (log_dirs, node) = (self.config().all_dirs(), self.id());
        let found = on_lane(&**self.log().rt(), self.config().metadata_dir(), move |disk| {
            Box::pin(async move { UnknownPartitions::in_dirs(&*disk, &log_dirs, Some(node)).await })
        });
        let mut unknown = found.await?.unwrap_or_default();

        if !unknown.are_all_explained() {
            self.visit_records(None, |record| unknown.apply(record)).await?;
        }
        if unknown.are_all_explained() {
            return Ok(());
        }

        let ends = self.ends();
        self.visit_records(Some(ends.start), |record| unknown.apply_history(record)).await?;
        let found = on_lane(&**self.log().rt(), self.config().metadata_dir(), move |disk| {
            Box::pin(async move { unknown.finish(&*disk, ends.start..ends.end).await })
        });
        let unknown = found.await?.unwrap_or_default();

        let standing = Standing::of_leader(self.log().last_epoch());
        if let Some(proof) = unknown.iter().find(|partition| partition.refuses(standing)) {
            return Err(QuorumError::LostLog { partition: proof.path.clone() }.into());
        }
        if let Some(first) = unknown.first() {
            tracing::warn!(target: target!(), node = self.id().0, first = %first.path.display(), count = unknown.len(), "the metadata log does not explain some partitions; a crash can cause this, but if the log is an older copy, stop the node and run `kraftlog verify`");
        }
        Ok(())
    }

    /// Reads from this offset, or from the newest snapshot, to the end of the log.
    async fn visit_records(
        &self,
        from: Option<Offset>,
        mut visit: impl FnMut(&MetadataRecord<'_>),
    ) -> Result<(), EngineError> {
        // After a restart, the node does not know yet which records are committed.
        let mut replay = self.log().replay(from).with_uncommitted();

        loop {
            let batch = match replay.next().await? {
                Replayed::Batch(batch) => batch,
                Replayed::CaughtUp(_) => return Ok(()),
                _ => continue,
            };

            for record in batch.records()? {
                let record = record?;
                let invalid = |cause| HistoryError::BadRecord { at: Offset(record.offset), cause };
                visit(&MetadataRecord::decode(record.payload()).map_err(invalid)?.record);
            }
        }
    }
}
