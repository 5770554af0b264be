//! The native methods of the Java class `kraftlog.Bridge`, which also describes their arguments. They use only the public API of the
//! engine. This is a test, and not a plug-in for production.
#![expect(unreachable_pub, reason = "the JVM finds the functions by their exported names")]

mod exception;
mod handles;
mod open;
mod records;
mod simulated;
mod snapshots;
mod vote;
