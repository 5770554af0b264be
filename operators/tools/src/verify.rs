//! Reads every byte of a metadata directory, and compares its files with each other and with those of other nodes.
//!
//! The code runs on the caller's thread, and blocks it with reads and checksums: under tokio, use `spawn_blocking`.
//! It writes nothing and holds no lock; it only asks who has `.lock` of each directory.
//! The rules for torn writes, lost records, and needed snapshots are those of recovery, for a voter. Recovery stops at the first
//! damage and trusts hints; this module does neither. [`Kind`] lists the findings.
//!
//! ```no_run
//! use kraftlog_core::io::{BackendChoice, PortableDisk, ThreadRt, rt::block_on};
//! use kraftlog_tools::verify::{Target, VerifyOptions, verify};
//!
//! let (rt, _) = ThreadRt::open("/var/lib/kafka".as_ref(), BackendChoice::Portable)?;
//! let targets = [Target::dir("/var/lib/kafka")];
//! let report = block_on(verify(&*PortableDisk::new(), &*rt, &targets, VerifyOptions::default(), &|_progress| {}))?;
//! report.findings().for_each(|finding| println!("{finding}"));
//! println!("{}", report.verdict());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[doc(alias("fsck", "consistency check"))]
pub use crate::offline::run::verify;
pub use crate::offline::{
    Agreement, Comparison, Finding, Kind, LogSummary, NodeReport, Progress, Remedy, Report, Target, Task,
    Verdict, VerifyError, VerifyOptions,
};
