//! The old files of a controller that was restored in place. They are kept until the operator removes them.

use super::dirs::{RestoreDirs, is_interrupted};
use super::error::RestoreError;
use kraftlog_io::atomic::create_dir_durably;
use kraftlog_io::disk::remove_tree;
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};

/// Directories with the old files of the node, with a number.
const OLD_DIR: &str = "kraftlog.old-";

/// The directories with old files in a log directory, oldest first.
///
/// # Errors
/// Those of the disk.
pub async fn old_files(disk: &dyn Disk, dir: &Path) -> Result<Vec<PathBuf>, RestoreError> {
    let part = RestoreDirs::new(dir).part;
    if disk.stat(&part).await?.is_none() {
        return Ok(Vec::new());
    }
    let numbers = old_numbers(disk, &part).await?;
    Ok(numbers.into_iter().map(|number| old_dir(&part, number)).collect())
}

/// Removes the old files that restores have kept. The node may be running. Returns what was removed.
///
/// # Errors
/// [`RestoreError::Interrupted`]: an unfinished restore still needs them.
pub async fn discard_old_files(disk: &dyn Disk, dir: &Path) -> Result<Vec<PathBuf>, RestoreError> {
    if is_interrupted(disk, dir).await? {
        return Err(RestoreError::Interrupted { dir: dir.to_path_buf() });
    }
    let old = old_files(disk, dir).await?;
    for dir in &old {
        remove_tree(disk, dir).await?;
    }
    if !old.is_empty() {
        disk.sync_dir(&RestoreDirs::new(dir).part).await?;
    }
    Ok(old)
}

/// The newest directory with old files in a partition directory.
pub(super) async fn newest_old_dir(disk: &dyn Disk, part: &Path) -> Result<Option<PathBuf>, IoError> {
    Ok(old_numbers(disk, part).await?.last().map(|number| old_dir(part, *number)))
}

/// Creates the next directory for old files.
pub(super) async fn new_old_dir(disk: &dyn Disk, part: &Path) -> Result<PathBuf, IoError> {
    let number = old_numbers(disk, part).await?.last().map_or(1, |last| last + 1);
    let dir = old_dir(part, number);
    create_dir_durably(disk, &dir).await?;
    Ok(dir)
}

fn old_dir(part: &Path, number: u32) -> PathBuf {
    part.join(format!("{OLD_DIR}{number}"))
}

/// The numbers of the directories with old files, in order.
async fn old_numbers(disk: &dyn Disk, part: &Path) -> Result<Vec<u32>, IoError> {
    let entries = disk.list(part).await?;
    let number = |name: &str| name.strip_prefix(OLD_DIR)?.parse().ok();
    let mut numbers: Vec<u32> = entries.iter().filter_map(|entry| number(&entry.name)).collect();
    numbers.sort_unstable();
    Ok(numbers)
}
