//! The part of a fitted restore that happens on each broker.
//!
//! - `instructions`: the file with its survey and its tasks, and the journal of a join; `join`: what can be refused ([`BrokerJoin`]);
//! - `moves`: the writes, forward and back; `closing`: one change of a file in a replica;
//! - `unclosed`: the changes that a replica needs; `markers`: the ends of its transactions;
//! - `directory_id`: the new id with which the broker passes the guard; `kept`: where files are kept.

mod closing;
mod directory_id;
pub(super) mod instructions;
mod join;
mod kept;
mod markers;
mod moves;
mod unclosed;

pub use join::{BrokerJoin, JoinState};
