//! What would happen if a node started now, as Apache Kafka 4.4 or with this crate.
//!
//! The code runs on the caller's thread. It writes nothing and holds no lock; it only asks who has `.lock` of each directory.
//!
//! [`StartCheck::read`] returns [`Finding`]s. Each has a typed [`Cause`], and an [`Effect`] for each [`Server`].
//! The rules of this crate are those of [`Node::start`](kraftlog_core::node::Node::start) and of recovery; the files of this module
//! add those of Kafka. What is damaged or lost comes from [`offline`](crate::offline). `docs/check-start.md` lists the subjects.
//!
//! Not found are a few records that only a Kafka controller refuses, such as the removal of a broker that is not registered, and the
//! rules for settings that Kafka checks only when one of its parts starts.
//!
//! ```no_run
//! use kraftlog_tools::check::{Effect, Server, StartCheck};
//! # async fn check(config: &kraftlog_core::node::NodeConfig, rt: &kraftlog_core::io::ThreadRt) -> Result<(), kraftlog_core::io::IoError> {
//! let check = StartCheck::read(&*rt.disk(), rt, config, None, &|_bytes| {}).await?;
//! for finding in check.findings.iter().filter(|finding| finding.effect(Server::Kafka) > Effect::Warning) {
//!     println!("{}", finding.cause);
//! }
//! # Ok(())
//! # }
//! ```

// `definitions` and `relations` have the settings that Kafka refuses at a start. In the repository,
// `operators/tests/config-rules` has Kafka's verdicts on them.

mod access;
mod addresses;
mod bootstrap;
mod cause;
mod definitions;
mod finding;
mod identity;
mod judgement;
mod log;
mod partition_files;
mod quorum;
mod relations;
mod replicas;
mod run_settings;
mod settings;
mod snapshots;
mod start;
mod topics;

pub use crate::offline::content::RecordFault;
pub use cause::Cause;
pub use finding::{Effect, Finding, NotChecked, Server};
pub use identity::odd_cluster_id;
pub use snapshots::damaged_snapshots;
pub use start::StartCheck;

/// Only for `kraftlog-replica`, which judges dynamic configs by the same rules. It can change in any release.
#[doc(hidden)]
pub mod internal {
    pub use super::definitions::{Definition, Scope, split_listener_key};
    pub use super::relations::{OF_DYNAMIC_KEYS, Relation, Value};
}
