//! The state of a cluster for people and scripts.
//!
//! `load` builds the image at a `point` from `files`. `names` and `entry` are the names and contents that kafka-metadata-shell shows.
//! `tree` arranges them, and `change` prints a difference with them.

pub(crate) mod change;
mod entry;
mod files;
pub(crate) mod load;
pub(crate) mod names;
pub(crate) mod point;
pub(crate) mod tree;
