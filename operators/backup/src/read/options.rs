//! The options of a reader.

use crate::keys::Identities;
use crate::store::StoreOptions;
use std::path::PathBuf;

/// How a [`Reader`](crate::Reader) reads.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReadOptions {
    /// An existing directory in which backups are unpacked. Only this user can read them.
    pub scratch: PathBuf,
    /// For encrypted backups.
    pub keys: Identities,
    /// How stores are reached.
    pub store: StoreOptions,
    /// Of a store with several lines, take the latest one that has the point. Otherwise the caller must name a line, because the latest
    /// one may be an empty cluster. Set it only to show something, and never to restore or revert.
    pub takes_latest_line: bool,
    /// The name `-` is an archive on standard input, unless a file has this name.
    pub reads_standard_input: bool,
}

impl ReadOptions {
    /// For backups that are not encrypted, and for stores with one line.
    pub fn new(scratch: impl Into<PathBuf>) -> ReadOptions {
        ReadOptions {
            scratch: scratch.into(),
            keys: Identities::default(),
            store: StoreOptions::default(),
            takes_latest_line: false,
            reads_standard_input: false,
        }
    }
}
