//! Looks at the files of a log without opening it. Nothing here writes a file or takes a lock.
//!
//! | question | function |
//! | --- | --- |
//! | Would the log open, and what would it have then? | [`would_open`] |
//! | Which batches can be read, also after damage? | [`read_segments`] |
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

mod indexes;
mod log_files;
mod open_plan;
mod reader;
pub(crate) mod resume;
mod tail;
mod visitor;

pub use crate::recover::decide::choose_snapshot::SnapshotPlan;
pub use crate::recover::read::found_dir::FoundSegment;
pub use crate::recover::read::log_extent::LogExtent;
pub use indexes::BadIndex;
pub use log_files::{LogFiles, RecordedState};
pub use open_plan::{OpenPlan, OpenRefusal, would_open};
pub use reader::{DAMAGED_PLACES_MAX, ReadOptions, SegmentsRead, read_segments};
pub use tail::Tail;
pub use visitor::{DamagedPlace, SegmentVisitor};
