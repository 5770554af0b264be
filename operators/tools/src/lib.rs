//! What an operator does with the directories of a KRaft node, as a library.
//!
//! The crate `kraftlog` has the same modules. If you depend on that one, write `kraftlog` where an example has `kraftlog_tools` or
//! `kraftlog_core`.
//!
//! Each tool plans on what [`offline`] has read, judges its plan, and only then writes. The code runs on the caller's thread. Only
//! `repair` and `restore` write; they hold `.lock` of the directories meanwhile.
#![forbid(unsafe_code)]

pub mod check;
pub mod offline;
mod plan_id;
pub mod repair;
pub mod restore;
pub mod verify;

pub use plan_id::{ParsePlanIdError, PlanId};
