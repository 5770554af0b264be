// The README links these names to source files. In rustdoc, the definitions here come first, and so they apply.
//! [`Location`]: crate::Location
//! [`Store`]: crate::Store
//! [`BackupOptions`]: crate::BackupOptions
//! [`Writer`]: crate::Writer
//! [`Retention`]: crate::Retention
//! [`ReadOptions`]: crate::ReadOptions
//! [`Reader`]: crate::Reader
//! [`Source`]: crate::Source
//!
#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

// Where the rules are:
// - `write`: the steps of one backup; `write::removal`: which backups `--keep` spares;
// - `clock`: which times of backups the retention and `--at` believe; `read::wrong_clock`: inside one backup;
// - `store::location`: whether a folder is a store;
// - `origin`: which damaged directory is still backed up; `source::origin_findings`: how its readers know.

mod archive;
mod clock;
mod error;
mod hash;
mod keys;
mod line;
mod manifest;
mod name;
mod options;
mod origin;
mod progress;
mod read;
mod schedule;
mod source;
mod store;
mod write;

pub use archive::{Archive, is_archive, unpack};
pub use clock::TimeJump;
pub use error::{ArchiveFault, BackupError};
pub use keys::{Identities, Recipient};
pub use line::Line;
pub use manifest::Manifest;
pub use name::BackupName;
pub use options::BackupOptions;
pub use progress::OnProgress;
pub use read::{
    LineReport, LineSummary, OnRead, OverallVerdict, Problem, ReadError, ReadEvent, ReadOptions, Reader,
    Series, SeriesPart, StoreReport, StoreVerdict, StoredArchive, Verification, VerifyRequest,
    is_archive_or_store,
};
pub use schedule::Schedule;
pub use source::{Source, UnsoundOrigin};
pub use store::{
    ClusterBackups, Listing, Location, MixedLine, Store, StoreOptions, has_archive_ending, unused_settings,
};
pub use write::{Backup, Retention, RetentionStop, StopCause, Writer, Written};
