//! Code that several targets use: correct checksums, directories from an input, and checks of an opened
//! log and of a fit.

#[cfg(feature = "operators")]
pub mod broker;
#[cfg(feature = "operators")]
pub mod broker_examples;
pub mod checksums;
pub mod dir;
#[cfg(feature = "operators")]
pub mod fit;
pub mod open;
pub mod scratch;
