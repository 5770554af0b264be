//! The directories that a restore uses, and what they say about one that was interrupted.

use kraftlog_codecs::names;
use kraftlog_core::internal::{JOINING_IDENTITY, RESTORE_MARKS, RESTORE_STAGE_DIR};
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};

/// With the id of a broker, the name of its instructions. That is the only file that it needs of the restored log.
pub const BROKER_FILE_PREFIX: &str = "kraftlog.fit-";

/// The directories of one restore.
pub(super) struct RestoreDirs {
    /// The log directory.
    pub(super) home: PathBuf,
    /// `__cluster_metadata-0` in it.
    pub(super) part: PathBuf,
    /// The new log directory.
    pub(super) stage: PathBuf,
}

impl RestoreDirs {
    pub(super) fn new(home: &Path) -> RestoreDirs {
        let part = home.join(names::METADATA_PARTITION_DIR);
        RestoreDirs { home: home.to_path_buf(), stage: part.join(RESTORE_STAGE_DIR), part }
    }

    pub(super) fn identity(&self) -> PathBuf {
        self.home.join(names::META_PROPERTIES)
    }

    pub(super) fn staged_identity(&self) -> PathBuf {
        self.stage.join(names::META_PROPERTIES)
    }
}

/// True if a restore of this log directory stopped while it moved files. The directory cannot be used before
/// [`finish_interrupted`](crate::restore::finish_interrupted).
///
/// # Errors
/// Those of the disk.
pub async fn is_interrupted(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    let dirs = RestoreDirs::new(dir);
    for name in RESTORE_MARKS {
        if disk.stat(&dirs.part.join(name)).await?.is_some() {
            return Ok(true);
        }
    }
    // With the old identity still in place, the old files are, too. Then the new log is not used.
    Ok(disk.stat(&dirs.staged_identity()).await?.is_some() && disk.stat(&dirs.identity()).await?.is_none())
}

/// True if a restore of this log directory stopped before its new log was complete. The next one begins again.
///
/// # Errors
/// Those of the disk.
pub async fn is_incomplete(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    Ok(disk.stat(&RestoreDirs::new(dir).stage).await?.is_some() && !is_interrupted(disk, dir).await?)
}

/// True if a broker stopped while it moved files to join a restored cluster, or to undo that. `dir` is its metadata directory. It has no
/// `meta.properties` until the join is finished or undone.
///
/// # Errors
/// Those of the disk.
pub async fn is_join_interrupted(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    Ok(disk.stat(&dir.join(JOINING_IDENTITY)).await?.is_some())
}
