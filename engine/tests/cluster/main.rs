//! Tests of the example `cluster`. This is a program of its own, because the files of the example expect each
//! other at the root of their crate.
//!
//! The ignored tests run the example's nodes as processes; `tests/cluster/run` starts them.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]
#![allow(clippy::disallowed_methods, reason = "these tests run real processes in real time")]

#[path = "../../examples/cluster/broker.rs"]
mod broker;
#[path = "../../examples/cluster/client.rs"]
#[cfg(target_os = "linux")]
mod client;
#[path = "../../examples/cluster/messages.rs"]
#[cfg(target_os = "linux")]
mod messages;
#[path = "../../examples/cluster/tcp.rs"]
mod tcp;

#[cfg(target_os = "linux")]
mod processes;
mod restart;
mod transport;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;
