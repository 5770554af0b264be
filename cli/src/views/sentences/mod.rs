//! Changes of a cluster as sentences, for `history`, `observe --sentences`, and `revert`.
//!
//! `event_text` has the sentence of each event, and `event_json` its keys. `values` writes the names and values in a sentence. `narrator`
//! prints the events with their place (`at`), `leader_sum` sums up the changes of leaders, and `unknown_sum` the records
//! that this build does not know.

pub(crate) mod at;
pub(crate) mod event_json;
mod event_text;
mod leader_sum;
pub(crate) mod narrator;
mod unknown_sum;
pub(crate) mod values;
