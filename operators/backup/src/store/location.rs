//! Where a store or a file is.

use super::remote_form::{looks_remote, may_have_secret};
use crate::archive::VERSION_FILE;
use crate::error::BackupError;
use crate::name::{MANIFEST_SUFFIX, is_line_name, owner};
use kraftlog_core::codecs::names::{META_PROPERTIES, METADATA_PARTITION_DIR};
use std::ffi::OsStr;
use std::fmt;
use std::path::{Path, PathBuf};

const FILE_ENDINGS: [&str; 16] = [
    ".tar.gz",
    ".tgz",
    ".tar",
    ".age",
    ".tar.zst",
    ".tzst",
    ".tar.xz",
    ".txz",
    ".tar.bz2",
    ".tbz",
    ".tbz2",
    ".tar.lz4",
    ".tar.lz",
    ".tar.lzma",
    ".zip",
    ".7z",
];

/// A path of this machine, or a key in a bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Location {
    /// A folder, or a file.
    Local(PathBuf),
    /// `s3://bucket/prefix`
    S3 {
        /// The name of the bucket.
        bucket: String,
        /// Without a slash at its ends. It can be empty.
        prefix: String,
    },
}

impl Location {
    /// Takes `s3://bucket/prefix`, or a path.
    ///
    /// # Errors
    /// [`BackupError::Location`] for another kind of URL.
    pub fn parse(text: &Path) -> Result<Location, BackupError> {
        let url =
            text.to_str().and_then(|text| text.split_once("://")).filter(|(scheme, _)| !scheme.contains('/'));
        // With one slash, the backups would stay on this machine, in a folder `s3:`.
        let url =
            url.or(text.to_string_lossy().to_ascii_lowercase().starts_with("s3:").then_some(("s3", "")));
        let Some((scheme, rest)) = url else { return Ok(Location::Local(text.to_path_buf())) };
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let is_bucket = !bucket.is_empty()
            && bucket.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
        if !scheme.eq_ignore_ascii_case("s3") || !is_bucket {
            // The rest may have a password.
            let why =
                "a store is a folder or s3://BUCKET/PREFIX; name another server of S3 in AWS_ENDPOINT_URL";
            return Err(BackupError::Location { name: format!("{scheme}://..."), why });
        }
        Ok(Location::S3 { bucket: bucket.to_owned(), prefix: prefix.trim_matches('/').to_owned() })
    }

    /// True for a bucket, and for a folder that has lines or is one, whatever else it has. Another folder with backups is a store, too,
    /// unless it has a metadata log, or has a `meta.properties` and no manifest.
    pub fn is_store(&self) -> bool {
        let Location::Local(path) = self else { return self.split_file().is_none() };
        let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
        let mut names = entries.filter_map(|entry| entry.file_name().into_string().ok());

        let is_line = || real_path(path).file_name().and_then(OsStr::to_str).is_some_and(is_line_name);
        let counts = |name: &str| match file_of_node(path) {
            None => true,
            Some(file) => is_line() || (file.ends_with(META_PROPERTIES) && name.ends_with(MANIFEST_SUFFIX)),
        };
        names.any(|name| is_line_name(&name) || (owner(&name).is_some() && counts(&name)))
    }

    /// Refuses to read a store that may be the directory of a node, too. A backup that was unpacked there is only a part of the store.
    pub(crate) fn refuse_if_ambiguous(&self) -> Result<(), BackupError> {
        let Location::Local(path) = self else { return Ok(()) };
        let log = path.join(METADATA_PARTITION_DIR);

        if log.exists() && !path.join(VERSION_FILE).exists() {
            return Err(BackupError::StoreWithLog { store: path.clone(), log });
        }
        Ok(())
    }

    /// For what is or would be one file: the place that has it, and its name there.
    pub fn split_file(&self) -> Option<(Location, String)> {
        match self {
            Location::Local(path) => {
                let name = path
                    .file_name()?
                    .to_str()
                    .filter(|name| path.is_file() || (has_archive_ending(name) && !path.is_dir()))?;
                Some((Location::Local(kraftlog_core::io::disk::parent(path)), name.to_owned()))
            }
            Location::S3 { bucket, prefix } => {
                let (prefix, name) = prefix.rsplit_once('/').unwrap_or(("", prefix));
                has_archive_ending(name).then(|| {
                    (Location::S3 { bucket: bucket.clone(), prefix: prefix.to_owned() }, name.to_owned())
                })
            }
        }
    }

    /// The path or URL of something in it.
    pub fn name_of(&self, key: &str) -> String {
        match self {
            _ if key.is_empty() => self.to_string(),
            Location::Local(path) => path.join(key).display().to_string(),
            Location::S3 { .. } => format!("{self}/{key}"),
        }
    }

    /// True for a path of this machine that other programs take for a remote place, such as `host:/srv/kafka` or `s3//bucket`. Ask
    /// before the path is made absolute.
    pub fn looks_remote(&self) -> bool {
        matches!(self, Location::Local(path) if looks_remote(&path.to_string_lossy()))
    }

    /// Refuses a target that [looks remote](Location::looks_remote), unless its folder exists.
    ///
    /// # Errors
    /// [`BackupError::Location`].
    pub fn refuse_if_mistaken_for_remote(&self) -> Result<(), BackupError> {
        let Location::Local(path) = self else { return Ok(()) };
        let folder = if self.split_file().is_some() { path.parent() } else { Some(path.as_path()) };
        if !self.looks_remote() || folder.is_some_and(Path::is_dir) {
            return Ok(());
        }

        let name = Some(self.to_string()).filter(|name| !may_have_secret(name));
        let why = if path.is_absolute() {
            "it has a URL in it, but is a path of this machine; name s3://BUCKET/PREFIX alone, or create this folder first"
        } else {
            "it looks like a place on another machine, but the backups would stay on this one; name s3://BUCKET/PREFIX or a mounted \
            folder. If you mean a path of this machine, write ./ before it"
        };
        Err(BackupError::Location { name: name.unwrap_or_else(|| "the target".to_owned()), why })
    }

    /// Refuses a place to which the backups of `dir` must not go.
    ///
    /// # Errors
    /// [`BackupError::Location`], or [`BackupError::InLogDir`] for a new place in the directory of another node.
    pub fn refuse_as_target(&self, dir: &Path) -> Result<(), BackupError> {
        self.refuse_if_mistaken_for_remote()?;

        let refused = |why| Err(BackupError::Location { name: self.to_string(), why });
        if self.to_string().trim_end_matches('/').rsplit('/').next().is_some_and(is_line_name) {
            return refused("it is one line of a store; name the store, which chooses the line");
        }
        let Location::Local(path) = self else { return Ok(()) };
        let (path, dir) = (real_path(path), real_path(dir));
        // Kafka does not start with a foreign folder in a log directory.
        if path.starts_with(dir) {
            return refused("it is in a log directory; name a place outside of it, best on another disk");
        }

        // A file that somebody has saved in or above a store must not stop its backups.
        match path.ancestors().find_map(file_of_node) {
            Some(found) if !self.is_store() => Err(BackupError::InLogDir { name: self.to_string(), found }),
            _ => Ok(()),
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Location::Local(path) => path.display().fmt(f),
            Location::S3 { bucket, prefix } if prefix.is_empty() => write!(f, "s3://{bucket}"),
            Location::S3 { bucket, prefix } => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

/// True for the name of an archive, also of one that cannot be read here.
pub fn has_archive_ending(name: &str) -> bool {
    FILE_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// What makes a folder look like a log directory.
fn file_of_node(dir: &Path) -> Option<PathBuf> {
    [METADATA_PARTITION_DIR, META_PROPERTIES].iter().map(|name| dir.join(name)).find(|path| path.exists())
}

/// Without links, as far as it exists.
fn real_path(path: &Path) -> PathBuf {
    let path = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
    let real = |above: &Path| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?));
    path.ancestors().find_map(real).unwrap_or_else(|| path.clone())
}
