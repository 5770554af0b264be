//! Offsets and ids, options, and the results and errors of the operations.
//!
//! Plain data for any thread. No lock and no I/O.

pub(crate) mod config;
pub(crate) mod conflict;
pub(crate) mod election;
pub(crate) mod engine_error;
pub(crate) mod error;
pub(crate) mod hold;
pub(crate) mod ids;
pub(crate) mod kind;
pub(crate) mod outcome;
pub(crate) mod position;
#[cfg(feature = "serde")]
pub(crate) mod serialized;
pub(crate) mod snapshot;
pub(crate) mod target;
