//! What an operator does with a directory. Each tool plans on [`offline`](crate::offline), judges the plan, and only then writes.
//!
//! The code runs on the caller's thread. Only `repair` and `restore` write; they hold `.lock` of the directories meanwhile.

#[cfg(feature = "image")]
pub mod check;
#[cfg(feature = "image")]
pub mod repair;
pub mod restore;
#[cfg(feature = "image")]
pub mod verify;
