//! Changes of a cluster as sentences, for `history`, `observe --sentences`, and `revert`.
//!
//! `words` writes names and values. `sentence` is one event as text, and `details` as JSON. `narrator` prints
//! them with their place (`at`), and `leader_sum` sums up the changes of leaders.

pub(crate) mod at;
pub(crate) mod details;
mod leader_sum;
pub(crate) mod narrator;
mod sentence;
pub(crate) mod words;
