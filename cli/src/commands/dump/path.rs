//! A file or a directory of a dump. In a backup, it has one path on this machine, and another one for people.

use std::borrow::Cow;
use std::ffi::OsStr;
use std::path::{Display, Path, PathBuf};

pub(super) struct DumpPath {
    /// Where it is read.
    pub(super) local: PathBuf,
    /// What is printed.
    pub(super) name: PathBuf,
}

impl DumpPath {
    pub(super) fn plain(path: PathBuf) -> DumpPath {
        DumpPath { local: path.clone(), name: path }
    }

    pub(super) fn join(&self, name: impl AsRef<Path>) -> DumpPath {
        DumpPath { local: self.local.join(&name), name: self.name.join(&name) }
    }

    pub(super) fn with_file_name(&self, name: impl AsRef<OsStr>) -> DumpPath {
        DumpPath { local: self.local.with_file_name(&name), name: self.name.with_file_name(&name) }
    }

    pub(super) fn file_name(&self) -> Cow<'_, str> {
        self.name.file_name().unwrap_or_default().to_string_lossy()
    }

    pub(super) fn display(&self) -> Display<'_> {
        self.name.display()
    }
}
