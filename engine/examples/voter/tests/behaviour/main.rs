//! Runs the voter as processes on 127.0.0.1. `tests/interop/voter` runs it with Kafka.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![allow(clippy::disallowed_methods, clippy::unwrap_used, reason = "real files, processes, and time")]

mod config;
mod describe;
mod quorum;
mod requests;
mod responses;
mod support;
mod voters;
