//! The messages of a quorum with the feature `serde`.
//!
//! This is a program of its own, because it replaces the allocator, which a behaviour test measures.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]

use kraftlog_tests::support;

mod bad_bytes;
mod earlier_versions;
mod encoding;
mod extreme_values;
#[allow(dead_code, reason = "the behaviour tests use the rest")]
#[path = "../behaviour/member/nodes.rs"]
mod nodes;
mod samples;
