//! What an operator does with the directories of a KRaft node, as a library.
//!
//! The crate `kraftlog` has the same modules. If you depend on that one, write `kraftlog` where an example has `kraftlog_tools` or
//! `kraftlog_core`.
//!
//! Each tool plans on what [`offline`] has read, judges its plan, and only then writes. The code runs on the caller's thread. Only
//! `repair` and `restore` write; they hold `.lock` of the directories meanwhile.
//!
//! # Features
//!
//! - `loader`: the state of the cluster at a point of the log, and its changes.
//! - `image` (default): `loader`, the modules `check`, `verify`, and `repair`, and a restore that fits the disks of the brokers.
#![forbid(unsafe_code)]

#[cfg(feature = "image")]
pub mod check;
mod features;
pub mod offline;
#[cfg(feature = "image")]
mod plan_id;
#[cfg(feature = "image")]
pub mod repair;
pub mod restore;
#[cfg(feature = "image")]
pub mod verify;

#[cfg(feature = "image")]
pub use plan_id::{ParsePlanIdError, PlanId};
