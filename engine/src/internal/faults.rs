//! Exhaustive forms of errors that are `#[non_exhaustive]`. A new variant fails to compile here, and then in each tool that judges it.

use crate::bootstrap::{BootstrapError, FileFault};
use crate::node::{IdentityError, JOIN_INTERRUPTED, LogDirError, USE_ONE_NAME};
use crate::values::ids::NodeId;
use kraftlog_codecs::meta_properties::MetaPropertiesError;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::IoError;
use std::path::Path;

/// See [`LogDirError`].
pub enum DirFault<'a> {
    NotADirectory,
    Malformed(&'a MetaPropertiesError),
    Io(&'a IoError),
    JoinInterrupted { path: &'a Path, advice: &'static str },
}

/// See [`IdentityError`].
pub enum IdentityFault<'a> {
    ClusterIdMismatch { path: &'a Path, expected: &'a str, found: &'a str },
    NodeIdMismatch { path: &'a Path, expected: NodeId, found: NodeId },
    DuplicateDirectoryId { id: Uuid, first: &'a Path, second: &'a Path },
    ReservedDirectoryId { dir: &'a Path, id: Uuid },
    IdMissing { path: &'a Path },
    SameDirectory { second: &'a Path, advice: &'static str },
}

impl<'a> From<&'a LogDirError> for DirFault<'a> {
    fn from(error: &'a LogDirError) -> DirFault<'a> {
        match error {
            LogDirError::NotADirectory { .. } => DirFault::NotADirectory,
            LogDirError::Malformed { cause, .. } => DirFault::Malformed(cause),
            LogDirError::Io { error } => DirFault::Io(error),
            LogDirError::JoinInterrupted { path } => {
                DirFault::JoinInterrupted { path, advice: JOIN_INTERRUPTED }
            }
        }
    }
}

impl<'a> From<&'a IdentityError> for IdentityFault<'a> {
    fn from(error: &'a IdentityError) -> IdentityFault<'a> {
        match error {
            IdentityError::ClusterIdMismatch { path, expected, found } => {
                IdentityFault::ClusterIdMismatch { path, expected, found }
            }
            IdentityError::NodeIdMismatch { path, expected, found } => {
                IdentityFault::NodeIdMismatch { path, expected: *expected, found: *found }
            }
            IdentityError::DuplicateDirectoryId { id, first, second } => {
                IdentityFault::DuplicateDirectoryId { id: *id, first, second }
            }
            IdentityError::SameDirectory { second, .. } => {
                IdentityFault::SameDirectory { second, advice: USE_ONE_NAME }
            }
            IdentityError::ReservedDirectoryId { dir, id } => {
                IdentityFault::ReservedDirectoryId { dir, id: *id }
            }
            IdentityError::ClusterIdMissing { path } | IdentityError::NodeIdMissing { path } => {
                IdentityFault::IdMissing { path }
            }
        }
    }
}

/// What is wrong with a file of bootstrap records that was read on the caller's thread.
pub fn bootstrap_fault(error: BootstrapError) -> Result<FileFault, IoError> {
    match error {
        BootstrapError::Invalid { fault, .. } => Ok(fault),
        BootstrapError::Io(error) => Err(error),
        other => unreachable!("the file is only read, without a lane: {other}"),
    }
}
