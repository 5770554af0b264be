//! The one judgement of a directory. `node` has the order of the checks.
//!
//! The rules for torn writes, lost records, and needed snapshots are those of recovery, for a voter. Recovery stops at the first
//! damage and trusts hints; these checks do neither.
//!
//! The engine reads the segments, and decides whether the log was longer. `segments` and `log_end` make findings of that.

mod bootstrap_file;
#[cfg(feature = "image")]
mod deep;
mod epochs;
pub(crate) mod identity;
pub(crate) mod kafka_files;
mod listing;
mod log_end;
pub(crate) mod no_log;
pub(crate) mod node;
pub(crate) mod partitions;
mod records;
mod refusal;
#[cfg(feature = "image")]
mod same_state;
pub(crate) mod segments;
pub(super) mod snapshots;
mod voters;
