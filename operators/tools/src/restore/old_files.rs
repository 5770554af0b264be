//! The old files of a controller that was restored in place. They are kept until the operator removes them.

use super::copy::read_directory;
use super::dirs::{RestoreDirs, is_interrupted};
use super::error::RestoreError;
use super::reach::may_end_after;
use crate::offline::history::EPOCH_DISTANCE;
use crate::offline::{NodeReport, relation};
use crate::plan_id::PlanId;
use kraftlog_io::atomic::create_dir_durably;
use kraftlog_io::disk::remove_tree;
use kraftlog_io::{Disk, IoError};
use std::path::{Path, PathBuf};

/// Directories with the old files of the node, with a number.
pub(super) const OLD_DIR: &str = "kraftlog.old-";

/// Why the old files may be the only good copy of some records.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum OldFilesRisk {
    /// [`old_files_risk`] does not return this, because it shows no loss.
    #[error("no controller has led the restored log in {} yet", dir.display())]
    NotLed { dir: PathBuf },
    #[error("the restored log in {} is damaged or missing", dir.display())]
    Unsound { dir: PathBuf },
    /// Also if the restored log no longer shows from which copy it has come.
    #[error("{} may have records that the restored log lacks", old.display())]
    MayHaveMoreRecords { old: PathBuf },
}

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

/// The id of the plan to remove the old files: it changes with their names and lengths. `None` if there are none.
///
/// # Errors
/// Those of the disk.
pub async fn old_files_id(disk: &dyn Disk, dir: &Path) -> Result<Option<PlanId>, RestoreError> {
    let mut folders = Vec::new();
    for old in old_files(disk, dir).await? {
        let entries = disk.list(&old).await?;
        let files =
            std::collections::BTreeMap::from_iter(entries.into_iter().map(|entry| (entry.name, entry.len)));
        folders.push((old.file_name().map(ToOwned::to_owned), files));
    }
    Ok((!folders.is_empty()).then(|| PlanId::of(&folders)))
}

/// `None` if nothing is lost with the old files: the restored log is sound, and has all their records. The node may be running.
///
/// # Errors
/// Those of the disk; [`RestoreError::Interrupted`].
pub async fn old_files_risk(disk: &dyn Disk, dir: &Path) -> Result<Option<OldFilesRisk>, RestoreError> {
    refuse_interrupted(disk, dir).await?;
    let all_old = old_files(disk, dir).await?;
    if all_old.is_empty() {
        return Ok(None);
    }

    let restored = read_directory(disk, dir).await?.report;
    if restored.log.is_none() || restored.doubts().any(|doubt| doubt.forbids_start()) {
        return Ok(Some(OldFilesRisk::Unsound { dir: dir.to_path_buf() }));
    }

    for old in all_old {
        if !has_all_records(disk, &restored, &read_directory(disk, &old).await?.report).await? {
            return Ok(Some(OldFilesRisk::MayHaveMoreRecords { old }));
        }
    }
    Ok(None)
}

/// Removes the old files that restores have kept, whatever they have: ask [`old_files_risk`] first. The node may be running. Returns what
/// was removed.
///
/// # Errors
/// [`RestoreError::Interrupted`]: an unfinished restore still needs them.
pub async fn discard_old_files(disk: &dyn Disk, dir: &Path) -> Result<Vec<PathBuf>, RestoreError> {
    refuse_interrupted(disk, dir).await?;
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

async fn refuse_interrupted(disk: &dyn Disk, dir: &Path) -> Result<(), RestoreError> {
    if is_interrupted(disk, dir).await? {
        return Err(RestoreError::Interrupted { dir: dir.to_path_buf() });
    }
    Ok(())
}

/// True if the restore that has replaced `old` began with a copy that was at least as new.
async fn has_all_records(disk: &dyn Disk, restored: &NodeReport, old: &NodeReport) -> Result<bool, IoError> {
    let old_epoch = old.history.position().0;
    // With a greater distance, another restore lies between, and the log no longer shows the copy of that one.
    let restore = restored.history.restores().into_iter().find(|restore| {
        restore.epoch > old_epoch && restore.copy_epoch.0.saturating_sub(old_epoch.0) < EPOCH_DISTANCE
    });
    if restore.is_none_or(|restore| may_end_after(old, (restore.copy_epoch, restore.copy_end))) {
        return Ok(false);
    }

    Ok(relation(disk, restored, old, &|_| {}).await?.is_none_or(|both| both.relation.may_be_one_history()))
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
