//! The engine of kraftlog: identity, log, snapshots, and vote of a KRaft node, in the files of Apache Kafka 4.x.
//!
//! Choose one of four entry points. Each has a short program below.
//!
//! | you have | use | the engine does |
//! | --- | --- | --- |
//! | a network, and the logic of a controller or a broker | [`Member`] | elections, replication, snapshots, and the state of the cluster |
//! | a port of Kafka's Raft | [`MetadataLog`] | the log, the vote, snapshots, and the recovery after a crash |
//! | another Raft, such as openraft or raft-rs | [`RaftStore`] | entries, hard state, commit index, and snapshot |
//! | only records | [`Wal`] | a write-ahead log with group commit |
//!
//! A directory stores its kind, so only the matching type opens it.
//!
//! This is the crate `kraftlog` without the tools for operators, so it builds faster. Both have the same paths and the same types. All
//! examples use the name `kraftlog`, so give that name to this crate:
//!
//! ```toml
//! kraftlog = { package = "kraftlog-core", git = "file:///path/to/kraftlog" }
//! ```
//!
//! # A node: `Member`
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
//! With more voters, let each member [`run`](Member::run), and pass it the requests that it must [`answer`](Member::answer). The module
//! [`quorum`] has their messages. In the repository, `docs/embedding.md` leads to three controllers and a broker.
//!
//! # A port of Kafka's Raft: `MetadataLog`
//!
//! Your code counts the votes, and decides what is committed. **Read the rules on the page of [`MetadataLog`].**
//! Here, node 1 is its own majority.
//!
//! ```
//! use kraftlog::codecs::metadata::TopicRecord;
//! use kraftlog::{bootstrap::ReplayedState, node::Node, prelude::*};
//!
//! # let folder = tempfile::tempdir()?;
//! # let dir = folder.path();
//! # kraftlog::io::rt::block_on(async {
//! let config = NodeConfig::builder(NodeId(1), dir).voter(NodeId(1), "localhost", 9093).build()?;
//! format(&FormatRequest::new(config.clone(), "Jk01gj4RQRegVl2GLqYuTg")).await?;
//! let node = Node::start(config).await?; // locks the directory, and checks its identity
//! let (log, _) = node.open_log().await?;
//!
//! let (epoch, voters) = (Epoch(log.election().epoch.0 + 1), log.voters().expect("those of the config").voters);
//! let first = log.become_leader(epoch, &voters[0], &[NodeId(1)]).await?; // after your election
//! log.update_high_watermark(first.durable().await?.end()); // when a majority has it
//! log.activate(epoch, &ReplayedState::new(), 1).await?; // the log is empty, so there is nothing to replay
//!
//! let mut record = Vec::new();
//! let topic_id = kraftlog::codecs::uuid::Uuid::random(|| log.rt().random());
//! MetadataRecord::from(TopicRecord { name: "orders", topic_id, ..Default::default() }).encode(0, &mut record)?;
//! log.update_high_watermark(log.append_records(epoch, [record])?.durable().await?.end());
//! # log.close().await.map_err(EngineError::from)
//! # })?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Under a Raft library: `RaftStore`
//!
//! ```
//! # let folder = tempfile::tempdir()?;
//! # let dir = folder.path();
//! # kraftlog::io::rt::block_on(async {
//! let store = kraftlog::RaftStore::open(dir).await?; // recovers from any crash
//! store.save_hard_state(b"term 1, voted for 2").await?;
//! store.append_entries(1, [(1, "x = 1")]).await?.durable().await?; // index 1, term 1
//! store.set_commit_index(1);
//! # store.close().await
//! # })?;
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! # A write-ahead log: `Wal`
//!
//! ```
//! # let folder = tempfile::tempdir()?;
//! # let dir = folder.path();
//! # kraftlog::io::rt::block_on(async {
//! let wal = kraftlog::Wal::open(dir).await?; // recovers from any crash
//! let first = wal.append(["any bytes"]).await?; // on stable storage
//!
//! let mut records = wal.records_from(first).until(wal.offsets().end);
//! while let Some(record) = records.next().await {
//!     assert_eq!(record?.bytes, "any bytes");
//! }
//! wal.purge_before(first + 1).await?; // when you no longer need the record
//! # wal.close().await
//! # })?;
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! # Errors
//!
//! `?` converts each error of the engine into an [`EngineError`]. Its [`ErrorKind`] says what a caller can do. It converts to an
//! [`io::Error`](std::io::Error), too.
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
#![forbid(unsafe_code)]

// Rustdoc lists the methods of `MetadataLog` in the order of the modules.
mod log;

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
mod log_state;
#[cfg(all(test, loom))]
mod loom_models;
mod metrics;
pub mod node;
pub mod prelude;
pub mod quorum;
pub mod raft_store;
mod recover;
mod scram;
pub mod settings;
pub mod snapshot;
pub mod store;
mod sync;
mod values;
pub mod wal;

// The alias of a type or a function is at its re-export. The search of rustdoc misses it in a private module.

pub use log_state::log::Ends;
pub use metrics::{Metrics, latency::LatencyHistogram};
pub use node::NodeConfig;
pub use quorum::{Commit, Leadership, Member};
pub use raft_store::RaftStore;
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
pub use wal::Wal;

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
