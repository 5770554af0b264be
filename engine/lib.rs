//! A log and snapshot storage engine for KRaft nodes, in the files of Apache Kafka 4.x.
//!
//! **To write a node, begin with [`Member`].** It starts from a [`NodeConfig`]. While it leads, its
//! [`Leadership`] decides and writes in one call, `write`. Its `append` returns a [`Commit`] without waiting.
//! For records or a consensus of your own, [`bare_log`] has the log alone, with its results and errors.
//!
//! The front page of [`kraftlog-core`](kraftlog_core) has a first program. This crate is that engine with the
//! tools for operators.
//!
//! # Programs to run and copy
//!
//! They are in the folder `examples` of this package. The package's README lists them. Run one with
//! `cargo run --example NAME`.
//!
//! # Features
//!
//! They are [those of the engine](kraftlog_core#features), but this crate always has the loader. So `loader`
//! and `image` have no effect.
//!
//! # Tools for operators
//!
//! A node needs none of these modules. To build without them, depend on [`kraftlog-core`](kraftlog_core), which has all other paths of
//! this crate.
//!
//! | path | use |
//! | --- | --- |
//! | [`kraftlog::offline`](kraftlog_tools::offline) | Reads a directory without opening it, and judges it. |
//! | [`kraftlog::restore`](kraftlog_tools::restore) | Restores a lost quorum from a copy of its log. |
//! | [`kraftlog::check`](kraftlog_tools::check) | Says whether a node would start. |
//! | [`kraftlog::verify`](kraftlog_tools::verify) | Checks each byte of one or several nodes. |
//! | [`kraftlog::repair`](kraftlog_tools::repair) | Plans a repair, applies it, and undoes it. |
//! | [`kraftlog::PlanId`](kraftlog_tools::PlanId) | Binds a run to the plan that a person has read. |
#![forbid(unsafe_code)]

#[doc(inline)]
pub use kraftlog_core::{
    bare_log, bootstrap, control, format, inspect, loader, node, prelude, quorum, scram, settings, snapshot,
};

#[doc(inline)]
pub use kraftlog_core::{
    Commit, Election, Endpoint, Ends, EngineError, Epoch, ErrorKind, LatencyHistogram, Leadership, LogConfig,
    Member, Metrics, NodeConfig, NodeId, Offset, OpenReport, Preallocation, ReplicaKey, SnapshotId, Voter,
    VoterSet,
};

// These paths are as stable as the others. They are hidden only to keep the lists of this page short.
#[doc(hidden)]
pub use kraftlog_core::bare_log::{
    AppendError, Appended, CleaningFailure, CloseError, CloseReport, DeleteError, DirError, EpochEnd,
    EpochError, Evidence, Fenced, FetchAnswer, FetchError, FetchOutcome, Fetched, FollowerAppend, Isolation,
    LeadError, Leader, LeaderChangeError, LogConfigError, LostEnd, MetadataDir, MetadataLog, NoSpace,
    OpenError, OutdatedVote, Permit, QuorumStateFile, QuorumWriteError, ReadError, Replay, ReplayBatch,
    ReplayConflict, ReplayError, Replayed, RetentionHold, Role, Scanned, StateFault, Ticket, TornTail,
    TruncateError, ValidAfter, Validity, VoteOutcome, WaitError, Watch,
};

#[allow(deprecated, reason = "for programs of earlier releases")]
#[doc(hidden)]
pub use kraftlog_core::{Cut, FlushError, HighWatermarkError, ValidBehind};

#[doc(no_inline)]
pub use kraftlog_core::{Bytes, bytes, codecs, image, io};

#[cfg(fuzzing)]
#[doc(hidden)]
pub use kraftlog_core::fuzzing;

// The paths of the tools are as stable as the others. They are hidden only from the lists of this page, which has a section for them.
#[doc(hidden)]
pub use kraftlog_tools::{ParsePlanIdError, PlanId, check, offline, repair, restore, verify};
