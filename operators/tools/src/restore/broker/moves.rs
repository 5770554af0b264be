//! The writes of a join, and of its undo. The caller has the locks of all directories.
//!
//! 1. Copies what Kafka will cut, and writes the journal. Kafka would not notice any of this.
//! 2. Renames `meta.properties` of the metadata directory. No Kafka starts from here on.
//! 3. Moves directories away; then completes others, and gives them their names back; removes their old offsets; moves the metadata log
//!    away; gives log directories their new ids.
//! 4. Marks the journal as done, and renames `meta.properties` back.
//!
//! Each part is durable before the next one begins. Each move of step 3 can be repeated or taken back, because the names show whether it
//! was done. So after a crash between 2 and 4, the join can be finished or undone. No valid batch is
//! overwritten.
//!
//! Step 1 saves the files of offsets, which are Kafka's `*-offset-checkpoint` files. It also saves the records that Kafka will
//! cut at the end of a replica or, without `--drop-expired`, at its start. If no guard is possible, as before metadata.version
//! 3.7, it saves the revived replicas too, unless the restore had `--skip-copies`. And it saves the bytes that step 3 cuts off a file.
//!
//! Step 3 has these parts:
//!
//! - Move away the replicas that the broker must not use; sync the directory.
//! - Close each replica that gets markers, and after a clean stop each revived one: see `closing.rs`. Each file is synced before the next
//!   one changes. A new file is written under another name, synced, and renamed.
//! - Give the revived replicas, including the `*-future` ones, the names of their partitions; sync the directory. Replace the
//!   files of offsets, without the entries of two kinds of partitions: those with a replica revived from `*-delete` or
//!   `*-stray`, and those whose current or `*-future` replica was moved out of this log directory.
//! - Move the metadata log away, unless the node is a controller that gets or has the restored log; sync the directory. Replace
//!   each `meta.properties` that gets a new `directory.id`.
//!
//! An undo also renames `meta.properties` to `kraftlog.joining` while it works. At its end, it removes the saved files of step
//! 1, and then the journal.

use super::file_change::FileChange;
use super::instructions::Journal;
use super::kept::{Kept, old_log};
use super::{closing, directory_id};
use crate::offline::judge::kafka_files::read_offsets;
use crate::offline::survey::{head, tail};
use kraftlog_core::internal::{
    JOIN_JOURNAL, JOINING_IDENTITY, LOG_MARKER, META_PROPERTIES_BYTES_MAX, mode_of, protect_records,
};
use kraftlog_core::node::NodeConfig;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::disk::{list_through_links, remove_if_exists, remove_tree};

use crate::restore::error::RestoreError;
use crate::restore::event::RestoreEvent;
use crate::restore::fit::ReplicaAction;
use crate::restore::transfer::{copy_file, move_files};

use kraftlog_codecs::names::{self, Name, PartitionDir};
use kraftlog_codecs::offsets_file;
use kraftlog_io::atomic::{self, create_dir_all_durably, publish, remove_durably};
use kraftlog_io::disk::read_file;
use kraftlog_io::{Disk, EntryKind, IoError};
use std::collections::HashSet;
use std::path::{Path, PathBuf};

pub(super) struct Moves<'a, E> {
    pub(super) disk: &'a dyn Disk,
    pub(super) config: &'a NodeConfig,
    pub(super) journal: Journal,
    pub(super) on_event: E,
}

/// The renames in one log directory.
struct Renames {
    away: Vec<(PathBuf, PathBuf)>,
    back: Vec<Revival>,
}

/// A replica that only gets markers has the same name twice.
struct Revival {
    from: PathBuf,
    to: PathBuf,
    closings: Vec<FileChange>,
    /// The folder with what the closings cut off.
    saved: PathBuf,
}

impl<'a, E: FnMut(RestoreEvent<'_>)> Moves<'a, E> {
    /// Steps 1 and 2.
    pub(super) async fn begin(&mut self) -> Result<(), RestoreError> {
        self.find_closings().await?;
        for id in &self.journal.instructions.new_directory_ids {
            let path = self.config.log_dirs()[id.directory].join(names::META_PROPERTIES);
            directory_id::check(self.disk, &path, id.old, id.new).await?;
        }

        self.discard_copies().await?;
        if let Err(error) = self.copy().await {
            // Frees the space. What is left is removed by the next join.
            let _ = self.discard_copies().await;
            return Err(error.into());
        }
        self.write_journal(false).await?;
        Ok(publish(self.disk, &self.identity(), &self.hidden_identity()).await?)
    }

    /// Steps 3 and 4.
    pub(super) async fn finish(&mut self) -> Result<(), RestoreError> {
        let disk = self.disk;
        for (directory, dir, kept) in self.dirs_with_tasks() {
            let Renames { away, back } = self.renames(directory, dir, &kept);
            // An interrupted undo may have removed it.
            create_dir_all_durably(disk, &kept.moved).await?;
            for (from, to) in &away {
                if disk.stat(to).await?.is_none() {
                    disk.rename(from, to).await?;
                }
            }
            disk.sync_dir(&kept.moved).await?;
            disk.sync_dir(dir).await?;
            for revival @ Revival { from, to, closings, .. } in &back {
                if disk.stat(from).await?.is_some() {
                    for change in closings {
                        self.apply(change, revival, false).await?;
                    }
                    if from != to {
                        self.rename_to_free_name(from, to).await?;
                    }
                }
            }
            disk.sync_dir(dir).await?;
            self.remove_offsets(directory, dir).await?;
        }
        if self.journal.moves_log {
            // A former only voter fetches the restored log, too. After an undo, its next start writes the marker again.
            remove_durably(disk, &self.home().join(LOG_MARKER)).await?;
            self.move_log().await?;
        }
        self.change_directory_ids(false).await?;
        self.write_journal(true).await?;
        self.show_identity().await
    }

    /// Takes back a join that is done or was interrupted.
    pub(super) async fn undo(&mut self) -> Result<(), RestoreError> {
        let disk = self.disk;
        if disk.stat(&self.hidden_identity()).await?.is_none() {
            publish(disk, &self.identity(), &self.hidden_identity()).await?;
        }
        self.write_journal(false).await?;
        self.change_directory_ids(true).await?;
        for (directory, dir, kept) in self.dirs_with_tasks() {
            let Renames { away, back } = self.renames(directory, dir, &kept);
            for Revival { from, to, .. } in &back {
                if disk.stat(from).await?.is_none() {
                    disk.rename(to, from).await?;
                }
            }
            disk.sync_dir(dir).await?;
            for revival in &back {
                for change in revival.closings.iter().rev() {
                    self.apply(change, revival, true).await?;
                }
            }
            for (from, to) in &away {
                if disk.stat(to).await?.is_some() {
                    self.rename_to_free_name(to, from).await?;
                }
            }
            disk.sync_dir(dir).await?;
            disk.sync_dir(&kept.moved).await?;
            for name in offsets_file::NAMES {
                if let Some(bytes) = read_file(disk, &kept.offsets.join(name), usize::MAX).await? {
                    self.replace(&dir.join(name), &bytes).await?;
                }
            }
        }
        let old = old_log(self.home(), self.journal.instructions.epoch);
        if disk.stat(&old).await?.is_some() {
            let identity = old.join(names::META_PROPERTIES);
            remove_if_exists(disk, &atomic::temporary(&identity)).await?;
            remove_if_exists(disk, &identity).await?;
            move_files(disk, &old, &self.part_dir()).await?;
            disk.remove_dir(&old).await?;
            disk.sync_dir(&self.part_dir()).await?;
        }
        self.show_identity().await?;
        self.discard_copies().await?;
        Ok(remove_durably(disk, &self.home().join(JOIN_JOURNAL)).await?)
    }

    async fn find_closings(&mut self) -> Result<(), RestoreError> {
        let Journal { instructions, closings, .. } = &mut self.journal;

        for (number, task) in instructions.tasks.iter().enumerate() {
            let ReplicaAction::Use { new_name, .. } = &task.action else { continue };
            let Some(replica) = instructions.replica(task) else { continue };
            let log_dir = &self.config.log_dirs()[task.directory];

            // After a crash, Kafka closes a revived replica itself, because that has no recovery point.
            let is_trusted =
                new_name.is_some() && self.disk.stat(&log_dir.join(names::CLEAN_SHUTDOWN)).await?.is_some();
            if is_trusted || !task.markers.is_empty() {
                let needed =
                    closing::changes(self.disk, &log_dir.join(&task.name), replica, &task.markers).await?;
                closings.extend((!needed.is_empty()).then_some((number, needed)));
            }
        }
        Ok(())
    }

    async fn apply(&mut self, change: &FileChange, revival: &Revival, is_undo: bool) -> Result<(), IoError> {
        change.apply(self.disk, &revival.from, &revival.saved, is_undo).await?;
        if change.leaves_file(is_undo) {
            (self.on_event)(RestoreEvent::Created(&revival.from.join(change.file_name())));
        }
        Ok(())
    }

    /// While the identity of the metadata directory is hidden.
    async fn change_directory_ids(&mut self, is_undo: bool) -> Result<(), RestoreError> {
        for id in &self.journal.instructions.new_directory_ids {
            let dir = &self.config.log_dirs()[id.directory];
            let path =
                if dir == self.home() { self.hidden_identity() } else { dir.join(names::META_PROPERTIES) };
            let (from, to) = if is_undo { (id.new, id.old) } else { (id.old, id.new) };

            directory_id::replace(self.disk, &path, from, to).await?;
            (self.on_event)(RestoreEvent::Created(&path));
        }
        Ok(())
    }

    async fn copy(&mut self) -> Result<(), IoError> {
        let (disk, mut copies) = (self.disk, Vec::new());
        for (directory, dir, kept) in self.dirs_with_tasks() {
            create_dir_all_durably(disk, &kept.moved).await?;
            for name in offsets_file::NAMES {
                let file = disk.stat(&dir.join(name)).await?;
                copies.extend(
                    file.map(|file| (dir.join(name), 0..file.len, kept.offsets.clone(), name.to_owned())),
                );
            }
            for Revival { from, closings, saved, .. } in self.renames(directory, dir, &kept).back {
                let parts =
                    closings.iter().filter_map(|change| Some((change.file_name(), change.saved_part()?)));
                copies.extend(parts.map(|(name, part)| (from.join(&name), part, saved.clone(), name)));
            }
            for task in self.journal.instructions.tasks_in(directory) {
                let ReplicaAction::Use { cut_from, cut_before, .. } = task.action else { continue };
                let (replica, mut parts) = (dir.join(&task.name), Vec::new());
                for file in
                    if task.is_copied { list_through_links(disk, &replica).await? } else { Vec::new() }
                {
                    // Kafka makes these again, and those of the last segment are large.
                    let is_index =
                        matches!(Name::parse(&file.name), Name::OffsetIndex(_) | Name::TimeIndex(_));
                    if file.kind == EntryKind::File && !is_index {
                        copies.push((
                            replica.join(&file.name),
                            0..file.len,
                            kept.revived.join(&task.name),
                            file.name,
                        ));
                    }
                }
                if let Some(offset) = cut_from {
                    let tail = tail(disk, &replica, offset).await?.into_iter();
                    parts.extend(tail.map(|(segment, from)| (segment, from..segment.len, &kept.cut)));
                }
                if let Some(offset) = cut_before {
                    let head = head(disk, &replica, offset).await?.into_iter();
                    parts.extend(head.map(|(segment, end)| (segment, 0..end, &kept.expired)));
                }
                for (segment, part, folder) in parts {
                    let name = names::segment_name(segment.base);
                    copies.push((replica.join(&name), part, folder.join(&task.name), name));
                }
            }
        }
        let (total, mut bytes) = (copies.iter().map(|(_, part, ..)| part.end - part.start).sum(), 0);
        for (from, part, folder, name) in copies {
            create_dir_all_durably(disk, &folder).await?;
            let mut progress = |more| {
                bytes += more;
                (self.on_event)(RestoreEvent::Copied { bytes, total });
            };
            copy_file(disk, &from, part, &folder.join(name), mode_of(&from), &mut progress).await?;
            disk.sync_dir(&folder).await?;
        }
        for (.., kept) in self.dirs_with_tasks() {
            (self.on_event)(RestoreEvent::Created(&kept.folder));
        }
        Ok(())
    }

    /// Only while the originals are in place. A folder with replicas in it is never removed.
    async fn discard_copies(&mut self) -> Result<(), RestoreError> {
        for (_, dir, kept) in self.dirs_with_tasks() {
            if self.disk.stat(&kept.moved).await?.is_some() && !self.disk.list(&kept.moved).await?.is_empty()
            {
                return Err(RestoreError::KeptEarlier { folder: kept.folder });
            }
            remove_tree(self.disk, &kept.folder).await?;
            self.disk.sync_dir(dir).await?;
        }
        Ok(())
    }

    /// The offsets under a name belong to the directory that had it. With them, Kafka could remove all segments of another one.
    async fn remove_offsets(&mut self, directory: usize, dir: &Path) -> Result<(), IoError> {
        let mut stale = HashSet::new();
        for task in self.journal.instructions.tasks_in(directory) {
            let Some(name) = PartitionDir::parse(&task.name) else { continue };
            let is_set_aside = name.state.is_set_aside();
            match &task.action {
                ReplicaAction::MoveAway if !is_set_aside => stale.extend([name.to_string()]),
                ReplicaAction::Use { new_name, .. } if is_set_aside => stale.extend(new_name.clone()),
                _ => {}
            }
        }
        for path in offsets_file::NAMES.map(|name| dir.join(name)) {
            let Ok(mut entries) = read_offsets(self.disk, &path).await? else { continue };
            let count = entries.len();
            entries.retain(|one| !stale.contains(&format!("{}-{}", one.topic, one.partition)));
            if entries.len() < count {
                self.replace(&path, offsets_file::format(&entries).as_bytes()).await?;
            }
        }
        // An earlier attempt may have ended before this sync.
        self.disk.sync_dir(dir).await
    }

    async fn move_log(&mut self) -> Result<(), RestoreError> {
        let old = old_log(self.home(), self.journal.instructions.epoch);
        if !has_files(self.disk, &self.part_dir()).await? && self.disk.stat(&old).await?.is_none() {
            return Ok(());
        }
        create_dir_all_durably(self.disk, &old).await?;
        protect_records(self.disk, &old).await;

        // An earlier attempt may have given the directory its new id since it has made this copy.
        let copy = old.join(names::META_PROPERTIES);
        if self.disk.stat(&copy).await?.is_none() {
            let identity = read_file(self.disk, &self.hidden_identity(), META_PROPERTIES_BYTES_MAX).await?;
            atomic::replace(self.disk, &copy, &identity.unwrap_or_default(), FILE_MODE).await?;
        }
        (self.on_event)(RestoreEvent::Created(&old));
        move_files(self.disk, &self.part_dir(), &old).await
    }

    fn renames(&self, directory: usize, dir: &Path, kept: &Kept) -> Renames {
        let mut renames = Renames { away: Vec::new(), back: Vec::new() };
        for (number, task) in
            self.journal.instructions.tasks.iter().enumerate().filter(|(_, task)| task.directory == directory)
        {
            let (from, closings) =
                (dir.join(&task.name), self.journal.closings.get(&number).cloned().unwrap_or_default());
            match &task.action {
                ReplicaAction::MoveAway => renames.away.push((from, kept.moved.join(&task.name))),
                ReplicaAction::Use { new_name: None, .. } if closings.is_empty() => {}
                ReplicaAction::Use { new_name, .. } => {
                    let to = dir.join(new_name.as_ref().unwrap_or(&task.name));
                    renames.back.push(Revival { from, to, closings, saved: kept.closed.join(&task.name) });
                }
            }
        }
        renames
    }

    fn dirs_with_tasks(&self) -> Vec<(usize, &'a Path, Kept)> {
        Kept::of_all(self.config, &self.journal.instructions)
    }

    async fn rename_to_free_name(&mut self, from: &Path, to: &Path) -> Result<(), RestoreError> {
        if self.disk.stat(to).await?.is_some() {
            return Err(RestoreError::InTheWay { from: to.to_path_buf(), to: from.to_path_buf() });
        }
        Ok(self.disk.rename(from, to).await?)
    }

    async fn show_identity(&mut self) -> Result<(), RestoreError> {
        self.rename_to_free_name(&self.hidden_identity(), &self.identity()).await?;
        Ok(self.disk.sync_dir(self.home()).await?)
    }

    async fn write_journal(&mut self, is_done: bool) -> Result<(), IoError> {
        self.journal.is_done = is_done;
        self.journal.write(self.disk, self.home()).await?;
        let path = self.home().join(JOIN_JOURNAL);
        (self.on_event)(RestoreEvent::Created(&path));
        Ok(())
    }

    async fn replace(&mut self, path: &Path, bytes: &[u8]) -> Result<(), IoError> {
        atomic::replace(self.disk, path, bytes, FILE_MODE).await?;
        (self.on_event)(RestoreEvent::Created(path));
        Ok(())
    }

    fn home(&self) -> &'a Path {
        self.config.metadata_dir()
    }

    fn part_dir(&self) -> PathBuf {
        self.home().join(names::METADATA_PARTITION_DIR)
    }

    fn identity(&self) -> PathBuf {
        self.home().join(names::META_PROPERTIES)
    }

    fn hidden_identity(&self) -> PathBuf {
        self.home().join(JOINING_IDENTITY)
    }
}

/// True if the directory exists, and has something else than directories.
pub(super) async fn has_files(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    Ok(disk.stat(dir).await?.is_some()
        && disk.list(dir).await?.iter().any(|entry| entry.kind != EntryKind::Dir))
}
