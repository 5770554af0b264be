//! What a fit brings back, and what it does not.

use super::configs::{EarlierSettings, SUSPENDED_SETTINGS};
use crate::offline::{CoordinatedProducer, OpenTransaction, TransactionOutcome};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The result of a fit for people. Partitions are named as their directories are: `orders-3`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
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
    /// Partitions that end before they did in the last restore of this controller. A broker without its join may have removed them.
    pub partitions_shorter_than_before: Vec<String>,
    /// Adopted topics that no broker uses, and that the operator has not asked for.
    pub topics_only_set_aside: Vec<String>,
    /// Topics that only the disks have, and that the operator has left out.
    pub left_out_topics: Vec<String>,
    /// Topics whose earlier settings may keep less than their later ones. They get the longer retention, or stay suspended.
    pub topics_with_later_retention: Vec<String>,
    /// The open transactions of revived partitions, and all that no coordinator will end.
    pub transactions: Vec<FittedTransaction>,
    /// Revived partitions whose survey is from release 0.1.1, so that it lists no open transactions.
    pub partitions_with_unseen_transactions: Vec<String>,
    /// The brokers that cannot register before they have joined. See [`GUARD_BROKER`](crate::restore::GUARD_BROKER).
    pub guarded_brokers: Vec<i32>,
    /// Revived partitions that a broker without its join could empty, because this metadata.version allows no guard.
    pub unguarded_partitions: Vec<String>,
    /// By broker: the size of its replicas of these. Its join copies them.
    pub unguarded_bytes: BTreeMap<i32, u64>,
    /// Topics that everybody may use, because their ACLs are lost.
    pub open_topics: Option<OpenTopics>,
    /// The number of brokers that their configuration needs, if a cluster without any registration has fewer surveys.
    pub expected_brokers: Option<usize>,
    /// Features that the disks have used and the image lacks, such as `share.version=1`.
    pub missing_features: Vec<String>,
}

/// A transaction that is open in the leader of a partition.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct FittedTransaction {
    /// Its partition.
    pub partition: String,
    /// What the survey says.
    #[serde(flatten)]
    pub transaction: OpenTransaction,
    /// `None` if it is not decided, or not known.
    pub outcome: Option<TransactionOutcome>,
    /// What ends it.
    pub ended_by: EndedBy,
    /// For a choice that differs from what the coordinator has last recorded: those facts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub against: Option<Box<TransactionFacts>>,
}

/// What the coordinator of an open transaction has last recorded. It may be about a later transaction of the producer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TransactionFacts {
    /// `None` if no survey has the producer.
    pub producer: Option<CoordinatedProducer>,
    /// Its last transaction in a partition of this name, if a survey has one.
    pub last_here: Option<LastTransaction>,
}

/// See [`TransactionFacts`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LastTransaction {
    /// When it began, in milliseconds.
    pub start_ms: i64,
    /// When its outcome was decided, or else when it got its last partition.
    pub update_ms: i64,
    /// `None` if its producer has not ended it.
    pub outcome: Option<TransactionOutcome>,
}

/// See [`FittedTransaction`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum EndedBy {
    /// The join adds the marker that its coordinator has decided.
    Decision,
    /// The join adds the marker that the operator has chosen.
    Choice,
    /// Its coordinator still has it, and ends it when the cluster runs.
    Coordinator,
    /// It stays open. No fit has this result: it refuses until the operator has chosen.
    Nobody,
}

/// Topics without any ACL, in a cluster with `allow.everyone.if.no.acl.found=true`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OpenTopics {
    /// Those that had ACLs in a later state, and those whose last state is not known.
    pub topics: Vec<String>,
    /// False if a survey does not show that setting.
    pub is_certain: bool,
}

/// One topic after the restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FittedTopic {
    /// The name.
    pub name: String,
    /// True if the restored state did not have it. Its settings are lost, unless it has its last configs.
    pub is_adopted: bool,
    /// True for the topics of Kafka's coordinators.
    pub is_internal: bool,
    /// The number of offsets in all partitions. A compacted topic has fewer records.
    pub records: i64,
    /// The end offset of each partition.
    pub ends: Vec<i64>,
    /// What ends the suspension of its settings.
    pub earlier_settings: EarlierSettings,
    /// Its id. `None` in the files of release 0.1.1.
    #[serde(default)]
    pub id: Option<String>,
    /// True if it returns after its deletion. Kafka has removed the offsets of its groups.
    #[serde(default)]
    pub is_undeleted: bool,
    /// True if it is adopted, and gets the configs that it last had in a log.
    #[serde(default)]
    pub has_last_configs: bool,
}

impl FittedTopic {
    /// True if its retention and its compaction are not known: no log has it, the copy was made during a suspension, or two states
    /// contradict each other.
    pub fn has_unknown_settings(&self) -> bool {
        !self.is_internal
            && SUSPENDED_SETTINGS.iter().any(|(key, _)| !self.earlier_settings.contains_key(*key))
    }

    /// False if no log had this topic.
    pub(super) fn has_known_configs(&self) -> bool {
        !self.is_adopted || self.has_last_configs
    }
}

/// A directory of which the cluster uses nothing, or not the end.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "camelCase")]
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
