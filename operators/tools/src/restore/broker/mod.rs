//! The part of a fitted restore that happens on each broker.
//!
//! - `instructions`: the file with its survey and its tasks, and the journal of a join; `join`: what can be refused ([`BrokerJoin`]);
//! - `moves`: the writes, forward and back; `file_change`: one change of a file in a replica;
//! - `closing`: the changes that close a replica, in its torn end, its indexes, and its producer snapshots;
//! - `markers`: the ends of its transactions;
//! - `directory_id`: the new id with which the broker passes the guard; `kept`: where files are kept.
//!
//! `instructions` also says which plans of older releases a join refuses.

mod closing;
mod directory_id;
mod file_change;
pub(super) mod instructions;
mod join;
mod kept;
mod markers;
mod moves;

pub use join::{BrokerJoin, JoinState};
