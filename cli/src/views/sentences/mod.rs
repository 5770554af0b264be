//! Changes of a cluster as sentences, for `history`, `observe --sentences`, and `revert`.
//!
//! `event_text` has the sentence of each event, and `event_json` its keys. `values` writes the names and values in a sentence. `narrator`
//! prints the events with their place (`at`), and `leader_sum` sums up the changes of leaders.

pub(crate) mod at;
pub(crate) mod event_json;
mod event_text;
mod leader_sum;
pub(crate) mod narrator;
pub(crate) mod values;
