//! What a state means for the clients of a cluster: who may do what, and which records stay. No I/O.
//!
//! Some settings are only in the files of the nodes. The results say where one of these decides.

mod access;
#[allow(missing_docs, reason = "it is no part of the API")]
mod acl_index;
mod more_access;
mod retention;
mod topic_setting;

pub use access::{Access, AccessRequest, HostRange, access};
pub use retention::{CLEANUP_POLICY, RETENTION_SETTINGS, may_delete_records, may_keep_less};
pub use topic_setting::{Origin, TopicSetting, broker_config_of, brokers_with_configs, topic_config_of};

/// Only for `kraftlog-tools` and `kraftlog-replica`. It can change in any release.
#[doc(hidden)]
pub mod internal {
    pub use super::acl_index::{AclIndex, Scope};
    pub use super::more_access::{OPERATIONS, grants_more};
}
