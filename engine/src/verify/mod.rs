//! Reads every byte of a metadata directory, and compares its files with each other and with those of other nodes.
//!
//! The code runs on the caller's thread, and blocks it with reads and checksums: under tokio, use `spawn_blocking`.
//! It writes nothing and holds no lock; it only asks who has `.lock` of each directory.
//! The rules for torn writes, lost records, and needed snapshots are those of recovery, for a voter. Recovery stops at the first
//! damage and trusts hints; this module does neither. `docs/repair.md` lists the findings.
//!
//! ```no_run
//! use kraftlog::io::{BackendChoice, PortableDisk, ThreadRt, rt::block_on};
//! use kraftlog::verify::{Target, VerifyOptions, verify};
//!
//! let (rt, _) = ThreadRt::open("/var/lib/kafka".as_ref(), BackendChoice::Portable)?;
//! let targets = [Target::dir("/var/lib/kafka")];
//! let report = block_on(verify(&*PortableDisk::new(), &*rt, &targets, VerifyOptions::default(), &|_progress| {}))?;
//! report.findings().for_each(|finding| println!("{finding}"));
//! println!("{}", report.verdict());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub(crate) mod compare;
mod deep;
mod epochs;
pub(crate) mod finding;
mod identity;
mod indexes;
mod kind;
mod listing;
mod log_end;
pub(crate) mod log_map;
pub(crate) mod node;
mod records;
mod refusal;
mod report;
pub(crate) mod request;
mod run;
mod segments;
mod snapshots;
mod torn;
mod voters;
pub(crate) mod walk;

pub use finding::Finding;
pub use kind::{Kind, Remedy, Verdict};
pub use report::{Agreement, Comparison, LogSummary, NodeReport, Report};
pub use request::{Progress, Target, Task, VerifyError, VerifyOptions};
pub use run::verify;
