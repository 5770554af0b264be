//! Why the fit refuses.

use super::input::TransactionChoice;
use super::report::TransactionFacts;
use crate::offline::{OpenTransaction, Replica, SurveyError, TransactionOutcome};
use kraftlog_codecs::names::PartitionDir;
use kraftlog_codecs::uuid::Uuid;

/// The disks or the surveys leave doubts. There is at least one.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the metadata cannot be made to fit the disks of the brokers: {}", doubts.iter().take(3).map(Doubt::to_string).collect::<Vec<_>>().join("; "))]
pub struct FitError {
    /// All that were found. Those about brokers come alone, because they can be the cause of others. If one of
    /// several topics with a name is set aside, the open transactions of that one are among them.
    pub doubts: Vec<Doubt>,
}

/// One reason to refuse. `partitions` are those that the copy expects there.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum Doubt {
    #[error("no broker has a survey")]
    NoSurveys,
    #[error("the report of broker {broker} cannot be used: {cause}")]
    InvalidSurvey { broker: i32, cause: SurveyError },
    #[error("broker {broker} ran during its survey; stop it, and survey it again")]
    Running { broker: i32 },
    #[error("the survey of broker {broker} is not complete: {problem}; then survey it again")]
    Incomplete { broker: i32, problem: String },
    #[error("broker {broker} has two surveys; name only the newer one")]
    TwoSurveys { broker: i32 },
    #[error("broker {broker} is declared lost, but has a survey; leave out one of the two")]
    LostButSurveyed { broker: i32 },
    /// Needs its survey, or [`FitChoices::lost_brokers`](super::FitChoices::lost_brokers).
    #[error("broker {broker} has no survey, and may have the only good replica of a partition")]
    BrokerWithoutSurvey { broker: i32, partitions: Vec<String> },
    /// Needs another survey, or [`FitChoices::lost_directories`](super::FitChoices::lost_directories).
    #[error(
        "the log directory {directory} of broker {broker} is not in its survey, and may have the only good replica of a partition"
    )]
    DirectoryWithoutSurvey { broker: i32, directory: Uuid, partitions: Vec<String> },
    #[error(
        "{place} uses tiered storage. Its older records depend on settings and on a topic that may be lost, and kraftlog was not tested with it; restore from the newest metadata log of the brokers, without surveys"
    )]
    TieredStorage { place: String },
    #[error(
        "not all records of the copy could be replayed, so its state is not known; use a release of kraftlog that knows them, another copy, or an earlier point"
    )]
    UnknownState,
    /// Needs [`Survey::add_sums`](crate::offline::Survey::add_sums) on these brokers, or
    /// [`FitChoices::accepts_uncompared`](super::FitChoices::accepts_uncompared).
    #[error(
        "the replicas must be compared: after a restore without surveys, they can have different records at the same offsets, and their ends do not show that"
    )]
    NotCompared { brokers: Vec<i32> },
    /// Needs [`FitChoices::topics`](super::FitChoices::topics), or [`FitChoices::preferred_topics`](super::FitChoices::preferred_topics).
    #[error("{} topics have the name {name}, and only one can keep it", sides.len())]
    TwoTopics { name: String, sides: Vec<TopicSide> },
    /// Needs [`FitChoices::replicas`](super::FitChoices::replicas). If all batches were compared, `are_overlaps_equal` tells whether the
    /// replicas differ only in where they begin and end. It is `None` also if two have no offset in common.
    #[error("the replicas of {partition} differ, and none is known to have all committed records")]
    Diverged { partition: String, sides: Vec<ReplicaSide>, are_overlaps_equal: Option<bool> },
    #[error("neither the copy nor a survey has the topic {topic:?}; check the spelling")]
    UnknownTopic { topic: String },
    #[error(
        "the disks have {found} partitions of {topic}, and the brokers are configured for {}. With another number, groups and transactions are not found; give all brokers the setting with which the topic was created, and survey them again",
        configured.iter().map(i32::to_string).collect::<Vec<_>>().join(" or ")
    )]
    InternalPartitions { topic: String, found: i64, configured: Vec<i32> },
    #[error(
        "{topic} would have {count} partitions, most of them on no disk; move a directory with a wrong name out of log.dirs, and survey that broker again"
    )]
    TooManyGaps { topic: String, count: i64 },
    #[error(
        "a replica or the copy has a leader epoch or a producer id near the largest possible one; no higher one is left"
    )]
    NoNumbersLeft,
    /// Needs [`FitChoices::transactions`](super::FitChoices::transactions).
    #[error(
        "{partition} has an open transaction of producer {}{} from offset {} on, and no survey shows how it has ended",
        transaction.producer_id,
        facts.producer.as_ref().map_or_else(String::new, |one| format!(" (transactional.id {:?})", one.transactional_id)),
        transaction.first_offset
    )]
    OpenTransaction { partition: String, transaction: OpenTransaction, facts: Box<TransactionFacts> },
    #[error(
        "the coordinator has {} the open transaction of producer {producer_id} in {partition}, and you have chosen the opposite; remove that option, or add the partitions that it is meant for",
        if *decided == TransactionOutcome::Commit { "committed" } else { "aborted" }
    )]
    OtherOutcome { partition: String, producer_id: i64, decided: TransactionOutcome },
    #[error(
        "the topic {topic:?} was deleted, and no survey has a directory of it; copy its saved directories back, and survey those brokers again"
    )]
    DeletedWithoutReplicas { topic: String },
    #[error("the copy has the topic {topic:?}, so it cannot be left out; delete it when the cluster runs")]
    LeftOutButKnown { topic: String },
    #[error(
        "you have chosen a commit for producer {producer_id} in {partition}, but the producer has not ended that transaction, and may still abort it; remove that option. The coordinator then ends the transaction when the cluster runs"
    )]
    NotEnded { partition: String, producer_id: i64 },
    #[error(
        "your choice for producer {}{} ends no open transaction; remove that option, or correct it: a partition has a name such as orders-0",
        choice.producer_id,
        choice.partition.as_ref().map_or_else(String::new, |name| format!(" in {name:?}"))
    )]
    UnusedChoice { choice: TransactionChoice },
}

/// One of several topics with one name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TopicSide {
    /// Its id.
    pub id: Uuid,
    /// True if the copy has this one.
    pub is_in_copy: bool,
    /// The brokers with a directory of it.
    pub brokers: Vec<i32>,
    /// False if all of them have set it aside.
    pub is_in_use: bool,
    /// The offsets in the longest replicas.
    pub records: i64,
    /// The time of its newest batch in milliseconds, or -1.
    pub last_batch_ms: i64,
    /// True if a log has its deletion.
    pub was_deleted: bool,
}

/// One of several replicas that contradict each other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaSide {
    /// Its broker.
    pub broker: i32,
    /// The name that chooses it: that of its directory, or its whole path if the broker has two with that name.
    pub name: String,
    /// What the survey says.
    pub replica: Replica,
    /// True if its broker was in sync when the topic was deleted, and has set it aside then.
    pub was_in_sync: bool,
}

impl Doubt {
    /// The topic that has no result while this doubt stays.
    pub(super) fn topic(&self) -> Option<&str> {
        match self {
            Doubt::TwoTopics { name: topic, .. }
            | Doubt::InternalPartitions { topic, .. }
            | Doubt::TooManyGaps { topic, .. }
            | Doubt::LeftOutButKnown { topic } => Some(topic),
            Doubt::Diverged { partition, .. } => PartitionDir::parse(partition).map(|name| name.topic),
            _ => None,
        }
    }
}

impl From<Doubt> for FitError {
    fn from(doubt: Doubt) -> FitError {
        FitError { doubts: vec![doubt] }
    }
}
