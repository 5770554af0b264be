//! The behaviour of the tools through their public API. The tests of the program have most cases of verify and repair.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]
#![allow(clippy::disallowed_methods, reason = "tests prepare files without the engine")]

use kraftlog_tests::support;

mod restore;
mod restore_evidence;
mod restore_faults;
mod restore_join;
mod restore_risks;
mod restore_static;
mod start_check;
