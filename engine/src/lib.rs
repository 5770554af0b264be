//! A log and snapshot storage engine for KRaft nodes, in the files of Apache Kafka 4.x.
//!
//! **To write a node, begin with the module [`quorum`]**, and with `docs/embedding.md` in the repository. Your program then brings only timers
//! and the network. The rest of this page is about the calls below that module, for a program with a consensus of its own.
//!
//! | type | use |
//! | --- | --- |
//! | [`NodeConfig`](node::NodeConfig) | The settings of a node, from its `server.properties`. |
//! | [`FormatRequest`](format::FormatRequest) | Describes the format of a new node. |
//! | [`Node`](node::Node) | Locks the log directories, checks their identity, and opens the log. |
//! | [`MetadataLog`] | The open log: votes, appends, fetches, and snapshots. |
//! | [`Ticket`] | The result of an append. Wait on it until the records are on stable storage. |
//! | [`Loader`](loader::Loader) | Keeps the state of the cluster current, and writes snapshots. |
//! | [`ErrorKind`] | Says what a caller can do about an error. |
//!
//! The shortest program needs no `Node`. It opens a [`MetadataDir`] with a [`LogConfig`]:
//!
//! ```
//! use kraftlog::io::BackendChoice;
//! use kraftlog::{Epoch, Isolation, LogConfig, MetadataDir, MetadataLog};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let temporary = tempfile::tempdir()?;
//! # let path = temporary.path();
//! # let record = [1_u8, 20, 0, 0]; // a NoOpRecord
//! let dir = MetadataDir::open_blocking(path, BackendChoice::Auto)?; // locks the directory
//! let (log, report) = MetadataLog::open_blocking(dir, LogConfig::default())?; // recovers it from any crash
//! println!("{report}");
//! log.initialize_leader_epoch_blocking(Epoch(1))?;
//! let appended = log.append_records_and_wait(Epoch(1), [record])?; // on stable storage
//! let read = log.read_blocking(appended.first, Isolation::Uncommitted, 1 << 20)?;
//! log.close_blocking()?;
//! # assert!(!read.bytes.is_empty());
//! # Ok(())
//! # }
//! ```
//!
//! The crate keeps what a controller or an observer must not lose: its identity ([`node`]), the metadata log
//! ([`MetadataLog`]), snapshots ([`snapshot`]), and its vote ([`QuorumStateFile`]). A real Kafka starts on what it wrote, and it
//! opens what a real Kafka wrote.
//!
//! Most async functions have a `_blocking` twin; for the others there is [`io::rt::block_on`]. Handles are `Clone + Send + Sync`.
//! A thread that appends and waits in one call may write to the log itself, also the batches of other clients. So it must have the same
//! permissions and file descriptors as the rest of the process. A thread with a sandbox of its own should use tickets.
//! Futures are `Send` and run on any runtime: each open log has its own threads. It can also append as a task of your
//! [executor](io::LocalExecutor). A thread that may block appends fastest with
//! [`MetadataLog::append_records_and_wait`].
//! A function that takes a `&mut dyn FnMut` has no `Send` future, and its documentation names a form that has one. A function that takes
//! a [`Disk`](io::Disk) makes the system calls of that disk in the task of its caller.
//!
//! [`MetadataLog`] lists the rules that such a program must keep, and what must be durable before which answer.
//!
//! # A leader
//!
//! Format a directory, open it, become leader, bootstrap the cluster, append, write a snapshot, restart
//! (`engine/examples/leader.rs`):
//!
//! ```
#![doc = include_str!("../examples/leader.rs")]
//! ```
//!
//! The order of the calls is checked: an append before `become_leader`, or an epoch that begins before its vote is recorded, returns
//! an error. (This needs [`LogConfig::node_id`], which `Node::open_log` sets.)
//!
//! After a restart, the log knows that records are committed only up to the newest snapshot. So a restarted controller opens the log, is
//! elected or follows, learns the high watermark, replays up to [`Replayed::CaughtUp`], and only then calls `activate`.
//!
//! # A follower
//!
//! It records whom it follows, and then copies the leader's log. This is the complete program of a follower. It removes what the
//! leader does not have, takes a snapshot if the leader has removed the records, and can be stopped at any moment:
//!
//! ```
//! use kraftlog::{FetchOutcome, Leader, MetadataLog};
//!
//! async fn follow(log: &MetadataLog, from: Leader, leader: &MetadataLog) -> Result<(), Box<dyn std::error::Error>> {
//!     log.follow(from.epoch, from.node).await?;
//!     loop {
//!         let asked = log.durable_position();
//!         let answer = leader.answer_fetch(asked, 1 << 20).await?; // in a real node, a Fetch request
//!         match log.apply_fetch(from, asked, answer).await? {
//!             // The next request tells the leader that this node has the records, so they must be durable.
//!             FetchOutcome::Queued(ticket) => drop(ticket.durable().await?),
//!             FetchOutcome::Truncated(_) => {}
//!             FetchOutcome::Snapshot(mut receiver) => {
//!                 while !receiver.is_complete() {
//!                     // In a real node, a FetchSnapshot request.
//!                     let part = leader.snapshot_bytes(receiver.id(), receiver.position(), 1 << 20).await?;
//!                     receiver.write(from, part).await?;
//!                 }
//!                 receiver.finish().await?; // checked, durable, and the log continues after it
//!             }
//!             FetchOutcome::Nothing => return Ok(()), // a real node asks again
//!         }
//!     }
//! }
//! # use kraftlog::io::BackendChoice;
//! # use kraftlog::{Epoch, LogConfig, MetadataDir, NodeId};
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let temporary = tempfile::tempdir()?;
//! # let open = |name| {
//! #     let path = temporary.path().join(name);
//! #     std::fs::create_dir(&path)?;
//! #     let dir = MetadataDir::open_blocking(&path, BackendChoice::Auto)?;
//! #     Ok::<_, Box<dyn std::error::Error>>(MetadataLog::open_blocking(dir, LogConfig::default())?.0)
//! # };
//! # let (leader, log) = (open("leader")?, open("follower")?);
//! # leader.initialize_leader_epoch_blocking(Epoch(3))?;
//! # for _ in 0..100 { leader.append_records(Epoch(3), [[1u8, 20, 0, 0]])?; }
//! # leader.flush_blocking()?;
//! # kraftlog::io::rt::block_on(follow(&log, Leader { node: NodeId(1), epoch: Epoch(3) }, &leader))?;
//! # assert_eq!(log.durable_end(), leader.end_offset());
//! # Ok(())
//! # }
//! ```
//!
//! `apply_fetch` also learns from the leader what is committed. `Node::open_log` opens the log with [`LogConfig::node_id`]: then the
//! log also checks that `follow` was called first. Without a `Node` and a `meta.properties`, set it yourself:
//!
//! ```
//! use kraftlog::{LogConfig, NodeId};
//!
//! let mut config = LogConfig::default();
//! config.node_id = Some(NodeId(2));
//! ```
//!
//! # Programs to run and copy
//!
//! They are in the folder `examples` of this package. Run one with `cargo run -p kraftlog --example NAME`.
//!
//! - `two_voters`: a leader, a follower, a subscriber, a snapshot, and a restart, on one page.
//! - `quorum`: three voters under tokio, with timers and a change of the leader.
//! - `unformatted`: a node that starts without a format.
//! - `power_cut`: a crash test on the simulated machine of the feature `sim`, whose disk loses any part of what was not synced.
//! - `leader`: the program above.
//!
//! # Features
//!
//! - `uring` (default): the io_uring back end, on Linux with glibc. See [`io::BackendChoice`] for how one is chosen.
//! - `sim`: the simulated machine, for tests.
//! - `metrics`: gives the [`Metrics`] of a log to the recorder of the `metrics` crate.
//! - `loader` and `image` have no effect. For a smaller build, use `kraftlog-core`.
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
    bootstrap, control, format, inspect, loader, node, prelude, quorum, scram, settings, snapshot,
};

#[doc(inline)]
pub use kraftlog_core::{
    AppendError, Appended, CleaningFailure, CloseError, CloseReport, DeleteError, DirError, Election,
    Endpoint, Ends, EngineError, Epoch, EpochEnd, EpochError, ErrorKind, Evidence, Fenced, FetchAnswer,
    FetchError, FetchOutcome, Fetched, FollowerAppend, Isolation, LatencyHistogram, LeadError, Leader,
    LeaderChangeError, LogConfig, LogConfigError, LostEnd, MetadataDir, MetadataLog, Metrics, NoSpace,
    NodeId, Offset, OpenError, OpenReport, OutdatedVote, Permit, Preallocation, QuorumStateFile,
    QuorumWriteError, ReadError, Replay, ReplayBatch, ReplayConflict, ReplayError, Replayed, ReplicaKey,
    RetentionHold, Role, Scanned, SnapshotId, StateFault, Ticket, TornTail, TruncateError, ValidAfter,
    Validity, VoteOutcome, Voter, VoterSet, WaitError, Watch,
};

#[allow(deprecated, reason = "for programs of earlier releases")]
#[doc(inline)]
pub use kraftlog_core::{Cut, FlushError, HighWatermarkError, ValidBehind};

#[doc(no_inline)]
pub use kraftlog_core::{Bytes, bytes, codecs, image, io};

#[cfg(fuzzing)]
#[doc(hidden)]
pub use kraftlog_core::fuzzing;

// The paths of the tools are as stable as the others. They are hidden only from the lists of this page, which has a section for them.
#[doc(hidden)]
pub use kraftlog_tools::{ParsePlanIdError, PlanId, check, offline, repair, restore, verify};
