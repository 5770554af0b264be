#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod difference;
mod draft;
mod error;
mod group;
mod image;
mod incomplete;
mod load;
mod loss;
mod map;
mod new_topics;
mod nodes;
mod page;
mod partition;
mod placements;
mod records;
mod replay;
mod security;
mod settings;
mod topic_editor;
mod topics;
mod write;

pub use difference::Difference;
pub use error::{Conflict, ReplayError};
pub use image::{Image, Provenance};
pub use incomplete::{Incomplete, Missing};
pub use load::SnapshotLoader;
pub use loss::Loss;
pub use map::{Change, Map};
pub use nodes::{Broker, Controller, Listener};
pub use partition::{Partition, REPLICAS_MAX};
pub use replay::Replayer;
pub use security::{Acl, DelegationToken, ScramCredential, ScramUser};
pub use settings::{ConfigResource, ConfigValue, Quota, QuotaEntity, Settings};
pub use topics::{Topic, Topics};
pub use write::{SnapshotRecords, WriteError};
