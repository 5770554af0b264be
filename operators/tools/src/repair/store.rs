//! The folders in which repairs keep old bytes, one for each repair.
//!
//! The journal is written last and removed first. So a folder without one belongs to a repair that has changed nothing, or that
//! was undone.
//!
//! A folder is named `kraftlog.repair-N`. N counts from 1, and is one more than the highest number among the existing folders.
//! With `--keep-in DIR`, the folder is in DIR, and its name is `kraftlog.repair-PATH-NODE.CLUSTER.DIRECTORY-N`. PATH is the
//! CRC-32C of the metadata directory's path, and CLUSTER is the CRC-32C of the cluster id. NODE and DIRECTORY are the node id
//! and the directory id. An id that is not known is empty. kraftlog also reads names without the three ids.

use super::error::RepairError;
use super::journal::{Journal, NodeFiles, Step, node_files, short_name};
use super::owner::{Owner, had_identity, has_files};
use super::transfer::{TEMPORARY, Transfer};
use super::view::View;
use crate::offline::NodeReport;
use crate::offline::judge::identity::Ids;
use crate::offline::place::{Place, real_path};
use kraftlog_codecs::crc::crc32c;
use kraftlog_codecs::names;
use kraftlog_core::internal::small_file;
use kraftlog_core::node::NodeConfig;
use kraftlog_io::disk::remove_tree;
use kraftlog_io::{Disk, EntryKind, IoError, IoErrorKind, disk};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub(super) const JOURNAL: &str = "journal";
/// Enough for 100,000 files.
pub(super) const JOURNAL_BYTES_MAX: usize = 32 << 20;

#[derive(Debug, Clone)]
pub(super) struct Store {
    pub(super) place: Place,
    /// The directory with the folders.
    pub(super) dir: PathBuf,
    /// Their names are this, the owner if the directory is outside, and a number.
    prefix: String,
    /// What `meta.properties` says now. It is only read if the directory is outside.
    ids: Ids,
}

struct Folder {
    path: PathBuf,
    number: u32,
    /// From its name.
    owner: Option<Owner>,
}

/// The folders for the path of one node, oldest first.
#[derive(Debug, Default)]
pub(super) struct Folders {
    pub(super) own: Vec<PathBuf>,
    pub(super) others: Vec<PathBuf>,
}

impl Store {
    /// `keep_in` may be missing, but not its parent: the disk would probably not be mounted.
    pub(super) async fn new(
        disk: &dyn Disk,
        place: Place,
        keep_in: Option<&Path>,
    ) -> Result<Store, RepairError> {
        let Some(dir) = keep_in else {
            let (dir, prefix) = (place.part_dir.clone(), "kraftlog.repair-".to_owned());
            return Ok(Store { dir, place, prefix, ids: Ids::default() });
        };
        let existing = existing_dir(disk, dir).await?;
        // A broker does not start with an unknown directory in a log directory.
        let is_inside = place.dirs.iter().any(|log_dir| real_path(&existing).starts_with(real_path(log_dir)));
        if is_inside || disk.stat(&existing).await?.is_none_or(|entry| entry.kind != EntryKind::Dir) {
            return Err(RepairError::WrongKeepDir { dir: dir.to_path_buf() });
        }
        // A node and its backup have the same ids, but not the same path.
        let path = crc32c(real_path(&place.home).as_os_str().as_encoded_bytes());
        let ids = Ids::read(disk, &place.home.join(names::META_PROPERTIES)).await?;
        Ok(Store { place, dir: dir.to_path_buf(), prefix: format!("kraftlog.repair-{path:08x}-"), ids })
    }

    pub(super) fn is_outside(&self) -> bool {
        self.dir != self.place.part_dir
    }

    /// Tells the folders of this node from those of others. It goes back from repair to repair.
    pub(super) async fn folders(&self, disk: &dyn Disk) -> Result<Folders, IoError> {
        let all = self.list(disk).await?;
        if !self.is_outside() {
            return Ok(Folders {
                own: all.into_iter().map(|folder| folder.path).collect(),
                others: Vec::new(),
            });
        }
        let (transfer, view) = (Transfer { disk, progress: &|_| {} }, View::new(disk));
        let meta = self.place.home.join(names::META_PROPERTIES);
        let (mut owner, mut is_valid, mut folders) = (self.owner(), self.ids.is_valid, Folders::default());
        let mut identity = transfer.measure(view.content(&meta).await?.as_ref()).await?;
        // No node runs without a valid identity, so only then are all files read.
        let mut files = NodeFiles::new();
        if !is_valid && !all.is_empty() {
            files = node_files(transfer, &view, &self.place).await?;
        }
        for Folder { path, owner: named, .. } in all.into_iter().rev() {
            let is_other = named.as_ref().is_some_and(|named| named.contradicts(&owner));
            let journal = if is_other { None } else { self.journal(disk, &path).await? };
            let has_files = |journal| !is_valid && has_files(journal, &meta, &files);
            let is_own = match (&named, &journal) {
                (Some(named), Some(journal)) => named.is(&owner) || has_files(journal),
                (Some(named), None) => named.is(&owner) || *named == owner,
                (None, Some(journal)) => {
                    had_identity(journal, &meta, identity) && (is_valid || has_files(journal))
                }
                (None, None) => false,
            };
            if is_own { &mut folders.own } else { &mut folders.others }.push(path);
            if let (true, Some(journal)) = (is_own, journal) {
                if journal.steps.iter().any(|step| step.path == meta) {
                    owner.forget_directory();
                    is_valid = false;
                }
                (identity, files) = (journal.files.get(&meta).copied(), journal.files);
            }
        }
        folders.own.reverse();
        folders.others.reverse();
        Ok(folders)
    }

    /// Visits the journals of all nodes with this path. One that cannot be read is left out: a repair does not need it.
    pub(super) async fn each_journal(
        &self,
        disk: &dyn Disk,
        mut visit: impl FnMut(&Journal),
    ) -> Result<(), IoError> {
        for folder in self.list(disk).await? {
            if let Ok(Some(journal)) = self.journal(disk, &folder.path).await {
                visit(&journal);
            }
        }
        Ok(())
    }

    /// `repaired` is the node after the repair.
    pub(super) async fn next_folder(
        &self,
        disk: &dyn Disk,
        repaired: &NodeReport,
    ) -> Result<PathBuf, IoError> {
        let number = self.list(disk).await?.last().map_or(1, |last| last.number.saturating_add(1));
        let owner = Owner::new(repaired.node_id, repaired.cluster_id.as_deref(), repaired.directory_id);
        let owner = if self.is_outside() { format!("{owner}-") } else { String::new() };
        Ok(self.dir.join(format!("{}{owner}{number}", self.prefix)))
    }

    /// Creates a directory outside of the node if it is missing, durably.
    pub(super) async fn create_dir(&self, disk: &dyn Disk) -> Result<(), IoError> {
        if !self.is_outside() {
            return Ok(());
        }
        let exists = disk.stat(&self.dir).await?.is_some();
        if !exists {
            disk.create_dir(&self.dir).await?;
        }
        // An interrupted repair may have created it. It has not done so in a directory that this user cannot read.
        match disk.sync_dir(&disk::parent(&self.dir)).await {
            Err(error) if exists && error.kind() == IoErrorKind::PermissionDenied => Ok(()),
            synced => synced,
        }
    }

    pub(super) fn kept_file(&self, folder: &Path, step: &Step) -> PathBuf {
        folder.join(format!("{}.bytes", short_name(&self.place, &step.path)))
    }

    /// An interrupted repair may have changed a name without its sync. The next plan sees the new file, and so has no step for it.
    pub(super) async fn sync_earlier_changes(&self, disk: &dyn Disk) -> Result<(), IoError> {
        if !self.list(disk).await?.is_empty() {
            for dir in self.place.dirs.iter().chain([&self.place.part_dir]) {
                if disk.stat(dir).await?.is_some() {
                    disk.sync_dir(dir).await?;
                }
            }
        }
        Ok(())
    }

    /// Removes what interrupted work has left. The caller has the locks, but another node may be filling a folder of its own.
    pub(super) async fn clean_up(&self, transfer: Transfer<'_>) -> Result<(), IoError> {
        let owner = self.owner();
        for Folder { path, owner: named, .. } in self.list(transfer.disk).await? {
            let is_own = named.map_or(!self.is_outside(), |named| named.is(&owner) || named == owner);
            if is_own && transfer.disk.stat(&path.join(JOURNAL)).await?.is_none() {
                remove_folder(transfer, &path).await?;
            }
        }
        for dir in self.place.dirs.iter().chain([&self.place.part_dir]) {
            if transfer.disk.stat(&dir.join(TEMPORARY)).await?.is_some() {
                transfer.remove(&dir.join(TEMPORARY)).await?;
            }
        }
        Ok(())
    }

    fn owner(&self) -> Owner {
        let node = self.ids.node.or(self.place.config.as_ref().map(NodeConfig::node_id));
        Owner::new(node, self.ids.cluster.as_deref(), self.ids.directory)
    }

    /// The folders of all nodes with this path, oldest first.
    async fn list(&self, disk: &dyn Disk) -> Result<Vec<Folder>, IoError> {
        let entries =
            if disk.stat(&self.dir).await?.is_some() { disk.list(&self.dir).await? } else { Vec::new() };
        let dirs = entries.iter().filter(|entry| entry.kind == EntryKind::Dir);
        let mut folders = Vec::from_iter(dirs.filter_map(|entry| {
            let rest = entry.name.strip_prefix(&self.prefix)?;
            let (owner, number) = match rest.rsplit_once('-').filter(|_| self.is_outside()) {
                Some((owner, number)) => (Some(Owner::parse(owner)?), number),
                None => (None, rest),
            };
            Some(Folder { path: self.dir.join(&entry.name), number: number.parse().ok()?, owner })
        }));
        folders.sort_by(|one, other| (one.number, &one.path).cmp(&(other.number, &other.path)));
        Ok(folders)
    }

    /// `None` if it is missing or damaged, or if it belongs to another user.
    async fn journal(&self, disk: &dyn Disk, folder: &Path) -> Result<Option<Journal>, IoError> {
        match small_file(disk, &folder.join(JOURNAL), JOURNAL_BYTES_MAX).await {
            Err(error) if error.kind() == IoErrorKind::PermissionDenied => Ok(None),
            read => Ok(read?.and_then(|bytes| Journal::decode(&bytes, &self.place))),
        }
    }
}

/// `dir`, or its parent if it is missing.
pub(super) async fn existing_dir(disk: &dyn Disk, dir: &Path) -> Result<PathBuf, IoError> {
    Ok(if disk.stat(dir).await?.is_some() { dir.to_path_buf() } else { disk::parent(dir) })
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
