//! The stored report of `kraftlog info --output json`, by which a restore knows the copies on other machines.
//!
//! `fields` is its content. `read` takes it from a file, and refuses that with an `error`.

pub(super) mod error;
pub(super) mod fields;
pub(super) mod read;
