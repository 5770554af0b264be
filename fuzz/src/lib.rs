//! Code that several targets use: correct checksums, directories from an input, and checks of an opened
//! log and of a fit.

pub mod broker;
pub mod broker_examples;
pub mod checksums;
pub mod dir;
pub mod fit;
pub mod open;
pub mod scratch;
