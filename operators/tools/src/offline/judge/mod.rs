//! The one judgement of a directory. `node` has the order of the checks, and `store` has those of a WAL or a Raft store.
//!
//! The rules for torn writes, lost records, and needed snapshots are those of recovery, for a voter. Recovery stops at the first
//! damage and trusts hints; these checks do neither.
//!
//! The engine reads the segments, and decides whether the log was longer. `segments` and `log_end` make findings of that.
//!
//! All tools use these findings. If batches are damaged or lost:
//! - `info` and the check of a start report a problem. For the note `LogMayBeShort`, they only warn.
//! - A state cannot be read if the batches are between its snapshot and later records that it needs, or if its offset is in a damaged or lost end.
//! - A restore takes a copy with a damaged or lost end only as the older copy that the operator has named.
//! - A restore refuses a copy with a damaged batch in the middle of its log, also before the newest snapshot. `restore/choice.rs` has the exceptions.
//! - A restore accepts a copy that lacks whole segments before its newest snapshot, because the snapshot replaces their records.

mod bootstrap_file;
mod deep;
mod epochs;
pub(crate) mod identity;
pub(crate) mod kafka_files;
mod listing;
mod log_end;
pub(crate) mod no_log;
pub(crate) mod node;
pub(crate) mod other_records;
pub(crate) mod partitions;
mod program;
pub(crate) mod reading;
mod records;
mod refusal;
mod same_state;
pub(crate) mod segments;
pub(super) mod snapshots;
mod store;
mod voters;
