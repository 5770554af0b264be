//! From a path or a configuration to the directories of a node, and who uses them.

use kraftlog_codecs::names::{self, Name};
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{DirLock, Disk, IoError, IoErrorKind, LockError, LockHolder, Op, disk};
use std::io;
use std::path::{Path, PathBuf};

/// The directories of one node, or a copy of them.
#[derive(Debug, Clone)]
pub struct Target {
    path: PathBuf,
    config: Option<NodeConfig>,
    has_all_dirs: bool,
    /// See [`Place::compared_dirs`]. `None` means the directory itself.
    compared_dirs: Option<Vec<PathBuf>>,
}

impl Target {
    /// A log directory, its `__cluster_metadata-0`, or a copy of one of them.
    pub fn dir(path: impl Into<PathBuf>) -> Target {
        Target { path: path.into(), config: None, has_all_dirs: false, compared_dirs: None }
    }

    /// All log directories of a node. They are also compared with its configuration.
    pub fn node(config: NodeConfig) -> Target {
        let target = Target::dir(config.metadata_dir()).with_partitions_of(&config);
        Target { config: Some(config), has_all_dirs: true, ..target }
    }

    /// The same, without the log directories that have only topics. Their partitions are still compared with the log.
    pub fn metadata_dir(config: NodeConfig) -> Target {
        Target { has_all_dirs: false, ..Target::node(config) }
    }

    /// Also compares the log with the partitions in the other log directories of this node.
    pub(crate) fn with_partitions_of(self, config: &NodeConfig) -> Target {
        Target { compared_dirs: Some(config.all_dirs()), ..self }
    }
}

/// Where the files of a target are.
#[derive(Debug, Clone)]
pub struct Place {
    /// The metadata directory, which has `meta.properties` and `.lock`. For a partition directory with another name, it is that directory.
    pub home: PathBuf,
    /// The partition directory, which has segments and snapshots. It may be missing.
    pub part_dir: PathBuf,
    /// All log directories, sorted.
    pub dirs: Vec<PathBuf>,
    /// The log directories whose partitions are compared with the log.
    pub(crate) compared_dirs: Vec<PathBuf>,
    pub(crate) config: Option<NodeConfig>,
    /// The caller has named the partition directory, so there may be no identity.
    pub(crate) is_log_only: bool,
}

impl Place {
    /// Finds the directories.
    ///
    /// # Errors
    /// Those of the disk, also for a directory without configuration that does not exist.
    pub async fn of(disk: &dyn Disk, target: &Target) -> Result<Place, IoError> {
        let Target { path, config, has_all_dirs, compared_dirs } = target.clone();
        let entries = if config.is_some() { Vec::new() } else { disk.list(&path).await? };
        let named = part_dir_named(&path);
        let is_log = |name: &str| {
            matches!(Name::parse(name), Name::Segment(_) | Name::Checkpoint { .. } | Name::QuorumState)
        };
        let is_log_only = config.is_none()
            && (named.is_some() || entries.iter().any(|entry| is_log(&entry.name)))
            && entries.iter().all(|entry| entry.name != names::METADATA_PARTITION_DIR);
        let (home, part_dir) = if is_log_only {
            named.map_or((path.clone(), path), |part_dir| (disk::parent(&part_dir), part_dir))
        } else {
            (path.clone(), path.join(names::METADATA_PARTITION_DIR))
        };
        let dirs =
            config.as_ref().filter(|_| has_all_dirs).map_or_else(|| vec![home.clone()], NodeConfig::all_dirs);
        let compared_dirs =
            if is_log_only { Vec::new() } else { compared_dirs.unwrap_or_else(|| dirs.clone()) };
        Ok(Place { home, part_dir, dirs, compared_dirs, config, is_log_only })
    }

    /// A folder with segments or snapshots.
    pub(crate) fn of_folder(dir: &Path) -> Place {
        let home = part_dir_named(dir).map_or(dir.to_path_buf(), |named| disk::parent(&named));
        Place {
            dirs: vec![home.clone()],
            compared_dirs: Vec::new(),
            home,
            part_dir: dir.to_path_buf(),
            config: None,
            is_log_only: true,
        }
    }

    /// Returns the process that uses the metadata directory. The locks are those of this machine, whatever the disk is; see also
    /// [`Disk::lock_holder`].
    ///
    /// # Errors
    /// The lock cannot be asked, so a node may run.
    pub fn holder(&self) -> Result<Option<LockHolder>, IoError> {
        DirLock::probe(&self.home)
    }

    pub(crate) fn refuse_if_locked(&self, disk: &dyn Disk) -> Result<(), LockError> {
        for dir in &self.dirs {
            match disk.lock_holder(dir) {
                Ok(Some(LockHolder { pid, this_process })) => {
                    return Err(LockError::Locked { path: dir.clone(), holder_pid: pid, this_process });
                }
                Err(error) if error.kind() != IoErrorKind::NotFound => return Err(LockError::Io(error)),
                _ => {}
            }
        }
        Ok(())
    }

    /// True if the partition directory exists. A link without a target is an error: the log is somewhere, but cannot be read.
    pub(crate) async fn has_log(&self, disk: &dyn Disk) -> Result<bool, IoError> {
        if disk.stat(&self.part_dir).await?.is_some() {
            return Ok(true);
        }
        // What is wrong with the directory above is found with its identity.
        if disk
            .list(&self.home)
            .await
            .unwrap_or_default()
            .iter()
            .any(|entry| entry.name == names::METADATA_PARTITION_DIR)
        {
            let cause = io::Error::other(
                "it is a link whose target does not exist; mount its disk, or correct the link",
            );
            return Err(IoError::new(Op::Open, &self.part_dir, cause));
        }
        Ok(false)
    }
}

/// The path with the name of the partition directory at its end. The lock is in the directory above, also if `path` is `.` or a link.
/// A file is none, whatever its name: a disk can show an archive as a directory, and the files beside it do not belong to it.
fn part_dir_named(path: &Path) -> Option<PathBuf> {
    [path.to_path_buf(), real_path(path)]
        .into_iter()
        .find(|path| path.ends_with(names::METADATA_PARTITION_DIR) && !path.is_file())
}

/// The path without links, if it exists on this machine.
pub(crate) fn real_path(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_path_buf())
}
