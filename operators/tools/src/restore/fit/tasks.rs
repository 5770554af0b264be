//! What a broker must do with its directories before it starts on the fitted metadata.

use crate::offline::TransactionOutcome;
use serde::{Deserialize, Serialize};

/// What happens to one directory. Those without a task stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BrokerTask {
    /// The place of its log directory in the survey.
    pub directory: usize,
    /// Its name there.
    pub name: String,
    /// What is done.
    pub action: ReplicaAction,
    /// They are added after its last batch, in this order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub markers: Vec<AddedMarker>,
    /// True if a copy of it is kept, because a broker that starts without its join could make Kafka cut it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_copied: bool,
}

/// The end of a transaction that a replica has open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AddedMarker {
    /// The producer.
    pub producer_id: i64,
    /// The producer epoch of the marker.
    pub producer_epoch: i16,
    /// Where the transaction begins.
    pub first_offset: i64,
    /// Where the first transaction begins that is still open after this marker, or `i64::MAX`.
    pub stable_offset: i64,
    /// How it ends.
    pub outcome: TransactionOutcome,
}

/// See [`BrokerTask`].
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum ReplicaAction {
    /// The broker must not use it, and would remove it or its records. It is moved to where Kafka does not look.
    MoveAway,
    /// The broker continues with it.
    Use {
        /// Its name, if it was set aside.
        new_name: Option<String>,
        /// From this offset on, Kafka will remove records or invalid bytes. They are copied first.
        cut_from: Option<i64>,
        /// The log start of its leader, if Kafka will remove records before that. They are copied first, too.
        #[serde(default)]
        cut_before: Option<i64>,
    },
}

impl BrokerTask {
    /// True if it brings a replica back, or adds markers. Kafka must not get that replica without the join.
    pub(crate) fn needs_closing(&self) -> bool {
        matches!(self.action, ReplicaAction::Use { new_name: Some(_), .. }) || !self.markers.is_empty()
    }
}
