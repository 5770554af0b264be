//! A log that can be read, under the name by which people know it.
//!
//! A backup is unpacked into a temporary directory. Its [`Disk`] shows that directory at the path or URL of the backup, so each finding,
//! plan, and error of the engine has this name, and no text has to be corrected afterwards.

mod named_disk;
mod origin_findings;

pub use origin_findings::UnsoundOrigin;
pub(crate) use origin_findings::{FINDINGS_FILE, FINDINGS_MAX};

use crate::error::{BackupError, at};
use crate::progress::OnProgress;
use kraftlog_core::io::rt::block_on;
use kraftlog_core::io::{Disk, Op, PortableDisk};
use kraftlog_tools::offline::{Point, State, StateError, state_at_with_threads};
use named_disk::{NamedDir, NamedDisk};
use std::fs::Permissions;
use std::num::NonZeroUsize;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use tempfile::TempDir;

/// A directory, a file of a log, or a backup that was unpacked. A [`Reader`](crate::Reader) makes one from a name.
///
/// Give [`path`](Source::path) and [`disk`](Source::disk) to the functions of `kraftlog`. The unpacked files are removed with the last clone
/// of the source and of its disks.
#[derive(Debug, Clone)]
pub struct Source(Content);

#[derive(Debug, Clone)]
enum Content {
    Files(PathBuf),
    Unpacked(Arc<NamedDir>),
}

/// An unpacked source whose files may be removed.
#[derive(Debug)]
pub(crate) struct WeakSource(Weak<NamedDir>);

impl WeakSource {
    /// `None` after the files are removed, and for a source that was not unpacked.
    pub(crate) fn upgrade(&self) -> Option<Source> {
        self.0.upgrade().map(|dir| Source(Content::Unpacked(dir)))
    }
}

impl Source {
    /// A directory or a file as it is.
    pub(crate) fn files(path: impl Into<PathBuf>) -> Source {
        Source(Content::Files(path.into()))
    }

    /// `unpack` gets an empty directory in `scratch`, and returns the log directory in it.
    pub(crate) fn unpacked(
        name: &str,
        scratch: &Path,
        unpack: impl FnOnce(&Path) -> Result<PathBuf, BackupError>,
    ) -> Result<Source, BackupError> {
        let temporary = private_dir(scratch)?;
        let local = unpack(temporary.path())?;

        Ok(Source(Content::Unpacked(Arc::new(NamedDir { name: name.into(), local, _temporary: temporary }))))
    }

    /// Its name. For a backup, this is the complete path or the URL of its archive, and only its disk has a directory there.
    pub fn path(&self) -> &Path {
        match &self.0 {
            Content::Files(path) => path,
            Content::Unpacked(dir) => &dir.name,
        }
    }

    /// Where this machine has its files, for a program that reads them without a [`Disk`].
    pub fn local_path(&self) -> &Path {
        match &self.0 {
            Content::Files(path) => path,
            Content::Unpacked(dir) => &dir.local,
        }
    }

    /// The same for one of its files.
    pub(crate) fn local_path_of(&self, file: &Path) -> PathBuf {
        self.named_dir().and_then(|dir| dir.local_path_of(file)).unwrap_or_else(|| file.to_path_buf())
    }

    /// True if it was unpacked.
    pub fn is_backup(&self) -> bool {
        self.named_dir().is_some()
    }

    /// The files of this machine, and this source at its path.
    pub fn disk(&self) -> Arc<dyn Disk> {
        Source::disk_with([self], PortableDisk::new())
    }

    /// The files of `disk`, and each source at its path. `disk` must have the files of this machine.
    pub fn disk_with<'a>(
        sources: impl IntoIterator<Item = &'a Source>,
        disk: Arc<dyn Disk>,
    ) -> Arc<dyn Disk> {
        let dirs: Vec<_> = sources.into_iter().filter_map(Source::named_dir).cloned().collect();
        if dirs.is_empty() { disk } else { Arc::new(NamedDisk { disk, dirs }) }
    }

    /// The state of its cluster at a point; see [`state_at_with_threads`]. The call blocks.
    ///
    /// # Errors
    /// [`StateError`].
    pub fn state_at(
        &self,
        point: Point,
        threads: NonZeroUsize,
        progress: OnProgress<'_>,
    ) -> Result<State, StateError> {
        block_on(state_at_with_threads(&*self.disk(), self.path(), point, threads, progress))
    }

    pub(crate) fn downgrade(&self) -> WeakSource {
        WeakSource(self.named_dir().map_or_else(Weak::new, Arc::downgrade))
    }

    /// `None` for a directory, and for a backup of a sound one.
    pub(crate) fn unsound_origin(&self) -> Result<Option<UnsoundOrigin>, BackupError> {
        self.named_dir().map_or(Ok(None), |dir| UnsoundOrigin::read(dir))
    }

    fn named_dir(&self) -> Option<&Arc<NamedDir>> {
        match &self.0 {
            Content::Files(_) => None,
            Content::Unpacked(dir) => Some(dir),
        }
    }
}

/// A new directory that only this user can read.
pub(crate) fn private_dir(parent: &Path) -> Result<TempDir, BackupError> {
    let made = tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir_in(parent);
    made.map_err(at(Op::CreateDir, parent))
}
