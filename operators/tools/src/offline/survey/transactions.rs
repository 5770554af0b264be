//! What a survey says about the transactions of producers.
//!
//! A coordinator writes no marker into a partition that it does not know. So a topic that was deleted or set aside can have a transaction
//! without an end, and only `__transaction_state` has its result.

use serde::{Deserialize, Serialize};

/// The transactions of one replica.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ReplicaTransactions {
    /// Those that have records in it and no marker, in the order of their first offsets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub open: Vec<OpenTransaction>,
    /// True if other bytes follow a valid batch. A join cuts them before it adds a marker.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_torn_end: bool,
    /// Only for `__transaction_state`: the first and the last transaction of each producer in each partition, up to a limit.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub coordinated: Vec<CoordinatedTransaction>,
    /// Only for `__transaction_state`: the last state of each producer, up to a limit. Release 0.1.2 did not list them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub producers: Vec<CoordinatedProducer>,
}

/// A transaction without a marker.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OpenTransaction {
    /// Its producer.
    pub producer_id: i64,
    /// The epoch of its records.
    pub producer_epoch: i16,
    /// The offset of its first record.
    pub first_offset: i64,
    /// The time of its last batch in milliseconds. The producer has set it.
    pub last_batch_ms: i64,
    /// True if the replica shows that it is the first one of this producer epoch here.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_first: bool,
}

/// A transaction as its coordinator has recorded it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CoordinatedTransaction {
    /// Its producer.
    pub producer_id: i64,
    /// The epoch of its records.
    pub producer_epoch: i16,
    /// True if no other transaction has this epoch, as from `transaction.version` 2 on.
    pub has_own_epoch: bool,
    /// When it began, in milliseconds.
    pub start_ms: i64,
    /// When its outcome was decided, or else when it got its last partition.
    pub update_ms: i64,
    /// `None` if the coordinator has yet to write its markers.
    pub outcome: Option<TransactionOutcome>,
    /// The producer epoch of its markers.
    pub marker_epoch: i16,
    /// Those of its partitions that no later transaction of the producer has, such as `orders-3`.
    pub partitions: Vec<String>,
    /// Those of its partitions that no earlier transaction of its producer epoch has. Empty if the log lacks the begin of that epoch.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub first_in: Vec<String>,
    /// The outcome that is decided while `outcome` is still `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prepared: Option<TransactionOutcome>,
}

/// The last record of a `transactional.id`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CoordinatedProducer {
    /// Its producer.
    pub producer_id: i64,
    /// The name that the application has given it. A very long one is shortened.
    pub transactional_id: String,
    /// How far its last transaction has come.
    pub state: TransactionState,
    /// When it got this state, in milliseconds.
    pub update_ms: i64,
}

/// The states of Kafka's transaction coordinator, with the names that `kafka-transactions.sh` prints.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum TransactionState {
    /// The producer has started, and has not begun a transaction since.
    #[default]
    Empty,
    /// It has not ended its transaction.
    Ongoing,
    /// The commit is decided, and its markers are being written.
    PrepareCommit,
    /// The same for an abort.
    PrepareAbort,
    /// The coordinator writes no more markers for this commit.
    CompleteCommit,
    /// The same for an abort.
    CompleteAbort,
}

/// How a transaction ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TransactionOutcome {
    /// Consumers get its records.
    Commit,
    /// Consumers with `read_committed` skip them.
    Abort,
}

impl CoordinatedTransaction {
    /// True if the coordinator writes no more markers for it.
    pub fn is_complete(&self) -> bool {
        self.outcome.is_some()
    }

    /// Its outcome, whether or not the markers are written.
    pub fn decision(&self) -> Option<TransactionOutcome> {
        self.outcome.or(self.prepared)
    }
}

impl TransactionState {
    /// `None` if no outcome is decided.
    pub fn decision(self) -> Option<TransactionOutcome> {
        match self {
            TransactionState::Empty | TransactionState::Ongoing => None,
            TransactionState::PrepareCommit | TransactionState::CompleteCommit => {
                Some(TransactionOutcome::Commit)
            }
            TransactionState::PrepareAbort | TransactionState::CompleteAbort => {
                Some(TransactionOutcome::Abort)
            }
        }
    }
}

impl ReplicaTransactions {
    /// `end` is that of the replica.
    pub(super) fn is_valid(&self, end: i64) -> bool {
        self.has_room_for_markers(end)
            && self.open.iter().all(|one| one.is_possible(end))
            && self.open.is_sorted_by_key(|one| one.first_offset)
    }

    /// True if the offsets after `end` suffice to end each open transaction.
    pub(super) fn has_room_for_markers(&self, end: i64) -> bool {
        self.open.is_empty()
            || i64::try_from(self.open.len()).is_ok_and(|count| end.checked_add(count + 1).is_some())
    }
}

impl OpenTransaction {
    /// `end` is that of its replica.
    pub(super) fn is_possible(&self, end: i64) -> bool {
        self.producer_id >= 0 && self.producer_epoch >= 0 && (0..end).contains(&self.first_offset)
    }
}
