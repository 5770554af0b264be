//! The first records of a new cluster (KIP-1170), and how the first leader writes them to the log.
//!
//! [`Bootstrap::find`] reads them from the zero checkpoint or the legacy file that `format` has written.
//! [`ReplayedState`] tracks what a controller has replayed from its log.
//! [`MetadataLog::activate`](crate::MetadataLog::activate) appends what a new leader must write first.
//!
//! From the experimental [`MetadataVersion::WITH_CLUSTER_ID`](crate::codecs::features::MetadataVersion::WITH_CLUSTER_ID),
//! the cluster id is in the log, too (KIP-1262). [`Leadership::upgrade_to_cluster_id_record`](crate::Leadership::upgrade_to_cluster_id_record)
//! adds it to the log of an older cluster.
//!
//! This runs on the caller's thread and locks what the handle of the log locks. The lane `kraftlog-files` reads the checkpoint.
//!
//! Memory stays bounded because the file is read twice. `file` and `summary` check it; then `stream` reads it again, and `writes` packs the batches.

pub(crate) mod activate;
mod cluster_id;
mod error;
mod file;
mod find;
pub(crate) mod kafka_split;
mod replayed;
mod stream;
mod summary;
pub(crate) mod upgrade;
pub(crate) mod writes;

pub(crate) use activate::records_of_leader;
pub(crate) use file::{FILE_BYTES_MAX, zero_checkpoint_has_voters};
pub(crate) use kafka_split::{arrange_for_kafka, check_kafka_limits};

pub use activate::Activated;
pub use cluster_id::ClusterIdFault;
pub use error::{BootstrapError, FileFault};
pub use find::{Bootstrap, BootstrapSource, BootstrapWarning};
pub use kafka_split::KafkaLimit;
pub use replayed::{HistoryError, ReplayedState};
pub use writes::BootstrapTooLarge;
