//! The parts of `kraftlog observe`. The node itself is the crate `kraftlog-replica`.

pub(crate) mod args;
pub(crate) mod changes;
mod event;
pub(crate) mod health;
pub(crate) mod listener;
mod printed;
pub(crate) mod printer;
mod queue;
mod reader;
pub(crate) mod report;
pub(crate) mod stop;
