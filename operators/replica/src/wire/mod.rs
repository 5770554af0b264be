//! The requests of an observer and of a revert, and their responses, as values and as bytes. Without I/O.
//!
//! A response is untrusted. No count in it decides the size of an allocation, and records are not copied.

mod address;
mod admin;
mod alteration;
mod arrays;
mod decode;
mod encode;
mod messages;

pub use address::{Address, AddressError};
#[cfg(test)]
pub(crate) use alteration::Key;
pub(crate) use alteration::Verdict;
pub use alteration::{Alteration, NewPartitions};
pub(crate) use decode::decode;
pub(crate) use encode::{Header, encode};
pub(crate) use messages::*;
