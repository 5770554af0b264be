//! The temporary directories of archives that are unpacked.

use crate::exit::{Exit, Failure};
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

/// For files with credentials. Its path has no link, so that it is the same in every message.
pub(crate) fn temporary_dir() -> Result<TemporaryDir, Failure> {
    let parent = std::env::temp_dir();
    parent.canonicalize().and_then(|real| TemporaryDir::create_in(&real)).map_err(|error| {
        let sentence = format!(
            "could not create a directory in {}: {error}; set TMPDIR to another place",
            parent.display()
        );
        Failure::new(Exit::IO, "IoError", sentence)
    })
}
