//! The parts of `kraftlog demo`. `steps` runs them in order; `commands/demo.rs` is the command.

mod identity;
pub(crate) mod kill;
mod large_cluster;
mod node;
pub(crate) mod report;
pub(crate) mod steps;
mod workload;

/// Any error of the demo. The command looks for the engine's errors in it to choose the exit status.
pub(crate) type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;
