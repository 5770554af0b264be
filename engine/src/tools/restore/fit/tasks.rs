//! What a broker must do with its directories before it starts on the fitted metadata.

use serde::{Deserialize, Serialize};

/// What happens to one directory. Those without a task stay as they are.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct BrokerTask {
    /// The place of its log directory in the survey.
    pub directory: usize,
    /// Its name there.
    pub name: String,
    /// What is done.
    pub action: ReplicaAction,
}

/// See [`BrokerTask`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
#[non_exhaustive]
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
