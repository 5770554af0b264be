//! The engine of kraftlog: identity, log, snapshots, and vote of a KRaft node, in the files of Apache Kafka 4.x.
//!
//! This is the crate `kraftlog` without the tools for operators, so it builds faster. Both have the same paths and the same types. All
//! examples use the name `kraftlog`, so give that name to this crate:
//!
//! ```toml
//! kraftlog = { package = "kraftlog-core", git = "file:///path/to/kraftlog" }
//! ```
//!
//! Begin with the module `quorum`, which has the rules of safety of a node. In the repository, `docs/embedding.md` leads from a first program to
//! a voter. A program with a consensus of its own starts a [`node::Node`], and uses its [`MetadataLog`].
//!
//! # Features
//!
//! - `loader` (default): the modules `image`, the state of a cluster; `loader`, which keeps it current and writes snapshots; `quorum`; and `prelude`.
//! - `uring` (default): the io_uring back end, on Linux with glibc. See [`io::BackendChoice`] for how one is chosen.
//! - `sim`: the simulated machine, for tests.
//! - `metrics`: gives the [`Metrics`] of a log to the recorder of the `metrics` crate.
#![forbid(unsafe_code)]

pub mod bootstrap;
mod contents;
pub mod control;
mod deprecated;
mod error;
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
#[cfg(feature = "loader")]
pub mod loader;
mod log;
#[cfg(all(test, loom))]
mod loom_models;
mod metrics;
pub mod node;
#[cfg(feature = "loader")]
pub mod prelude;
#[cfg(feature = "loader")]
pub mod quorum;
mod recover;
pub mod scram;
pub mod settings;
pub mod snapshot;
mod sync;
mod values;

pub use contents::log::Ends;
pub use contents::observed::Watch;
#[allow(deprecated, reason = "for programs of earlier releases")]
pub use deprecated::{Cut, FlushError, HighWatermarkError, ValidBehind};
pub use error::EngineError;
pub use files::dir::{DirError, MetadataDir};
pub use log::append::Permit;
pub use log::append_as_follower::FollowerAppend;
pub use log::fetch::{FetchAnswer, FetchError, FetchOutcome};
pub use log::handle::MetadataLog;
pub use log::replay::{Replay, ReplayBatch, ReplayError, Replayed};
pub use log::ticket::Ticket;
pub use log::vote::QuorumStateFile;
pub use metrics::{Metrics, latency::LatencyHistogram};
pub use values::config::{LogConfig, LogConfigError, Preallocation, Role};
pub use values::conflict::ReplayConflict;
pub use values::election::{Election, ReplicaKey};
pub use values::error::{ErrorKind, Fenced};
pub use values::hold::RetentionHold;
pub use values::ids::{Endpoint, Epoch, Leader, NodeId, Offset, SnapshotId, Voter, VoterSet};
pub use values::outcome::append::{AppendError, Appended};
pub use values::outcome::close::{CloseError, CloseReport, WaitError};
pub use values::outcome::delete::{CleaningFailure, DeleteError};
pub use values::outcome::epoch::{EpochError, LeadError, LeaderChangeError};
pub use values::outcome::open_error::{Evidence, OpenError, ValidAfter};
pub use values::outcome::open_report::{
    LostEnd, NoSpace, OpenReport, OutdatedVote, Scanned, StateFault, TornTail,
};
pub use values::outcome::read::{Fetched, Isolation, ReadError};
pub use values::outcome::truncate::TruncateError;
pub use values::outcome::vote::{QuorumWriteError, VoteOutcome};
pub use values::position::{EpochEnd, Validity};

/// The crate of [`Bytes`], and of the buffers of [`io::File`].
pub use bytes;
/// Shared bytes, as reads return them.
#[doc(no_inline)]
pub use bytes::Bytes;
/// Bytes and values of Kafka's files, for callers that encode and decode records.
pub use kraftlog_codecs as codecs;
/// The state of a cluster.
#[cfg(feature = "loader")]
pub use kraftlog_image as image;
/// Disks, back ends and the runtime of lanes.
pub use kraftlog_io as io;
