//! The part of a fitted restore that happens on each broker.
//!
//! - `instructions`: the file with its survey and its tasks, and the journal of a join; `join`: what can be refused ([`BrokerJoin`]);
//! - `moves`: the writes, forward and back; `closing`: what a set-aside replica lacks; `kept`: where files are kept.

mod closing;
pub(super) mod instructions;
mod join;
mod kept;
mod moves;

pub use join::{BrokerJoin, JoinState};
