//! Changes of a cluster as sentences, for `history`, `observe --sentences`, and `revert`.
//!
//! `selection` says which ones are wanted, `words` writes names and values, and `sentence` and `details` one event. `narrator` prints
//! them with their times, and `leader_sum` sums up the changes of leaders.

mod details;
mod leader_sum;
pub(crate) mod narrator;
pub(crate) mod selection;
mod sentence;
pub(crate) mod words;

#[cfg(feature = "observe")]
pub(crate) use details::{acl_fields, config_fields, definition_fields, quota_fields};
