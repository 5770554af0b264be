//! Compares kraftlog with the bare system calls that do the same work, on the same file system and in the
//! same run.
//!
//! - [`bare`]: the system calls;
//! - [`subject`]: the log and the snapshots, used through the public API;
//! - [`quorum`]: `Member`s in one process, with their clients;
//! - [`pairs`], [`guard`]: how two sides are compared on a machine that runs other work;
//! - [`clients`]: many clients at the same time; [`sustained`]: appends without rests; [`runtime`]: where their tasks run;
//! - [`swap`], [`bootstrap`]: a new `meta.properties`, and the first transaction of a cluster;
//! - [`input`]: records, batches, and snapshots for the benches; [`broker`]: the replicas of a stopped broker;
//! - [`cluster`]: the snapshot and the log of a cluster with mixed topics; [`crowd`]: many entries of each kind;
//! - [`one_thread`]: a log or a voter whose lanes run on one thread, to count instructions and allocations;
//! - [`place`]: the directory of the files; [`clock`]: the only module that reads the time;
//! - [`process`]: the bytes that this process reads, and its memory; [`machine`]: where it runs;
//! - [`page`]: the table and the picture of `docs/performance.md`.
//!
//! `benches/README.md` explains the results.
#![forbid(unsafe_code)]

pub mod bare;
pub mod bootstrap;
pub mod broker;
pub mod clients;
pub mod clock;
pub mod cluster;
pub mod crowd;
pub mod guard;
pub mod input;
pub mod machine;
pub mod one_thread;
pub mod page;
pub mod pairs;
pub mod place;
pub mod process;
pub mod quorum;
pub mod runtime;
pub mod subject;
pub mod sustained;
pub mod swap;
