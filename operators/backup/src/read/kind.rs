//! What a name stands for.

use super::options::ReadOptions;
use crate::archive::is_archive;
use crate::error::BackupError;
use crate::name::BackupName;
use crate::store::{Location, Store, has_archive_ending};
use kraftlog_core::codecs::names::Name;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

/// [`is_archive`] needs this much.
const HEAD_BYTES: u64 = 512;

pub(super) enum Kind {
    /// A directory, a file of a log, or something that does not exist.
    Files,
    StandardInput,
    /// An archive of this machine that anybody may have made.
    Archive,
    /// An archive with the name of a backup, or any archive in S3: its place, and its name there.
    Stored(Store, String),
    Store(Store),
}

impl Kind {
    /// It sends no request.
    pub(super) fn of(name: &Path, options: &ReadOptions) -> Result<Kind, BackupError> {
        let location = Location::parse(name)?;
        if options.is_standard_input(name) {
            return Ok(Kind::StandardInput);
        }
        if !is_archive_or_store(name) {
            return Ok(Kind::Files);
        }

        let open = |location| match location {
            Location::Local(path) => Store::open(Location::Local(from_root(&path)), &options.store),
            remote => Store::open(remote, &options.store),
        };
        if location.is_store() {
            location.refuse_if_ambiguous()?;
            return open(location).map(Kind::Store);
        }

        match location.split_file() {
            Some((Location::Local(_), file)) if BackupName::parse(&file).is_none() => Ok(Kind::Archive),
            Some((place, file)) => Ok(Kind::Stored(open(place)?, file)),
            None => Ok(Kind::Archive),
        }
    }
}

impl ReadOptions {
    /// True if a reader needs the keys and the scratch directory for this name.
    pub fn unpacks(&self, name: &Path) -> bool {
        self.is_standard_input(name) || is_archive_or_store(name)
    }

    fn is_standard_input(&self, name: &Path) -> bool {
        self.reads_standard_input && name == Path::new("-") && !name.exists()
    }
}

/// True for a store, an object in S3, and an archive.
pub fn is_archive_or_store(name: &Path) -> bool {
    if !name.is_file() {
        let is_remote = |location: &Location| !matches!(location, Location::Local(_));
        return Location::parse(name).is_ok_and(|location| location.is_store() || is_remote(&location));
    }
    if has_name_of_archive(name) {
        return true;
    }

    // A damaged file of a log can begin with any bytes.
    if Name::parse(&name.file_name().unwrap_or_default().to_string_lossy()) != Name::Foreign {
        return false;
    }

    let mut head = Vec::new();
    let read = File::open(name).and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head));
    read.is_ok() && is_archive(&head)
}

pub(super) fn has_name_of_archive(path: &Path) -> bool {
    has_archive_ending(&path.to_string_lossy())
}

/// Makes a path absolute, so that a printed command works from any directory.
pub(super) fn from_root(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf())
}
