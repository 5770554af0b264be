//! The one judgement of a directory. `node` has the order of the checks.
//!
//! The rules for torn writes, lost records, and needed snapshots are those of recovery, for a voter. Recovery stops at the first
//! damage and trusts hints; these checks do neither.
//!
//! `recover/signs.rs` says what proves that a log was longer, and `log_end` makes findings of that.

mod bootstrap_file;
#[cfg(feature = "image")]
mod deep;
mod epochs;
pub(crate) mod identity;
mod indexes;
pub(crate) mod kafka_files;
mod listing;
mod log_end;
pub(crate) mod no_log;
pub(crate) mod node;
pub(crate) mod partitions;
mod records;
mod refusal;
pub(crate) mod resume;
#[cfg(feature = "image")]
mod same_state;
pub(crate) mod segments;
pub(super) mod snapshots;
mod torn;
mod voters;
