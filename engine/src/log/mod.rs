//! The handle [`MetadataLog`](crate::MetadataLog), with one file for each operation.
//!
//! The caller's thread runs this code: it checks, queues for a lane, and waits. It locks a queue first, then the log's state.

pub(crate) mod append;
pub(crate) mod append_as_follower;
pub(crate) mod append_until_durable;
mod cached_read;
pub(crate) mod close;
mod committed;
pub(crate) mod conflict;
pub(crate) mod delete;
pub(crate) mod election;
mod enqueue;
pub(crate) mod epoch;
pub(crate) mod fetch;
pub(crate) mod handle;
pub(crate) mod leader_batch;
pub(crate) mod leader_steps;
pub(crate) mod loan;
pub(crate) mod member_steps;
pub(crate) mod open;
#[cfg(feature = "metrics")]
pub(crate) mod publish_metrics;
pub(crate) mod read;
pub(crate) mod replace;
pub(crate) mod replay;
mod role_steps;
pub(crate) mod snapshot;
pub(crate) mod ticket;
pub(crate) mod truncate;
pub(crate) mod vote;
mod wait;
