//! What a fit brings back, and what it does not.

use super::configs::{EarlierSettings, SUSPENDED_SETTINGS};
use serde::{Deserialize, Serialize};

/// The result of a fit for people. Partitions are named as their directories are: `orders-3`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct FitReport {
    /// The brokers with a survey.
    pub brokers: Vec<i32>,
    /// Those that were declared lost.
    pub lost_brokers: Vec<i32>,
    /// Those on which an earlier join has moved replicas away. No survey has these.
    pub brokers_with_moved_replicas: Vec<i32>,
    /// True if the replicas of each partition were compared by all their batches, and not only by their ends.
    pub is_compared: bool,
    /// The leader epoch and the partition epoch of all partitions.
    pub leader_epoch: i32,
    /// The topics after the restore, by name.
    pub topics: Vec<FittedTopic>,
    /// Topics that were deleted, and do not return.
    pub deleted_topics: Vec<String>,
    /// Names that another topic had, in the copy or on a disk. That one does not return.
    pub replaced_topics: Vec<String>,
    /// Partitions that were added to topics of the copy.
    pub new_partitions: Vec<String>,
    /// Partitions with other replicas than in the copy.
    pub moved_partitions: Vec<String>,
    /// Partitions that return from a `*-stray`, `*-delete`, or `*-future` directory.
    pub revived_partitions: Vec<String>,
    /// Partitions that no disk has. They are empty.
    pub empty_partitions: Vec<String>,
    /// Partitions that end before a high watermark, or have a gap: committed records are on no disk, or on a replica that was not chosen.
    pub shortened_partitions: Vec<String>,
    /// The offsets between their ends and these high watermarks.
    pub committed_records_lost: i64,
    /// Partitions whose leader was chosen, and may lack committed records of another replica.
    pub chosen_partitions: Vec<String>,
    /// Partitions in which a follower has records before the log start of the leader. Its join copies them.
    pub partitions_with_expired_records: Vec<String>,
    /// Partitions that had a replica on a lost disk, which may have had more.
    pub partitions_at_risk: Vec<String>,
    /// Partitions with fewer brokers than `min.insync.replicas`. Their high watermark does not move until a lost broker is replaced.
    pub partitions_below_min_isr: Vec<String>,
    /// Directories with records or bytes that the cluster will not use. They are kept.
    pub kept: Vec<KeptReplica>,
}

/// One topic after the restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct FittedTopic {
    /// The name.
    pub name: String,
    /// True if only the disks knew it, so that its settings are lost.
    pub is_adopted: bool,
    /// True for the topics of Kafka's coordinators.
    pub is_internal: bool,
    /// The number of offsets in all partitions. A compacted topic has fewer records.
    pub records: i64,
    /// The end offset of each partition.
    pub ends: Vec<i64>,
    /// What ends the suspension of its settings.
    pub earlier_settings: EarlierSettings,
}

impl FittedTopic {
    /// True if its retention and its compaction are not known: it was adopted, or the copy was made during a suspension.
    pub fn has_unknown_settings(&self) -> bool {
        !self.is_internal && self.earlier_settings.len() < SUSPENDED_SETTINGS.len()
    }
}

/// A directory of which the cluster uses nothing, or not the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct KeptReplica {
    /// Its broker.
    pub broker: i32,
    /// Its name in the survey.
    pub name: String,
    /// The number of its offsets that the leader is not known to have.
    pub records: i64,
    /// The bytes from its first invalid batch on.
    pub invalid_bytes: u64,
    /// True if its topic does not return.
    pub is_other_topic: bool,
}
