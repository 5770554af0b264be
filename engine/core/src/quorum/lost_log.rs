//! An only voter whose log lacks the topic of a partition in its log directories.
//!
//! A broker creates a partition only for a committed record, so this node has lost its log, or has an older copy of it. If it led, the
//! brokers would rename the partitions of that topic to `*-stray`. It may still follow a leader.
//!
//! The partitions of a deleted topic stay while no broker runs. They are accepted until the log start has passed the deletion. After
//! that, they look like those of a lost topic, and are refused. So are the partitions of a topic that a restore has left out.

use super::error::QuorumError;
use super::member::Member;
use crate::bootstrap::HistoryError;
use crate::error::EngineError;
use crate::log::replay::Replayed;
use crate::node::partitions::UnknownTopics;
use crate::sync::on_lane::on_lane;
use crate::values::ids::Offset;
use kraftlog_codecs::metadata::MetadataRecord;

impl Member {
    /// To be called before a node elects itself alone. It reads no record if the directories have no partition.
    pub(super) async fn check_has_topics_of_partitions(&self) -> Result<(), EngineError> {
        let log_dirs = self.config().all_dirs();
        let found = on_lane(&**self.log().rt(), self.config().metadata_dir(), move |disk| {
            Box::pin(async move { UnknownTopics::in_dirs(&*disk, &log_dirs).await })
        });
        let mut topics = found.await?.unwrap_or_default();

        self.remove_topics_in_log(&mut topics, None).await?;
        // A deletion may be older than the newest snapshot.
        self.remove_topics_in_log(&mut topics, Some(self.log().start_offset())).await?;

        match topics.first_partition() {
            Some(partition) => Err(QuorumError::LostLog { partition: partition.to_owned() }.into()),
            None => Ok(()),
        }
    }

    /// Reads from this offset, or from the newest snapshot, until no topic is unknown.
    async fn remove_topics_in_log(
        &self,
        topics: &mut UnknownTopics,
        from: Option<Offset>,
    ) -> Result<(), EngineError> {
        // After a restart, the node does not know yet which records are committed.
        let mut replay = self.log().replay(from).with_uncommitted();

        while topics.count() > 0 {
            let batch = match replay.next().await? {
                Replayed::Batch(batch) => batch,
                Replayed::CaughtUp(_) => break,
                _ => continue,
            };

            for record in batch.records()? {
                let record = record?;
                let invalid = |cause| HistoryError::BadRecord { at: Offset(record.offset), cause };
                topics.remove_named_by(&MetadataRecord::decode(record.payload()).map_err(invalid)?.record);
            }
        }
        Ok(())
    }
}
