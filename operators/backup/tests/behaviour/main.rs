//! The behaviour of the crate through its public API, one module for each topic.

#![allow(clippy::unwrap_used, reason = "a test stops at the first error")]
#![allow(clippy::disallowed_methods, reason = "tests prepare files without the engine")]

mod support;

mod archives;
mod crash;
mod foreign;
mod histories;
mod reader;
mod retention;
mod shortages;
mod writer;
mod year;
