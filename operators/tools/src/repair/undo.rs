//! What can be done with the kept bytes: put them back, or discard them.
//!
//! An undo takes the steps of a repair in reverse, each durably, and then removes the journal. It accepts every state that an
//! interrupted repair or undo leaves, and no other.
//!
//! An undo of several repairs first leaves its id in their folders, as an empty file `undo-ID`. After an interruption, some journals
//! are gone, and only these marks show that the others belong to the same plan.

use super::apply::stored;
use super::change::Action;
use super::error::RepairError;
use super::journal::{Journal, NodeFiles, Step, node_files};
use super::lock::lock_unchanged;
use super::plan_id;
use super::store::{FileKinds, Folders, JOURNAL, JOURNAL_BYTES_MAX, Store, remove_folder};
use super::transfer::{Access, CHUNK_BYTES, PRIVATE_MODE, Transfer};
use super::view::{Pieces, View};
use crate::offline::place::{Place, Target};
use crate::offline::progress::{Progress, Task};
use crate::plan_id::PlanId;
use bytes::BytesMut;
use kraftlog_core::internal::small_file;
use kraftlog_io::{Disk, IoError, IoErrorKind, OpenHow, Rt};
use std::path::{Path, PathBuf};

/// The id of an undo follows it in the name of a mark.
const MARK_PREFIX: &str = "undo-";

/// The old bytes that the repairs of one node have kept.
#[derive(Debug)]
pub struct Kept {
    store: Store,
    folders: Folders,
    /// A digest of the newest journal in them.
    newest: Option<PlanId>,
}

impl Kept {
    /// Looks into the partition directory, or into `keep_in` if the repair had [that option](super::RepairOptions::keep_in).
    ///
    /// # Errors
    /// [`RepairError::WrongKeepDir`], [`RepairError::NothingToUndo`] if `keep_in` is missing, and those of the disk.
    pub async fn find(disk: &dyn Disk, target: &Target, keep_in: Option<&Path>) -> Result<Kept, RepairError> {
        let store = Store::new(disk, Place::of(disk, target).await?, keep_in).await?;
        if store.is_outside() && disk.stat(&store.dir).await?.is_none() {
            return Err(RepairError::NothingToUndo { dir: store.dir });
        }
        let folders = store.folders(disk).await?;
        Ok(Kept { newest: newest_journal(disk, &folders.own).await, folders, store })
    }

    /// Returns the id of a [`discard`](Kept::discard). It names the newest repair, so each later repair changes it.
    ///
    /// A discard begins with the oldest repair, so an interruption does not change the id.
    pub fn id(&self) -> PlanId {
        PlanId::of(&("discard", self.newest))
    }

    /// Returns true if a discard ends no undo that the one with this [`id`](Kept::id) would have left.
    pub fn is_within(&self, read: PlanId) -> bool {
        self.newest.is_none() || self.id() == read
    }

    /// Returns one folder for each repair, oldest first.
    pub fn folders(&self) -> &[PathBuf] {
        &self.folders.own
    }

    /// Returns the folders in `keep_in` that are for the same path, but not provably of this node. They are neither undone nor discarded.
    pub fn other_folders(&self) -> &[PathBuf] {
        &self.folders.others
    }

    /// Removes the folders of this node durably. The node may be running, but no repair or undo.
    ///
    /// # Errors
    /// Those of the disk. Each repair can still be undone completely, or not at all.
    pub async fn discard(self, disk: &dyn Disk) -> Result<(), RepairError> {
        for folder in &self.folders.own {
            remove_folder(Transfer { disk, progress: &|_| {} }, folder).await?;
        }
        Ok(())
    }

    /// Plans the undo of all repairs since a node, or anything else, has last changed the files. Nothing is written.
    ///
    /// # Errors
    /// [`RepairError::NodeHasRun`] if that was after the newest repair, [`RepairError::NothingToUndo`], and others.
    pub async fn plan_undo(
        self,
        disk: &dyn Disk,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<UndoPlan, RepairError> {
        let (Kept { store, folders: Folders { own: folders, .. }, .. }, transfer, mut view) =
            (self, Transfer { disk, progress }, View::new(disk));
        store.place.refuse_if_locked(disk)?;
        if folders.is_empty() {
            return Err(RepairError::NothingToUndo { dir: store.dir });
        }
        let files = node_files(transfer, &view, &store.place).await?;
        let (mut repairs, mut space): (Vec<(PathBuf, Journal)>, _) = (Vec::new(), Vec::new());
        for folder in folders.into_iter().rev() {
            let path = folder.join(JOURNAL);
            let Some(bytes) = small_file(disk, &path, JOURNAL_BYTES_MAX).await? else { continue };
            let journal = Journal::decode(&bytes, &store.place).ok_or(RepairError::KeptInvalid { path })?;
            let tried = match journal
                .other_changes(repairs.last().map_or(&files, |(_, newer)| &newer.files))
                .next()
            {
                Some(path) => Err(RepairError::NodeHasRun { path: path.clone(), kept: folder.clone() }),
                None => try_undo(transfer, &mut view, &store, &folder, &journal).await,
            };
            match tried {
                Err(RepairError::NodeHasRun { .. }) if !repairs.is_empty() => break,
                tried => space.extend(tried?),
            }
            repairs.push((folder, journal));
        }
        transfer.require_space(&store.place.home, &space).await?;
        let continues = common_marks(disk, &repairs).await?;
        Ok(UndoPlan { store, files, repairs, continues })
    }
}

/// An undo whose kept bytes were checked.
#[derive(Debug)]
pub struct UndoPlan {
    store: Store,
    files: NodeFiles,
    /// Newest first.
    repairs: Vec<(PathBuf, Journal)>,
    /// The interrupted undos of which this is the rest.
    continues: Vec<PlanId>,
}

impl UndoPlan {
    /// Returns a digest of the repairs that it takes back: the name of each file, and its bytes before and after.
    pub fn id(&self) -> PlanId {
        let ids =
            self.repairs.iter().map(|(_, journal)| plan_id::of_steps(&self.store.place, &journal.steps));
        PlanId::of(&("undo", Vec::from_iter(ids)))
    }

    /// Returns true if it changes nothing that the undo with this [`id`](UndoPlan::id) has not shown: it is that undo, or its rest
    /// after an interruption.
    pub fn is_within(&self, read: PlanId) -> bool {
        self.repairs.is_empty() || self.id() == read || self.continues.contains(&read)
    }

    /// Returns the files in the order of the undo, each with what the repair did to it.
    pub fn files(&self) -> impl Iterator<Item = (&Path, Action)> {
        self.repairs
            .iter()
            .flat_map(|(_, journal)| journal.steps.iter().rev())
            .map(|step| (step.path.as_path(), step.action()))
    }

    /// Gives each file its old bytes, owner, and permissions, and removes the kept bytes. All of it is durable on return.
    ///
    /// # Errors
    /// [`RepairError`]. After [`Interrupted`](RepairError::Interrupted), plan and apply the undo again.
    ///
    /// # Cancel safety
    /// Dropping the future is the same as that error.
    pub async fn apply(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        progress: &(dyn Fn(Progress) + Sync),
    ) -> Result<(), RepairError> {
        let transfer = Transfer { disk, progress };
        let _locks = lock_unchanged(transfer, rt, &self.store.place, &self.files).await?;
        self.store.clean_up(transfer).await?;
        for (folder, _) in self.repairs.iter().skip(1) {
            mark(disk, folder, self.id()).await?;
        }
        for (folder, journal) in &self.repairs {
            for step in journal.steps.iter().rev() {
                put_back(transfer, step, &self.store.kept_file(folder, step))
                    .await
                    .map_err(RepairError::Interrupted)?;
            }
            remove_folder(transfer, folder).await.map_err(RepairError::Interrupted)?;
        }
        Ok(())
    }
}

/// `None` if no folder has a journal. A discard must also work if one cannot be read.
async fn newest_journal(disk: &dyn Disk, folders: &[PathBuf]) -> Option<PlanId> {
    for folder in folders.iter().rev() {
        match small_file(disk, &folder.join(JOURNAL), JOURNAL_BYTES_MAX).await {
            Ok(None) => {}
            Ok(Some(bytes)) => return Some(PlanId::of(&&bytes[..])),
            Err(_) => return Some(PlanId::of(&folder.file_name())),
        }
    }
    None
}

/// Notes durably that the undo with this id includes the repair in `folder`.
async fn mark(disk: &dyn Disk, folder: &Path, id: PlanId) -> Result<(), IoError> {
    let path = folder.join(format!("{MARK_PREFIX}{id}"));
    if disk.stat(&path).await?.is_none() {
        match disk.open(&path, OpenHow::CreateNew { mode: PRIVATE_MODE }).await {
            // The undo frees space. Without the mark, only a continuation needs a new plan.
            Err(error) if error.kind() == IoErrorKind::NoSpace => return Ok(()),
            created => drop(created?),
        }
    }
    disk.sync_dir(folder).await
}

/// The ids of the undos that include all of these repairs.
async fn common_marks(disk: &dyn Disk, repairs: &[(PathBuf, Journal)]) -> Result<Vec<PlanId>, IoError> {
    let mut common: Option<Vec<PlanId>> = None;
    for (folder, _) in repairs {
        let entries = disk.list(folder).await?;
        let ids = entries.iter().filter_map(|entry| entry.name.strip_prefix(MARK_PREFIX)?.parse().ok());
        common = Some(ids.filter(|id| common.as_ref().is_none_or(|common| common.contains(id))).collect());
    }
    Ok(common.unwrap_or_default())
}

/// Undoes one repair in the view. Returns the space that each step takes and frees.
async fn try_undo(
    transfer: Transfer<'_>,
    view: &mut View<'_>,
    store: &Store,
    folder: &Path,
    journal: &Journal,
) -> Result<Vec<(u64, u64)>, RepairError> {
    let (mut space, mut kinds) = (Vec::new(), FileKinds::default());
    for step in journal.steps.iter().rev() {
        let path = store.kept_file(folder, step);
        kinds.require_regular(transfer.disk, &path).await?;
        kinds.require_regular(transfer.disk, &step.path).await?;
        let (kept, now) = (view.content(&path).await?, view.content(&step.path).await?);
        (transfer.progress)(Progress::Begin(Task::Read, kept.iter().chain(&now).map(Pieces::len).sum()));
        if transfer.measure(kept.as_ref()).await? != step.kept {
            return Err(RepairError::KeptInvalid { path });
        }
        let front = now.as_ref().map(|now| now.slice(0..step.kept_from()));
        let is_known = if let (Action::Cut, Some(now), Some(kept)) = (step.action(), &now, &kept) {
            space.push((stored(step.kept).saturating_sub(now.len().saturating_sub(step.kept_from())), 0));
            transfer.measure(front.as_ref()).await? == step.after
                && is_zero_or_equal(transfer.disk, &now.slice(step.kept_from()..u64::MAX), kept).await?
        } else {
            let print = transfer.measure(now.as_ref()).await?;
            space.push((stored(step.kept), stored(print)));
            print == step.before || print == step.after
        };
        if !is_known {
            return Err(RepairError::NodeHasRun { path: step.path.clone(), kept: folder.to_path_buf() });
        }
        view.set(&step.path, kept.map(|kept| front.unwrap_or_default().then(kept)), "");
    }
    Ok(space)
}

/// True if each byte of `end` is zero or that of `kept`, as after an interrupted cut, or an interrupted undo of one.
async fn is_zero_or_equal(disk: &dyn Disk, end: &Pieces, kept: &Pieces) -> Result<bool, IoError> {
    let (end_file, kept_file) = (end.open(disk).await?, kept.open(disk).await?);
    for at in (0..end.len()).step_by(CHUNK_BYTES) {
        let now = end_file.read_at(at, CHUNK_BYTES, BytesMut::new()).await?;
        let old = kept_file.read_at(at, CHUNK_BYTES, BytesMut::new()).await?;
        if now.len() > old.len() || now.iter().zip(&old).any(|(now, old)| *now != 0 && now != old) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A file that looks old already is written again: after a failed sync, only the page cache may have it.
async fn put_back(transfer: Transfer<'_>, step: &Step, kept_file: &Path) -> Result<(), IoError> {
    let Some(kept) = step.kept else { return transfer.remove(&step.path).await };
    let content = Pieces::of_file(kept_file, 0..kept.len);
    (transfer.progress)(Progress::Begin(Task::Write, kept.len));
    if step.action() == Action::Cut {
        let file = transfer.disk.open(&step.path, OpenHow::Write).await?;
        return transfer.append(&*file, step.kept_from(), &content, kept).await;
    }
    transfer.replace(&step.path, &content, kept, Access::Exact(step.owner)).await
}
