//! The engine of kraftlog, together with the tools for operators.
//!
//! This crate has each path of [`kraftlog-core`](kraftlog_core), whose front page says where to begin, and which features there are. A node needs
//! only that crate. The tools add these paths:
//!
//! | path | use |
//! | --- | --- |
//! | [`kraftlog::offline`](kraftlog_tools::offline) | Reads a directory without opening it, and judges it. |
//! | [`kraftlog::restore`](kraftlog_tools::restore) | Restores a lost quorum from a copy of its log. |
//! | [`kraftlog::check`](kraftlog_tools::check) | Says whether a node would start. |
//! | [`kraftlog::verify`](kraftlog_tools::verify) | Checks each byte of one or several nodes. |
//! | [`kraftlog::repair`](kraftlog_tools::repair) | Plans a repair, applies it, and undoes it. |
//! | [`kraftlog::PlanId`](kraftlog_tools::PlanId) | Binds a run to the plan that a person has read. |
#![forbid(unsafe_code)]

pub use kraftlog_core::*;
pub use kraftlog_tools::*;
