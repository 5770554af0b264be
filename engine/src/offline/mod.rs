//! Reads a directory without opening it, and judges it. Nothing is written, and no lock is held.

pub(crate) mod compare;
#[cfg(feature = "image")]
pub(crate) mod content;
pub(crate) mod finding;
pub(crate) mod judge;
mod kind;
pub(crate) mod log_map;
pub(crate) mod place;
pub(crate) mod progress;
mod report;
pub(crate) mod request;
pub(crate) mod run;
pub(crate) mod walk;

pub use finding::Finding;
pub use kind::{Kind, Remedy, Verdict};
pub use place::Target;
pub use progress::{Progress, Task};
pub use report::{Agreement, Comparison, LogSummary, NodeReport, Report};
pub use request::{VerifyError, VerifyOptions};
