//! Chooses the log of an archive by the paths of its files. No I/O.
//!
//! An archive with several metadata logs is refused, because its paths do not show which one is current. Only the old logs in the
//! folders that kraftlog makes inside a log directory are passed over.
//!
//! A folder with a name such as `metadata-20261228` looks like a partition of the topic `metadata`, so the segments directly in it are skipped.

use crate::error::ArchiveFault;
use kraftlog_core::codecs::names::{METADATA_PARTITION_DIR, Name, PartitionDir, QUORUM_STATE};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The observer makes its backups in this folder of its copy.
const WORK_DIR: &str = ".backup";
const INNER_ENDINGS: [&str; 4] = [".tar", ".tar.gz", ".tgz", ".age"];
/// The paths of files that are skipped have no other limits.
const SKIPPED_MAX: usize = 1000;
const PATH_BYTES_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct Logs {
    unpacked: BTreeSet<Log>,
    /// The folders with a file that only a metadata log has.
    with_metadata: BTreeSet<PathBuf>,
    /// Those of them that were skipped, because their names are like those of partitions.
    skipped: BTreeSet<PathBuf>,
    inner_archive: Option<PathBuf>,
}

/// The least one is the best.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Log {
    own_folders: usize,
    /// Its folder has another name than Kafka's, and is `dir`.
    is_renamed: bool,
    depth: usize,
    dir: PathBuf,
}

impl Logs {
    pub(super) fn add_unpacked(&mut self, file: &Path) {
        let (name, folder) = (last_name(file), folder_of(file));

        if is_only_in_metadata_log(name) {
            self.with_metadata.insert(folder.to_path_buf());
        }
        if INNER_ENDINGS.iter().any(|ending| name.ends_with(ending)) {
            self.inner_archive.get_or_insert_with(|| file.to_path_buf());
        }
        if is_log_file(name) {
            let is_renamed = last_name(folder) != METADATA_PARTITION_DIR;
            let dir = if is_renamed { folder } else { folder_of(folder) };
            let depth = dir.components().count();
            self.unpacked.insert(Log {
                own_folders: own_folders(dir),
                is_renamed,
                depth,
                dir: dir.to_path_buf(),
            });
        }
    }

    /// For a file in a folder for which [`is_topic_dir`] is true.
    pub(super) fn add_skipped(&mut self, file: &Path) {
        let folder = folder_of(file);
        let is_set_aside = PartitionDir::parse(last_name(folder)).is_some_and(|dir| dir.state.is_set_aside());
        let has_room = self.skipped.len() < SKIPPED_MAX && folder.as_os_str().len() <= PATH_BYTES_MAX;

        if is_only_in_metadata_log(last_name(file)) && !is_set_aside && has_room {
            self.skipped.insert(folder.to_path_buf());
        }
    }

    /// The path of the log directory in the archive.
    pub(super) fn only_one(&self) -> Result<&Path, ArchiveFault> {
        let Some(best) = self.unpacked.first() else { return Err(self.why_none()) };

        // A folder with nothing but segments may be a copy of a partition, such as `orders-0.bak`.
        let may_be_metadata = |log: &&Log| {
            !log.is_renamed
                || self.with_metadata.contains(&log.dir)
                || last_name(&log.dir).starts_with(METADATA_PARTITION_DIR)
                || (best.is_renamed && log.depth == best.depth)
        };
        let is_passed_over = |dir: &Path| {
            dir.strip_prefix(&best.dir)
                .is_ok_and(|below| below.as_os_str().is_empty() || own_folders(below) > 0)
        };

        let mut others =
            self.unpacked.iter().filter(may_be_metadata).map(|log| &log.dir).chain(&self.skipped);
        match others.find(|dir| !is_passed_over(dir)) {
            Some(other) => Err(ArchiveFault::SeveralLogs(shown(&best.dir), shown(other))),
            None => Ok(&best.dir),
        }
    }

    fn why_none(&self) -> ArchiveFault {
        match (self.skipped.first(), &self.inner_archive) {
            (Some(folder), _) => ArchiveFault::SkippedLog(folder.clone()),
            (None, Some(archive)) => ArchiveFault::InnerArchive(archive.clone()),
            (None, None) => ArchiveFault::NoLog,
        }
    }
}

/// True for a segment and a snapshot.
pub(super) fn is_log_file(name: &str) -> bool {
    matches!(Name::parse(name), Name::Segment(_) | Name::Checkpoint { .. })
}

/// A copy such as `__cluster_metadata-0-2026-12-28` has the form of a partition, but is none.
pub(super) fn is_topic_dir(name: &str) -> bool {
    PartitionDir::parse(name)
        .is_some_and(|dir| dir.state.is_set_aside() || !name.starts_with(METADATA_PARTITION_DIR))
}

/// A name that is not UTF-8 is none of Kafka's.
pub(super) fn last_name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

fn is_only_in_metadata_log(name: &str) -> bool {
    name == QUORUM_STATE || matches!(Name::parse(name), Name::Checkpoint { .. })
}

fn folder_of(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

/// They have the old files of a restore or a repair, and the earlier states of an observer.
fn own_folders(path: &Path) -> usize {
    let names = path.iter().filter_map(|name| name.to_str());
    names.filter(|name| name.starts_with("kraftlog.") || *name == WORK_DIR).count()
}

fn shown(dir: &Path) -> PathBuf {
    if dir.as_os_str().is_empty() { PathBuf::from(".") } else { dir.to_path_buf() }
}
