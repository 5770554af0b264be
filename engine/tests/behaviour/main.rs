//! The behaviour of the engine through its public API, one folder for each subject.
//!
//! All of it is one program, because each further test program costs a link of the whole engine.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]
#![allow(clippy::disallowed_methods, reason = "tests prepare files without the engine")]

use kraftlog_tests::support;

#[macro_use]
mod back_ends;

mod api;
mod careless_caller;
mod directory;
mod faults;
mod format;
mod kafka;
mod leader;
mod loader;
mod log;
mod member;
mod model;
mod node;
mod observability;
mod open;
mod raft_store;
mod replication;
mod snapshot;
mod store;
mod task;
mod wal;
