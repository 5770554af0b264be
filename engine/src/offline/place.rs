//! From a path or a configuration to the directories of a node, and who uses them.

use crate::node::NodeConfig;
use kraftlog_codecs::names::{self, Name};
use kraftlog_io::{DirLock, Disk, IoError, IoErrorKind, LockError, disk};
use std::path::{Path, PathBuf};

/// The directories of one node, or a copy of them.
#[derive(Debug, Clone)]
pub struct Target {
    path: PathBuf,
    config: Option<NodeConfig>,
}

impl Target {
    /// A log directory, its `__cluster_metadata-0`, or a copy of one of them.
    pub fn dir(path: impl Into<PathBuf>) -> Target {
        Target { path: path.into(), config: None }
    }

    /// All log directories of a node. They are also compared with its configuration.
    pub fn node(config: NodeConfig) -> Target {
        Target { path: config.metadata_dir().to_path_buf(), config: Some(config) }
    }
}

/// Where the files of a target are.
#[derive(Debug, Clone)]
pub(crate) struct Place {
    /// The metadata directory. For a partition directory with another name, it is that directory.
    pub(crate) home: PathBuf,
    pub(crate) part_dir: PathBuf,
    /// All log directories, sorted.
    pub(crate) dirs: Vec<PathBuf>,
    pub(crate) config: Option<NodeConfig>,
    /// The caller has named the partition directory, so there may be no identity.
    pub(super) is_log_only: bool,
}

impl Place {
    pub(crate) async fn of(disk: &dyn Disk, target: &Target) -> Result<Place, IoError> {
        let Target { path, config } = target.clone();
        let entries = if config.is_some() { Vec::new() } else { disk.list(&path).await? };
        let is_log = |name: &str| {
            matches!(Name::parse(name), Name::Segment(_) | Name::Checkpoint { .. } | Name::QuorumState)
        };
        let is_log_only = entries.iter().any(|entry| is_log(&entry.name))
            && entries.iter().all(|entry| entry.name != names::METADATA_PARTITION_DIR);
        let (home, part_dir) = if is_log_only {
            // The lock is in the directory above, also if the path is `.` or a link.
            let named = [path.clone(), real_path(&path)]
                .into_iter()
                .find(|path| path.ends_with(names::METADATA_PARTITION_DIR));
            named.map_or((path.clone(), path), |part_dir| (disk::parent(&part_dir), part_dir))
        } else {
            (path.clone(), path.join(names::METADATA_PARTITION_DIR))
        };
        let dirs = config.as_ref().map_or_else(|| vec![home.clone()], NodeConfig::all_dirs);
        Ok(Place { home, part_dir, dirs, config, is_log_only })
    }

    /// The locks are those of this machine, whatever the disk is.
    pub(crate) fn refuse_if_locked(&self) -> Result<(), LockError> {
        for dir in &self.dirs {
            match DirLock::probe(dir) {
                Ok(Some(holder)) => {
                    let (path, this_process) = (dir.clone(), holder.this_process);
                    return Err(LockError::Locked { path, holder_pid: holder.pid, this_process });
                }
                Err(error) if error.kind() != IoErrorKind::NotFound => return Err(LockError::Io(error)),
                _ => {}
            }
        }
        Ok(())
    }
}

/// The path without links, if it exists on this machine.
pub(crate) fn real_path(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_path_buf())
}
