//! The engine of kraftlog: identity, log, snapshots, and vote of a KRaft node, in the files of Apache Kafka 4.x.
//!
//! **To write a node, begin with [`Member`].** It starts from a [`NodeConfig`]. While it leads, its
//! [`Leadership`] decides and writes in one call, `write`. Its `append` returns a [`Commit`] without waiting.
//!
//! This is the crate `kraftlog` without the tools for operators, so it builds faster. Both have the same paths and the same types. All
//! examples use the name `kraftlog`, so give that name to this crate:
//!
//! ```toml
//! kraftlog = { package = "kraftlog-core", git = "file:///path/to/kraftlog" }
//! ```
//!
//! # A first program
//!
//! This node is the only voter of a new cluster, in a temporary directory of the crate `tempfile`.
//!
//! ```
//! use kraftlog::codecs::metadata::TopicRecord;
//! use kraftlog::prelude::*;
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let folder = tempfile::tempdir()?;
//!     kraftlog::io::rt::block_on(run(folder.path()))?; // any async runtime works
//!     Ok(())
//! }
//!
//! async fn run(dir: &std::path::Path) -> Result<(), EngineError> {
//!     let config = NodeConfig::builder(NodeId(1), dir).voter(NodeId(1), "localhost", 9093).build()?;
//!     format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?; // once, with the cluster id
//!
//!     let node = Member::start(config).await?; // locks the directory, and recovers from any crash
//!     let leadership = node.lead_alone().await?; // refuses if the quorum has other voters
//!     leadership.activate().await?; // after each election; a new cluster gets its first records
//!
//!     let topic = TopicRecord { name: "orders", topic_id: node.random_id(), ..Default::default() };
//!     let end = leadership.append([topic])?.committed().await?; // on stable storage
//!
//!     println!("the cluster has {} topic", node.loader().wait_for(end).await?.topics().len());
//!     node.close().await
//! }
//! ```
//!
//! # Where to continue
//!
//! In the repository, `docs/embedding.md` leads from this program to three controllers and a broker.
//!
//! | name | use |
//! | --- | --- |
//! | [`Member`] | A started node, in any role. It keeps the rules of safety for you. |
//! | [`quorum`] | The messages between members, and subscriptions to the committed records. |
//! | [`NodeConfig`] | The settings of a node, also from its `server.properties`. |
//! | [`FormatRequest`](format::FormatRequest) | Describes the format of a new node. |
//! | [`Loader`](loader::Loader) | Keeps the state of the cluster current, and writes snapshots. |
//! | [`ErrorKind`] | Says what a caller can do about an error. |
//! | [`bare_log`] | [`MetadataLog`], the log below a member, with its results and errors. It is for records or a consensus of your own. |
//!
//! # Threads and runtimes
//!
//! Handles are `Clone + Send + Sync`. Futures are `Send` and run on any runtime, because each open log has
//! its own threads. It can also append as a task of your [executor](io::LocalExecutor). A program without a
//! runtime calls [`io::rt::block_on`].
//!
//! A function that takes a [`Disk`](io::Disk) makes the system calls of that disk in the caller's task.
//!
//! # Features
//!
//! - `uring` (default): the io_uring back end, on Linux with glibc. See [`io::BackendChoice`] for how one is
//!   chosen.
//! - `sim`: the simulated machine, for tests.
//! - `metrics`: gives the [`Metrics`] of a log, and those of a member, to the recorder of the `metrics` crate.
//! - `serde`: `Serialize` and `Deserialize` for the messages of `quorum`.
//! - `loader` has no effect.
#![forbid(unsafe_code)]

mod alone;
pub mod bare_log;
pub mod bootstrap;
mod conversions;
mod files;
pub mod format;
#[cfg(fuzzing)]
#[doc(hidden)]
pub mod fuzzing;
pub mod inspect;
#[doc(hidden)]
#[allow(missing_docs, reason = "it is no part of the API")]
pub mod internal;
mod lane;
pub mod loader;
mod log;
mod log_state;
#[cfg(all(test, loom))]
mod loom_models;
mod metrics;
pub mod node;
pub mod prelude;
pub mod quorum;
mod recover;
mod scram;
pub mod settings;
pub mod snapshot;
mod sync;
mod values;

// The alias of a type or a function is at its re-export. The search of rustdoc misses it in a private module.

pub use log_state::log::Ends;
pub use metrics::{Metrics, latency::LatencyHistogram};
pub use node::NodeConfig;
pub use quorum::{Commit, Leadership, Member};
pub use values::config::LogConfig;
#[doc(alias("fallocate"))]
pub use values::config::Preallocation;
#[doc(alias("hard state"))]
pub use values::election::Election;
pub use values::election::ReplicaKey;
pub use values::engine_error::EngineError;
pub use values::error::ErrorKind;
#[doc(alias("term"))]
pub use values::ids::Epoch;
#[doc(alias("checkpoint"))]
pub use values::ids::SnapshotId;
pub use values::ids::{Endpoint, NodeId, Offset, Voter, VoterSet};
#[doc(alias("crash recovery"))]
pub use values::outcome::open_report::OpenReport;

#[doc(no_inline)]
pub use bare_log::{EpochEnd, FetchAnswer, Leader, MetadataLog};

/// The crate of [`Bytes`], and of the buffers of [`io::File`].
pub use bytes;
/// Shared bytes, as reads return them.
#[doc(no_inline)]
pub use bytes::Bytes;
/// Bytes and values of Kafka's files, for callers that encode and decode records.
pub use kraftlog_codecs as codecs;
/// The state of a cluster.
pub use kraftlog_image as image;
/// Disks, back ends and the runtime of lanes.
pub use kraftlog_io as io;
