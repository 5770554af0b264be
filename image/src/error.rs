//! Why records cannot be applied.

use kraftlog_codecs::error::DecodeError;
use kraftlog_codecs::quoted::Quoted;
use kraftlog_codecs::uuid::Uuid;

/// A record cannot be applied. No correct controller writes it at this place.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the record at offset {offset} cannot be applied; {}", conflict.next_step())]
#[non_exhaustive]
pub struct ReplayError {
    /// The offset of the record. The offsets in a snapshot start at 0.
    pub offset: i64,
    /// What is wrong with it.
    #[source]
    pub conflict: Conflict,
}

/// How a record contradicts the records before it, or itself.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Conflict {
    /// The bytes are not a record.
    #[error("it cannot be decoded")]
    BadRecord(#[from] DecodeError),
    /// A field has a value without a meaning.
    #[error("{field} cannot be {value}")]
    BadField {
        /// Kafka's name of the field.
        field: &'static str,
        /// Its value.
        value: i32,
    },
    /// No topic has this id.
    #[error("there is no topic with the id {0}")]
    UnknownTopic(Uuid),
    /// No topic has this name.
    #[error("there is no topic {}", Quoted(.0))]
    UnknownTopicName(String),
    /// A new topic has the name or the id of an existing one.
    #[error("topic {} with the id {id} exists already", Quoted(.name))]
    TopicExists {
        /// The name of the existing topic.
        name: String,
        /// Its id.
        id: Uuid,
    },
    /// The topic does not have this partition.
    #[error("the topic with the id {topic_id} has no partition {partition_id}")]
    UnknownPartition {
        /// The id of the topic.
        topic_id: Uuid,
        /// The number of the partition.
        partition_id: i32,
    },
    /// A partition would not have one directory for each replica.
    #[error("a partition with {replicas} replicas cannot have {directories} directories")]
    DirectoryCount {
        /// The number of replicas.
        replicas: usize,
        /// The number of directories.
        directories: usize,
    },
    /// A list of a partition is too long.
    #[error("a partition has a list of {count} replicas, the limit is {limit}")]
    TooManyReplicas {
        /// The length of the list.
        count: usize,
        /// [`REPLICAS_MAX`](crate::REPLICAS_MAX).
        limit: usize,
    },
    /// The broker with this id is not registered.
    #[error("broker {0} is not registered")]
    UnknownBroker(i32),
    /// The record is about another registration of the broker.
    #[error("broker {id} is registered with epoch {expected}, not {found}")]
    BrokerEpoch {
        /// The id of the broker.
        id: i32,
        /// The epoch of its registration.
        expected: i64,
        /// The epoch in the record.
        found: i64,
    },
    /// No ACL has this id.
    #[error("there is no ACL with the id {0}")]
    UnknownAcl(Uuid),
    /// A ClusterIdRecord has another value than an earlier one.
    #[error("the cluster has the id {}, not {}", Quoted(.expected), Quoted(.found))]
    ClusterIdChanged {
        /// The earlier value.
        expected: String,
        /// The value of the record.
        found: String,
    },
    /// A transaction begins inside the one that began at this offset.
    #[error("the transaction that began at offset {0} is still open")]
    TransactionOpen(i64),
    /// An End or Abort record outside a transaction.
    #[error("no transaction is open")]
    NoTransaction,
    /// A Begin, End, or Abort record in a snapshot.
    #[error("a snapshot cannot contain transactions")]
    TransactionInSnapshot,
}

impl Conflict {
    fn next_step(&self) -> &'static str {
        match self {
            Conflict::BadRecord(DecodeError::BadFrameVersion) => {
                "this build does not know its frame version; the state before it can be read, and a backup has all its bytes"
            }
            _ => "compare it with the copy of another node",
        }
    }
}

impl ReplayError {
    pub(crate) fn new(offset: i64, conflict: impl Into<Conflict>) -> ReplayError {
        ReplayError { offset, conflict: conflict.into() }
    }
}
