//! How a step fails.

/// Any error of the demo. The command looks for the engine's errors in it to choose the exit status.
pub(super) type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;
