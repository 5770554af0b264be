//! The stored report of `kraftlog info --output json`, by which a restore knows the copies on other machines.
//!
//! `fields` is its content. `read` takes it from a file, and refuses that with an `error`. `find_report` finds it among
//! the other text of that file, and `problems` tells why it has no log.

pub(super) mod error;
pub(super) mod fields;
mod find_report;
mod problems;
pub(super) mod read;
