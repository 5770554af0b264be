//! The handle [`MetadataLog`](crate::MetadataLog), with one file for each operation.
//!
//! The caller's thread runs this code: it checks, queues for a lane, and waits. It locks a queue first, then the log's state.

// Rustdoc lists the methods in the order of the modules, so the usual calls come first. Rustfmt sorts each paragraph.
pub(crate) mod open;

pub(crate) mod append;
pub(crate) mod read;
pub(crate) mod replay;

pub(crate) mod free;

pub(crate) mod close;
pub(crate) mod election;
pub(crate) mod epoch;
pub(crate) mod fetch;
pub(crate) mod snapshot;
pub(crate) mod vote;

pub(crate) mod append_as_follower;
pub(crate) mod append_until_durable;
mod cached_read;
mod committed;
pub(crate) mod conflict;
pub(crate) mod delete;
mod enqueue;
pub(crate) mod entries;
pub(crate) mod handle;
pub(crate) mod leader_batch;
pub(crate) mod leader_steps;
pub(crate) mod loan;
pub(crate) mod member_steps;
#[cfg(feature = "metrics")]
pub(crate) mod publish_metrics;
pub(crate) mod replace;
mod role_steps;
mod store_steps;
pub(crate) mod ticket;
pub(crate) mod truncate;
mod wait;
