//! The parts of `kraftlog observe`. The node itself is the crate `kraftlog-replica`.

pub(crate) mod args;
#[cfg(feature = "backup")]
mod backup_args;
#[cfg_attr(not(feature = "backup"), path = "no_backups.rs")]
pub(crate) mod backups;
pub(crate) mod changes;
pub(crate) mod connection;
mod event;
pub(crate) mod health;
pub(crate) mod listener;
mod printed;
pub(crate) mod printer;
mod queue;
mod reader;
pub(crate) mod report;
mod span_lines;
pub(crate) mod stop;
