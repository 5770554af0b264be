//! Says whether a log would open, and what it would have then. Nothing here writes a file or takes a lock.
//!
//! ```
//! use kraftlog::inspect::would_open;
//! use kraftlog::io::{PortableDisk, rt::block_on};
//! use kraftlog::LogConfig;
//!
//! # let temporary = tempfile::tempdir()?;
//! # let dir = temporary.path();
//! match block_on(would_open(&*PortableDisk::new(), dir, &LogConfig::default())) {
//!     Ok(plan) => println!("the log ends at offset {}", plan.end()),
//!     Err(refusal) => println!("{refusal}"),
//! }
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! The code runs on the caller's thread, and blocks it with reads and checksums: under tokio, use `spawn_blocking`.

pub(crate) mod indexes;
pub(crate) mod log_files;
mod open_plan;
pub(crate) mod reader;
pub(crate) mod resume;
pub(crate) mod store_state;
mod tail;
pub(crate) mod visitor;

pub use open_plan::{OpenPlan, OpenRefusal, would_open};
pub use tail::Tail;
