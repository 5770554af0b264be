//! What the log is: offsets, segments, epochs, voters, snapshots, recent batches, and the rules for a vote. No I/O.
//!
//! Any thread runs this code. `log` has the one value, `LogState`, whose `check` asserts its invariants. An `Observed` has its lock; no
//! queue is locked while that is held.

pub(crate) mod backlog;
pub(crate) mod catalog;
pub(crate) mod checked;
pub(crate) mod commit_times;
pub(crate) mod control;
pub(crate) mod epochs;
pub(crate) mod log;
mod majority;
pub(crate) mod marks;
pub(crate) mod recent;
pub(crate) mod removal;
pub(crate) mod replicas;
pub(crate) mod reported;
pub(crate) mod role;
pub(crate) mod segment;
pub(crate) mod state;
pub(crate) mod state_record;
pub(crate) mod vote;
pub(crate) mod watch;
