// The README links these names to source files. In rustdoc, the definitions here come first, and so they apply.
//! [`SnapshotLoader`]: crate::SnapshotLoader
//! [`Replayer`]: crate::Replayer
//! [`Image`]: crate::Image
//! [`Topic`]: crate::Topic
//! [`Partition`]: crate::Partition
//! [`Broker`]: crate::Broker
//! [`Difference`]: crate::Difference
//! [`BrokerChange`]: crate::BrokerChange
//! [`Journal`]: crate::Journal
//! [`Event`]: crate::Event
//!
#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod boxed_iter;
mod broker_partitions;
mod difference;
mod draft;
mod editor;
pub mod effects;
mod entry;
mod error;
mod event;
mod hash_index;
#[cfg(test)]
mod hash_index_tests;
mod image;
mod incomplete;
mod interner;
mod jobs;
mod journal;
mod load;
mod loss;
mod map;
mod name_order;
mod new_entries;
mod new_settings;
mod new_topics;
mod nodes;
mod pack;
mod page;
mod page_difference;
mod page_editor;
mod partition;
mod prefetch;
mod records;
mod replay;
mod replica_codes;
mod security;
mod set_packer;
mod settings;
mod settings_packer;
mod stored_page;
mod topic_difference;
mod topic_editor;
mod topics;
mod tree;
mod tree_difference;
#[cfg(test)]
mod tree_tests;
mod trie;
mod trie_difference;
#[cfg(test)]
mod trie_tests;
mod unchecked_topics;
mod undo;
mod waiting_changes;
mod write;

pub use broker_partitions::BrokerChange;
pub use difference::Difference;
pub use error::{Conflict, ReplayError};
pub use event::{Event, Leadership};
#[doc(alias("state machine"))]
pub use image::Image;
pub use image::Provenance;
pub use incomplete::{Incomplete, Missing};
pub use journal::Journal;
pub use kraftlog_codecs::secrets::is_secret_config;
pub use load::SnapshotLoader;
pub use loss::Loss;
pub use map::{Change, Map};
pub use nodes::{Broker, Controller, Listener};
pub use pack::{BatchPacker, PackedBatch};
pub use partition::{Partition, REPLICAS_MAX};
pub use replay::Replayer;
pub use security::{Acl, DelegationToken, ScramCredential, ScramUser};
pub use settings::{ConfigResource, ConfigValue, Quota, QuotaEntity, Settings};
pub use topics::{Topic, Topics};
pub use write::{SnapshotRecords, WriteError};

/// Only for `kraftlog-core`. It can change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::editor::{Editor, Refused};
    pub use crate::image::{is_shared, prefetched_acls};
}
