//! The parts of `kraftlog observe`. The node itself is the crate `kraftlog-replica`.

pub(crate) mod args;
pub(crate) mod health;
pub(crate) mod listener;
pub(crate) mod report;
