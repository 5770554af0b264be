//! The temporary directories of archives that are unpacked.

use crate::exit::Failure;
use crate::output::alias;
use crate::temporary_dir::TemporaryDir;
use kraftlog_backup::BackupError;
use kraftlog_io::{IoError, Op, PortableDisk, rt};
use std::path::{Path, PathBuf};

/// Puts the log directory of an archive at `dir`, which output then calls `name`.
pub(super) fn unpack_as(
    dir: &Path,
    name: &str,
    unpack: impl FnOnce(&Path) -> Result<PathBuf, BackupError>,
) -> Result<(), BackupError> {
    let parent = kraftlog_io::disk::parent(dir);
    let into = tempfile::tempdir_in(&parent).map_err(|error| IoError::new(Op::CreateDir, &parent, error))?;
    rt::block_on(PortableDisk::new().rename(&unpack(into.path())?, dir))?;
    alias::add(dir, name);
    Ok(())
}

pub(crate) fn temporary_dir() -> Result<TemporaryDir, Failure> {
    TemporaryDir::for_copies(&std::env::temp_dir(), "set TMPDIR to another place")
}
