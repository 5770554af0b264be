//! Changes of a cluster as sentences, for `history`, `observe --sentences`, and `revert`.
//!
//! `words` writes names and values, and `sentence` and `details` one event. `narrator` prints
//! them with their times, and `leader_sum` sums up the changes of leaders.

mod details;
mod leader_sum;
pub(crate) mod narrator;
mod sentence;
pub(crate) mod words;

#[cfg(feature = "observe")]
pub(crate) use details::{acl_fields, config_fields, definition_fields, quota_fields};
