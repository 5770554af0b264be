//! What the disks of one broker have of the topics. A [restore](crate::restore) uses it to bring back every record.
//!
//! - `content`: the [`Survey`], and its JSON form; `settings`: the part that comes from the configuration;
//! - `read`: the log directories of a broker; `replica`: one partition, as Kafka will load it;
//! - `segment`: the batches of one of its segments; `sums`: checksums of all its batches; `pool`: shares memory between surveys.

mod content;
mod pool;
mod read;
mod replica;
pub(crate) mod segment;
mod settings;
mod sums;

pub(crate) use content::{KEPT_REPLICAS, KEPT_TOPIC, is_topic_name};
pub use content::{Replica, ReplicaEpoch, ReplicaSum, Survey, SurveyError, SurveyedDir};
pub use pool::SurveyPool;
pub(crate) use read::replica_sizes;
pub(crate) use replica::{head, tail};
pub use settings::{BrokerSettings, InternalTopic};
