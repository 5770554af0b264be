//! Code that several targets use: correct checksums, directories from an input, and checks of an opened
//! log and of a fit.

pub mod broker;
pub mod broker_examples;
pub mod checksums;
/// The model of a node from the crash tests, and its histories as bytes: `crash::program`.
#[path = "../../tests/src/crash/mod.rs"]
#[allow(dead_code, unexpected_cfgs)]
pub mod crash;
pub mod dir;
pub mod fit;
pub mod open;
pub mod scratch;
