//! What the disks of one broker have of the topics. A [restore](crate::restore) uses it to bring back every record.
//!
//! - `content`: the [`Survey`], and its JSON form; `settings`: the part that comes from the configuration;
//! - `read`: the log directories of a broker; `replica`: one partition, as Kafka will load it;
//! - `segment`: the batches of one of its segments; `sums`: checksums of all its batches; `pool`: shares memory between surveys;
//! - `transactions`: those of producers in a survey; `open_transactions` finds them in a replica, and `coordinator` in `__transaction_state`.

mod content;
mod coordinator;
mod open_transactions;
mod pool;
mod read;
mod replica;
pub(crate) mod segment;
mod settings;
mod sums;
mod transactions;

pub(crate) use content::{KEPT_REPLICAS, KEPT_TOPIC, is_topic_name, text_form};
pub use content::{Replica, ReplicaEpoch, ReplicaSum, Survey, SurveyError, SurveyedDir};
pub use pool::SurveyPool;
pub(crate) use read::replica_sizes;
pub(crate) use replica::{SMALL_FILE_BYTES_MAX, head, tail};
pub use settings::{Authorization, BrokerSettings, InternalTopic};
pub use transactions::{
    CoordinatedProducer, CoordinatedTransaction, OpenTransaction, ReplicaTransactions, TransactionOutcome,
    TransactionState,
};
