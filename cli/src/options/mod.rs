//! The arguments that several commands have, and the files that they name.

#[cfg(feature = "observe")]
pub(crate) mod backup_target;
pub(crate) mod config;
#[cfg(feature = "observe")]
pub(crate) mod connection;
#[cfg(feature = "observe")]
pub(crate) mod keep;
#[cfg(feature = "observe")]
mod permission;
pub(crate) mod plan;
pub(crate) mod point;
pub(crate) mod secrets;
pub(crate) mod selection;
pub(crate) mod source;
#[cfg(feature = "observe")]
pub(crate) mod store;
pub(crate) mod threads;
pub(crate) mod wildcards;
