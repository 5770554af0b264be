//! A place for backups: reads and writes its objects, and compares each with its hash. `write/` decides what they are.

mod folder;
mod listing;
mod location;
mod mixed_line;
mod objects;
mod options;
mod remote_form;
#[cfg(feature = "s3")]
mod s3;
mod unused_settings;

pub use location::{Location, has_archive_ending};
pub use mixed_line::{ClusterBackups, MixedLine};
pub(crate) use objects::Existing;
pub use objects::Listing;
pub use options::StoreOptions;
pub use unused_settings::unused_settings;

use crate::archive::{Archive, UNPACKED_BYTES_MAX, unpack};
use crate::error::{BackupError, at, repeated};
use crate::hash::{Hashing, Sum};
use crate::keys::Identities;
use crate::line::Line;
use crate::manifest::{MANIFEST_BYTES_MAX, Manifest};
use crate::name::{BackupName, MANIFEST_SUFFIX};
use crate::progress::OnProgress;
use folder::Folder;
use kraftlog_core::io::{Disk, Op, PortableDisk};
use kraftlog_tools::offline::{Point, Progress, Task};
use objects::Objects;
use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A folder or a prefix in S3, with lines of backups. All calls block: under tokio, use `spawn_blocking`.
pub struct Store {
    location: Location,
    objects: Box<dyn Objects>,
}

impl Store {
    /// A store with more objects cannot be listed. Each backup has two.
    pub const OBJECTS_MAX: usize = objects::OBJECTS_MAX;

    /// Sends no request, and creates nothing. For S3, it reads the `AWS_` variables.
    ///
    /// # Errors
    /// The credentials are missing, or the variables are not valid.
    pub fn open(location: Location, options: &StoreOptions) -> Result<Store, BackupError> {
        match &location {
            Location::Local(path) => Ok(Store::on_disk(PortableDisk::new(), path)),
            #[cfg(feature = "s3")]
            Location::S3 { bucket, prefix } => Ok(Store {
                objects: Box::new(s3::Bucket::open(&location, bucket, prefix, options)?),
                location,
            }),
            #[cfg(not(feature = "s3"))]
            Location::S3 { .. } => {
                let _ = options;
                Err(BackupError::Location {
                    name: location.to_string(),
                    why: "this build lacks the feature s3",
                })
            }
        }
    }

    /// A folder on any disk, such as a simulated one.
    pub fn on_disk(disk: Arc<dyn Disk>, path: &Path) -> Store {
        Store {
            location: Location::Local(path.to_path_buf()),
            objects: Box::new(Folder { disk, path: path.to_path_buf() }),
        }
    }

    /// Where it is.
    pub fn location(&self) -> &Location {
        &self.location
    }

    /// Lists it. The line with the latest record comes first. A line can consist of unfinished files.
    ///
    /// # Errors
    /// Those of the store.
    pub fn lines(&self) -> Result<Vec<Line>, BackupError> {
        let Listing { lines, unlisted, .. } = self.listing()?;

        match unlisted.into_iter().next() {
            Some((_, error)) => Err(error),
            None => Ok(lines),
        }
    }

    /// Reads the manifest of a backup.
    ///
    /// # Errors
    /// Those of the store; or it is damaged, missing, or of a newer release.
    pub fn manifest(&self, line: &Line, backup: &BackupName) -> Result<Manifest, BackupError> {
        let (key, mut bytes) = (line.key(format_args!("{backup}{MANIFEST_SUFFIX}")), Vec::new());
        transfer(|| {
            bytes.clear();
            self.download(&key, MANIFEST_BYTES_MAX, &mut bytes, Path::new(""), &|_| {})
        })?;
        Manifest::parse(&bytes, backup, &self.location.name_of(&key))
    }

    /// Returns `None` if all backups of the line have one cluster id. This sends no request.
    pub fn mixed_line(&self, line: &Line) -> Option<MixedLine> {
        MixedLine::of(&self.location, line)
    }

    /// The backups of a line that have the state at a point, the best first, each with its manifest or why that cannot be read. If the
    /// point is after the end of the line, these are the newest ones. Each step of the iterator can send requests.
    ///
    /// Of those with the same end, the intact ones come first. A [mixed line](Store::mixed_line) gives none.
    pub fn backups_at<'a>(
        &'a self,
        line: &'a Line,
        point: Point,
    ) -> impl Iterator<Item = (&'a BackupName, Result<Manifest, BackupError>)> {
        let candidates = line.candidates(point);
        let groups = candidates.chunk_by(|one, other| one.position() == other.position()).map(<[_]>::to_vec);
        let with_manifests = Vec::from_iter(groups).into_iter().flat_map(|same_end| {
            let mut group =
                Vec::from_iter(same_end.into_iter().map(|name| (name, self.manifest(line, name))));
            group.sort_by_key(|(_, manifest)| manifest.as_ref().is_ok_and(|manifest| !manifest.is_intact()));
            group
        });

        with_manifests.filter(move |(name, manifest)| match (point, manifest) {
            (Point::TimeMs(time), Ok(manifest)) => {
                let is_newest =
                    line.backups.last().is_some_and(|newest| newest.position() == name.position());
                manifest.start_time_ms.is_none_or(|start| start <= time)
                    && (time < manifest.end_time_ms || is_newest)
            }
            _ => true,
        })
    }

    /// Downloads a backup, and compares it with its manifest. This needs no key.
    ///
    /// # Errors
    /// Those of the store; or it is damaged or missing.
    pub fn compare_hash(
        &self,
        line: &Line,
        manifest: &Manifest,
        progress: OnProgress<'_>,
    ) -> Result<(), BackupError> {
        self.compare(&line.key(&manifest.archive), &manifest.sum(), progress)
    }

    /// Downloads an archive, and unpacks it into the empty directory `into`; see [`unpack`](crate::unpack). Returns the log directory in it.
    /// The hash is compared with the manifest, or else with the name, if that is one of a backup.
    ///
    /// # Errors
    /// Those of the store and of `unpack`; or it is damaged or missing.
    pub fn unpack(
        &self,
        key: &str,
        manifest: Option<&Manifest>,
        keys: &Identities,
        into: &Path,
        progress: OnProgress<'_>,
    ) -> Result<PathBuf, BackupError> {
        let (mut file, name) =
            (tempfile::tempfile_in(into).map_err(at(Op::Open, into))?, key.rsplit('/').next());
        transfer(|| {
            file.rewind().and_then(|()| file.set_len(0)).map_err(at(Op::Write, into))?;
            let sum = self.download(
                key,
                manifest.map_or(UNPACKED_BYTES_MAX, |one| one.bytes),
                &mut file,
                into,
                progress,
            )?;
            let fits_name = name.and_then(BackupName::parse).is_none_or(|name| name.has_hash(&sum.sha256));
            if fits_name && manifest.is_none_or(|manifest| manifest.sum() == sum) {
                Ok(())
            } else {
                Err(self.other_hash(key))
            }
        })?;
        file.rewind().map_err(at(Op::Read, into))?;
        unpack(file, &self.location.name_of(key), keys, into)
    }

    /// Stores an archive as a single file of this name, without a manifest. On return it is durable, and was read back.
    ///
    /// # Errors
    /// [`BackupError::Exists`], and those of the store.
    pub fn save(&self, name: &str, archive: &Archive, progress: OnProgress<'_>) -> Result<(), BackupError> {
        if self.has(name)? {
            return Err(BackupError::Exists { name: self.location.name_of(name) });
        }
        self.put_archive(name, archive, Existing::Refuse, progress)
    }

    /// It begins a download, and ends it at the first bytes.
    pub(crate) fn has(&self, key: &str) -> Result<bool, BackupError> {
        let exists = || BackupError::Exists { name: key.to_owned() };
        match transfer(|| self.objects.get(key, &|_| {}, &mut |_| Err(exists()))) {
            Ok(()) | Err(BackupError::Exists { .. }) => Ok(true),
            Err(BackupError::Missing { .. }) => Ok(false),
            Err(error) => Err(error),
        }
    }

    pub(crate) fn put_archive(
        &self,
        key: &str,
        archive: &Archive,
        existing: Existing,
        progress: OnProgress<'_>,
    ) -> Result<(), BackupError> {
        transfer(|| {
            let mut file = File::open(archive.path()).map_err(at(Op::Open, archive.path()))?;
            progress(Progress::Begin(Task::Upload, archive.bytes()));
            self.objects.put(key, existing, &mut file, &|bytes| progress(Progress::Bytes(bytes)))
        })?;
        self.compare(key, &archive.sum, progress)
    }

    pub(crate) fn put_bytes(&self, key: &str, bytes: &[u8]) -> Result<(), BackupError> {
        transfer(|| self.objects.put(key, Existing::Replace, &mut &*bytes, &|_| {}))
    }

    /// To be called before anything relies on a backup of another run.
    pub(crate) fn sync(&self, line: &Line) -> Result<(), BackupError> {
        self.objects.sync(&line.name)
    }

    pub(crate) fn remove(&self, key: &str) -> Result<(), BackupError> {
        transfer(|| self.objects.remove(key))
    }

    fn compare(&self, key: &str, expected: &Sum, progress: OnProgress<'_>) -> Result<(), BackupError> {
        transfer(|| {
            let sum = self.download(key, expected.bytes, io::sink(), Path::new(""), progress)?;
            if sum == *expected { Ok(()) } else { Err(self.other_hash(key)) }
        })
    }

    /// `path` is the name of `to` in messages.
    fn download(
        &self,
        key: &str,
        bytes_max: u64,
        to: impl Write,
        path: &Path,
        progress: OnProgress<'_>,
    ) -> Result<Sum, BackupError> {
        let (mut to, mut left) = (Hashing::new(to), bytes_max.min(UNPACKED_BYTES_MAX));
        self.objects.get(key, &|bytes| progress(Progress::Begin(Task::Download, bytes)), &mut |bytes| {
            let too_large = || self.damaged(key, format!("it has more than {bytes_max} bytes"));
            left = left.checked_sub(bytes.len() as u64).ok_or_else(too_large)?;
            progress(Progress::Bytes(bytes.len() as u64));
            to.write_all(bytes).map_err(at(Op::Write, path))
        })?;
        Ok(to.finish())
    }

    fn other_hash(&self, key: &str) -> BackupError {
        self.damaged(key, "its SHA-256 is not that of the bytes that were written".to_owned())
    }

    fn damaged(&self, key: &str, why: String) -> BackupError {
        BackupError::Damaged { name: self.location.name_of(key), why }
    }
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Store").field(&self.location).finish()
    }
}

/// A transfer that breaks in its body begins again; single requests have their own repetitions. The way to the store may have changed the
/// bytes, so damage is believed only when it comes again.
fn transfer<T>(attempt: impl FnMut() -> Result<T, BackupError>) -> Result<T, BackupError> {
    let may_pass = |error: &BackupError| {
        matches!(error, BackupError::Request { is_permanent: false, .. } | BackupError::Damaged { .. })
    };
    repeated(may_pass, attempt)
}
