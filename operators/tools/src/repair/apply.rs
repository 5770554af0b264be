//! From the edits of a view to the writes of a repair.
//!
//! Each step is durable before the next.
//!
//! 1. If there was an earlier repair, sync the directories, because it may have been interrupted. Lock; compare all files with
//!    the plan.
//! 2. Save the old bytes in a new folder; write the journal of that folder.
//! 3. Remove the files on which nothing depends. Cut the ends off the files that get shorter.
//! 4. Replace files, the newest segment first.
//! 5. Remove the other files, the oldest segment first and snapshots last.
//!
//! After a crash during a repair or an undo, each file has its old or its new content. The exception is a file whose end was
//! being cut off or put back: it can have zeros or a part of the old end. A crash leaves all records that the directory had.
//! The repair's folder has the old bytes of each changed file. From each such state, the same repair can run again, or be
//! undone to get the old bytes.

use super::change::{Action, Change};
use super::error::RepairError;
use super::journal::{Journal, NodeFiles, Step};
use super::lock::lock_unchanged;
use super::store::{FileKinds, JOURNAL, Store, existing_dir, remove_folder};
use super::transfer::{Access, Fingerprint, PRIVATE_MODE, Transfer};
use super::view::{Edit, Pieces, View};
use crate::offline::NodeReport;
use crate::offline::progress::{Progress, Task};
use kraftlog_codecs::names::Name;
use kraftlog_core::internal::{BLOCK_BYTES, mode_of};
use kraftlog_io::access::{FILE_MODE, OTHERS, Ownership};
use kraftlog_io::{Disk, IoError, OpenHow, Rt, disk};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub(super) struct Writes {
    store: Store,
    pub(super) folder: PathBuf,
    pub(super) journal: Journal,
    edits: BTreeMap<PathBuf, Edit>,
}

impl Writes {
    /// `files` were measured before the edits were planned. Returns `None` if nothing changes.
    pub(super) async fn of(
        transfer: Transfer<'_>,
        view: View<'_>,
        store: Store,
        files: NodeFiles,
        repaired: &NodeReport,
    ) -> Result<Option<Writes>, RepairError> {
        let (mut steps, mut kinds) = (Vec::new(), FileKinds::default());
        for (path, edit) in &view.edits {
            kinds.require_regular(transfer.disk, path).await?;
            steps.extend(step(transfer, path, edit.content.as_ref()).await?);
        }
        steps.sort_by_cached_key(|step| rank(step, &view.edits[&step.path]));
        if steps.is_empty() {
            return Ok(None);
        }
        if !store.is_outside() && transfer.disk.stat(&store.dir).await?.is_none() {
            return Err(RepairError::WrongKeepDir { dir: store.dir });
        }
        let folder = store.next_folder(transfer.disk, repaired).await?;
        let writes = Writes { store, folder, journal: Journal { files, steps }, edits: view.edits };
        writes.require_space(transfer).await?;
        Ok(Some(writes))
    }

    pub(super) fn changes(&self) -> Vec<Change> {
        let change = |step: &Step| Change {
            path: step.path.clone(),
            action: step.action(),
            reasons: self.edits[&step.path].reasons.clone(),
        };
        self.journal.steps.iter().map(change).collect()
    }

    pub(super) fn kept_bytes(&self) -> u64 {
        self.journal.steps.iter().map(|step| stored(step.kept)).sum()
    }

    pub(super) async fn apply(&self, transfer: Transfer<'_>, rt: &dyn Rt) -> Result<(), RepairError> {
        let _locks = lock_unchanged(transfer, rt, &self.store.place, &self.journal.files).await?;
        self.store.clean_up(transfer).await?;
        let written = self
            .journal
            .steps
            .iter()
            .flat_map(|step| [step.kept, step.after.filter(|_| step.action() != Action::Cut)]);
        (transfer.progress)(Progress::Begin(Task::Write, written.flatten().map(|content| content.len).sum()));
        self.store.create_dir(transfer.disk).await?;
        transfer.disk.create_dir(&self.folder).await?;
        if let Err(error) = self.keep(transfer).await {
            // It only takes space. The first error is the cause.
            let _ = remove_folder(transfer, &self.folder).await;
            return Err(error.into());
        }
        for step in &self.journal.steps {
            self.change(transfer, step).await.map_err(RepairError::Interrupted)?;
        }
        Ok(())
    }

    async fn keep(&self, transfer: Transfer<'_>) -> Result<(), IoError> {
        let disk = transfer.disk;
        // The owner of another directory must not get the secrets of the node.
        let like = if self.store.is_outside() { &self.folder } else { &self.store.dir };
        let owner = owner_of(disk, like, Some(PRIVATE_MODE)).await?;
        disk.set_owner(&self.folder, owner).await?;
        for step in &self.journal.steps {
            if let (Some(before), Some(kept)) = (step.before, step.kept) {
                let old = Pieces::of_file(&step.path, step.kept_from()..before.len);
                transfer
                    .create(&self.store.kept_file(&self.folder, step), &old, kept, Access::Exact(owner))
                    .await?;
            }
        }
        disk.sync_dir(&self.folder).await?;
        disk.sync_dir(&self.store.dir).await?;
        let journal = Pieces::of_bytes(self.journal.encode(&self.store.place));
        let print = transfer.measure(Some(&journal)).await?.expect("there is a content");
        transfer.replace(&self.folder.join(JOURNAL), &journal, print, Access::Exact(owner)).await
    }

    async fn change(&self, transfer: Transfer<'_>, step: &Step) -> Result<(), IoError> {
        match self.edits[&step.path].content.as_ref().zip(step.after) {
            None => transfer.remove(&step.path).await,
            Some((_, after)) if step.action() == Action::Cut => {
                let file = transfer.disk.open(&step.path, OpenHow::Write).await?;
                file.set_len(after.len).await?;
                file.sync_all().await
            }
            Some((content, after)) => transfer.replace(&step.path, content, after, new_access(step)).await,
        }
    }

    async fn require_space(&self, transfer: Transfer<'_>) -> Result<(), RepairError> {
        let kept = self.kept_bytes() + self.journal.encode(&self.store.place).len() as u64 + 2 * BLOCK_BYTES;
        let mut steps = vec![(kept, 0)];
        if self.store.is_outside() {
            let dir = existing_dir(transfer.disk, &self.store.dir).await?;
            transfer.require_space(&dir, &std::mem::take(&mut steps)).await?;
        }
        steps.extend(self.journal.steps.iter().map(|step| match step.action() {
            // Space that was prepared for appends has zeros, and is not free.
            Action::Cut => (0, step.kept.map_or(0, |kept| kept.len)),
            _ => (stored(step.after), stored(step.before)),
        }));
        transfer
            .require_space(
                if self.store.is_outside() { &self.store.place.home } else { &self.store.dir },
                &steps,
            )
            .await
    }
}

/// The place of a step in the order of the writes. Steps of equal rank are in the order of their names.
fn rank(step: &Step, edit: &Edit) -> (u8, i64) {
    let is_snapshot = i64::from(is_snapshot(&step.path));
    match (step.action(), name_of(&step.path)) {
        (Action::SetAside, _) if edit.is_first => (0, is_snapshot),
        (Action::Cut, _) => (1, 0),
        // A node takes a lost end for a torn write. So the end is first, while other damage still keeps a node from starting.
        (Action::Create | Action::Replace, Name::Segment(base)) => (2, -base),
        (Action::Create | Action::Replace, _) => (3, 0),
        // The oldest segment is first. The snapshots that it needs come after all segments.
        (Action::SetAside, _) => (4, is_snapshot),
    }
}

/// `None` if the file has this content now.
async fn step(transfer: Transfer<'_>, path: &Path, new: Option<&Pieces>) -> Result<Option<Step>, IoError> {
    let disk = transfer.disk;
    let old = View::new(disk).content(path).await?;
    (transfer.progress)(Progress::Begin(Task::Read, old.iter().chain(new).map(Pieces::len).sum()));
    let (before, after) = (transfer.measure(old.as_ref()).await?, transfer.measure(new).await?);
    let kept = match old.zip(new).filter(|(old, new)| old.slice(0..new.len()) == **new) {
        Some((old, new)) => transfer.measure(Some(&old.slice(new.len()..u64::MAX))).await?,
        None => before,
    };
    let owner = match before {
        Some(_) => owner_of(disk, path, None).await?,
        None => owner_of(disk, &disk::parent(path), Some(mode_of(path))).await?,
    };
    Ok((before != after).then(|| Step { path: path.to_path_buf(), before, after, kept, owner }))
}

/// A file that is replaced keeps its mode, except that other users may not read new records.
fn new_access(step: &Step) -> Access {
    if step.before.is_none() {
        return Access::ByUmask(step.owner);
    }

    let mut owner = step.owner;
    if mode_of(&step.path) & OTHERS == 0 {
        owner.mode &= !OTHERS;
    }
    Access::Exact(owner)
}

/// The owner of `path`, with its mode or this one.
async fn owner_of(disk: &dyn Disk, path: &Path, mode: Option<u32>) -> Result<Ownership, IoError> {
    let mut owner = disk.ownership(path).await?.unwrap_or(Ownership::new((0, 0), FILE_MODE));
    owner.mode = mode.unwrap_or(owner.mode);
    Ok(owner)
}

fn is_snapshot(path: &Path) -> bool {
    matches!(name_of(path), Name::Checkpoint { .. })
}

fn name_of(path: &Path) -> Name {
    path.file_name().and_then(|name| name.to_str()).map_or(Name::Foreign, Name::parse)
}

pub(super) fn stored(content: Option<Fingerprint>) -> u64 {
    content.map_or(0, |content| content.stored)
}
