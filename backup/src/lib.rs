#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod archive;
mod continuation;
mod error;
mod hash;
mod keys;
mod line;
mod manifest;
mod name;
mod options;
mod retention;
mod schedule;
mod source;
mod store;
mod writer;

pub use archive::{Archive, is_archive, unpack};
pub use error::{ArchiveFault, BackupError};
pub use keys::{Identities, Recipient};
pub use line::Line;
pub use manifest::Manifest;
pub use name::BackupName;
pub use options::BackupOptions;
pub use schedule::Schedule;
pub use store::{Location, Store, StoreOptions, has_archive_ending};
pub use writer::Backup;

/// Gets the progress of long work.
pub type OnProgress<'a> = &'a (dyn Fn(kraftlog::offline::Progress) + Sync);
