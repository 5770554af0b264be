//! The folders in which repairs keep old bytes, one for each repair.
//!
//! The journal is written last and removed first. So a folder without one belongs to a repair that has changed nothing, or that
//! was undone.

use super::error::RepairError;
use super::journal::{Step, short_name};
use super::transfer::{TEMPORARY, Transfer};
use crate::files::steps::remove_tree;
use crate::offline::place::{Place, real_path};
use kraftlog_codecs::crc::crc32c;
use kraftlog_io::{Disk, EntryKind, IoError, disk};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub(super) const JOURNAL: &str = "journal";

#[derive(Debug, Clone)]
pub(super) struct Store {
    pub(super) place: Place,
    /// The directory with the folders.
    pub(super) dir: PathBuf,
    /// Their names are this and a number.
    prefix: String,
}

impl Store {
    pub(super) async fn new(
        disk: &dyn Disk,
        place: Place,
        keep_in: Option<&Path>,
    ) -> Result<Store, RepairError> {
        let Some(dir) = keep_in else {
            return Ok(Store { dir: place.part_dir.clone(), place, prefix: "kraftlog.repair-".to_owned() });
        };
        // A broker does not start with an unknown directory in a log directory.
        let is_inside = place.dirs.iter().any(|log_dir| real_path(dir).starts_with(real_path(log_dir)));
        if is_inside || disk.stat(dir).await?.is_none_or(|entry| entry.kind != EntryKind::Dir) {
            return Err(RepairError::WrongKeepDir { dir: dir.to_path_buf() });
        }
        // Several nodes may use the directory.
        let node = crc32c(real_path(&place.home).as_os_str().as_encoded_bytes());
        Ok(Store { place, dir: dir.to_path_buf(), prefix: format!("kraftlog.repair-{node:08x}-") })
    }

    pub(super) fn is_outside(&self) -> bool {
        self.dir != self.place.part_dir
    }

    /// By their numbers. The newest has the highest one.
    pub(super) async fn folders(&self, disk: &dyn Disk) -> Result<BTreeMap<u32, PathBuf>, IoError> {
        let entries =
            if disk.stat(&self.dir).await?.is_some() { disk.list(&self.dir).await? } else { Vec::new() };
        let dirs = entries.iter().filter(|entry| entry.kind == EntryKind::Dir);
        Ok(dirs
            .filter_map(|entry| {
                Some((entry.name.strip_prefix(&self.prefix)?.parse().ok()?, self.dir.join(&entry.name)))
            })
            .collect())
    }

    pub(super) async fn next_folder(&self, disk: &dyn Disk) -> Result<PathBuf, IoError> {
        let number = self.folders(disk).await?.last_key_value().map_or(1, |(last, _)| last.saturating_add(1));
        Ok(self.dir.join(format!("{}{number}", self.prefix)))
    }

    pub(super) fn kept_file(&self, folder: &Path, step: &Step) -> PathBuf {
        folder.join(format!("{}.bytes", short_name(&self.place, &step.path)))
    }

    /// An interrupted repair may have changed a name without its sync. The next plan sees the new file, and so has no step for it.
    pub(super) async fn sync_earlier_changes(&self, disk: &dyn Disk) -> Result<(), IoError> {
        if !self.folders(disk).await?.is_empty() {
            for dir in self.place.dirs.iter().chain([&self.place.part_dir]) {
                disk.sync_dir(dir).await?;
            }
        }
        Ok(())
    }

    /// Removes what interrupted work has left. The caller has the locks.
    pub(super) async fn clean_up(&self, transfer: Transfer<'_>) -> Result<(), IoError> {
        for folder in self.folders(transfer.disk).await?.values() {
            if transfer.disk.stat(&folder.join(JOURNAL)).await?.is_none() {
                remove_folder(transfer, folder).await?;
            }
        }
        for dir in self.place.dirs.iter().chain([&self.place.part_dir]) {
            if transfer.disk.stat(&dir.join(TEMPORARY)).await?.is_some() {
                transfer.remove(&dir.join(TEMPORARY)).await?;
            }
        }
        Ok(())
    }
}

pub(super) async fn remove_folder(transfer: Transfer<'_>, folder: &Path) -> Result<(), IoError> {
    transfer.remove(&folder.join(JOURNAL)).await?;
    remove_tree(transfer.disk, folder).await?;
    transfer.disk.sync_dir(&disk::parent(folder)).await
}

/// Finds links and other entries that are no regular files. It lists each directory once.
#[derive(Default)]
pub(super) struct FileKinds {
    irregular: BTreeMap<PathBuf, BTreeSet<PathBuf>>,
}

impl FileKinds {
    /// An undo could not bring a link back, and root must not follow one that another user has made.
    pub(super) async fn require_regular(&mut self, disk: &dyn Disk, path: &Path) -> Result<(), RepairError> {
        let dir = disk::parent(path);
        if !self.irregular.contains_key(&dir) {
            let others = disk.list(&dir).await?.into_iter().filter(|entry| entry.kind != EntryKind::File);
            self.irregular.insert(dir.clone(), others.map(|entry| entry.name.into()).collect());
        }
        if path.file_name().is_some_and(|name| self.irregular[&dir].contains(Path::new(name))) {
            return Err(RepairError::NotAFile { path: path.to_path_buf() });
        }
        Ok(())
    }
}
