//! The state of a cluster for people and scripts.
//!
//! `load` gets the image at a point from the engine. `names` and `entry` are the names and contents that kafka-metadata-shell shows.
//! `tree` arranges them, and `change` prints a difference with them.

pub(crate) mod change;
pub(crate) mod entry;
pub(crate) mod load;
pub(crate) mod names;
pub(crate) mod tree;
