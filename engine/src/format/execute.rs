//! The writes of a format. The [module](super) describes their order.
//!
//! Everything that needs space is written before the first directory is formatted. If it fails, all new files are removed.
//!
//! All directories are created and locked before the first file is written, so a directory that is in use or
//! cannot be written stops the format early. Under the locks, it checks again that no directory has
//! a `meta.properties`, so two formats at the same time cannot both succeed.

use super::checkpoint::{CheckpointTimes, legacy_checkpoint, zero_checkpoint};
use super::error::FormatError;
use super::plan::{DirKind, FormatPlan, PlannedDir};
use super::request::Layout;
use crate::files::steps::{SNAPSHOT_MODE, mode_of, now_ms, protect_records};
use crate::node::{FORMAT_MARKER, check_distinct};
use crate::recover::read::marker::LOG_MARKER;
use bytes::Bytes;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_codecs::{names, properties};
use kraftlog_io::atomic::{create_dir_durably, publish, remove_durably, replace, temporary};
use kraftlog_io::disk::parent;
use kraftlog_io::disk::remove_if_exists;
use kraftlog_io::{Disk, IoError, LockError, OpenHow, Rt};
use std::fmt;
use std::path::{Path, PathBuf};

/// The progress of a format.
#[derive(Debug)]
pub enum FormatEvent<'a> {
    /// The format of this directory begins.
    Begin(&'a PlannedDir),
    /// This directory is formatted and durable.
    Done(&'a PlannedDir),
    /// A legacy `bootstrap.checkpoint` was removed.
    LegacyRemoved(&'a Path),
}

/// A failed format. `Display` is the message of [`error`](FormatFailure::error).
#[derive(Debug)]
pub struct FormatFailure {
    /// The reason.
    pub error: FormatError,
    /// Log directories that are formatted and durable.
    pub done: Vec<PathBuf>,
}

impl fmt::Display for FormatFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.error.fmt(f)
    }
}

impl std::error::Error for FormatFailure {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.error.source()
    }
}

impl FormatPlan {
    /// Executes the plan. On return, every directory of the plan is formatted and durable. The future is `Send` if `watch` is.
    ///
    /// # Errors
    /// [`FormatFailure`], with the directories that are formatted. The same request formats the others.
    ///
    /// # Cancel safety
    /// Dropping the future stops the format between two steps, like a crash.
    pub async fn execute(
        &self,
        disk: &dyn Disk,
        rt: &dyn Rt,
        watch: impl FnMut(FormatEvent<'_>),
    ) -> Result<(), FormatFailure> {
        let (files, dirs) = (Vec::new(), Vec::new());
        let mut writer = Writer { plan: self, disk, rt, watch, files, dirs };
        let mut done = Vec::new();
        let Err(error) = writer.run(&mut done).await else { return Ok(()) };
        // The locks are released, so a new directory may be empty. This removes only empty ones.
        for dir in writer.dirs.iter().rev() {
            let _ = disk.remove_dir(dir).await;
        }
        Err(FormatFailure { error, done })
    }
}

/// One execution of a plan.
struct Writer<'a, W> {
    plan: &'a FormatPlan,
    disk: &'a dyn Disk,
    rt: &'a dyn Rt,
    watch: W,
    /// New files, in this order.
    files: Vec<PathBuf>,
    /// New directories, in this order.
    dirs: Vec<PathBuf>,
}

impl<W: FnMut(FormatEvent<'_>)> Writer<'_, W> {
    async fn run(&mut self, done: &mut Vec<PathBuf>) -> Result<(), FormatError> {
        let mut locks = Vec::new();
        let mut made = Vec::new();
        for dir in self.plan.dirs() {
            self.make_dirs(&dir.path).await?;
            // The plan cannot know that a link leads to a directory that did not exist yet.
            made.push(dir.path.clone());
            check_distinct(self.disk, &made).await?;

            locks.push(self.rt.lock_dir(&dir.path).inspect_err(|error| {
                if matches!(error, LockError::Locked { .. }) {
                    // Another process uses it now, so do not remove it.
                    self.dirs.retain(|new| *new != dir.path);
                }
            })?);
        }
        if let Err(error) = self.prepare().await {
            for file in self.files.iter().rev() {
                // If this fails, the same format can still be run again. The first error is the reason.
                let _ = self.disk.remove(file).await;
            }
            return Err(error);
        }
        for dir in self.plan.dirs() {
            // This completes the directory.
            publish(self.disk, &dir.path.join(FORMAT_MARKER), &dir.path.join(names::META_PROPERTIES)).await?;
            done.push(dir.path.clone());
            (self.watch)(FormatEvent::Done(dir));
        }
        drop(locks);
        Ok(())
    }

    /// Writes everything. No directory is formatted yet.
    async fn prepare(&mut self) -> Result<(), FormatError> {
        for dir in self.plan.dirs() {
            let meta = dir.path.join(names::META_PROPERTIES);
            if self.disk.stat(&meta).await?.is_some() {
                return Err(FormatError::Changed { path: meta });
            }
        }
        if self.plan.dirs().iter().any(|dir| dir.interrupted) {
            // A killed format may have completed a directory and not synced it.
            for dir in self.plan.already_formatted() {
                self.disk.sync_dir(dir).await?;
            }
        }
        for dir in self.plan.dirs() {
            self.mark(dir).await?;
        }
        for dir in self.plan.dirs() {
            (self.watch)(FormatEvent::Begin(dir));
            self.write_checkpoints(dir).await?;
        }
        Ok(())
    }

    /// Writes the future `meta.properties`.
    async fn mark(&mut self, dir: &PlannedDir) -> Result<(), IoError> {
        let props = MetaProperties {
            version: MetaVersion::V1,
            cluster_id: Some(self.plan.cluster_id().to_owned()),
            node_id: Some(self.plan.node_id().0),
            directory_id: Some(dir.directory_id),
        };
        let bytes = props.encode(&properties::java_date_utc(now_ms(self.rt)));
        self.replace(&dir.path.join(FORMAT_MARKER), &bytes).await?;
        // A killed `kafka-storage format` leaves this file.
        remove_if_exists(self.disk, &temporary(&dir.path.join(names::META_PROPERTIES))).await
    }

    async fn write_checkpoints(&mut self, dir: &PlannedDir) -> Result<(), FormatError> {
        let (plan, disk, rt) = (self.plan, self.disk, self.rt);
        let now = || now_ms(rt);
        let legacy = dir.path.join(names::BOOTSTRAP_CHECKPOINT);
        if plan.layout() == Layout::V4_3 {
            let times = CheckpointTimes { header: 0, control: now(), data: now(), footer: now() };
            self.replace(&legacy, &legacy_checkpoint(plan.records(), times)?).await?;
        }
        let marker = dir.path.join(LOG_MARKER);
        if disk.stat(&marker).await?.is_some() {
            // With `--initial-controllers`, the directory may get the ids of its lost log again.
            remove_durably(disk, &marker).await?;
        }
        let partition_dir = dir.path.join(names::METADATA_PARTITION_DIR);
        let zero = partition_dir.join(names::checkpoint_name(0, 0));
        let has_zero = disk.stat(&zero).await?.is_some();
        if dir.zero_checkpoint {
            let times = CheckpointTimes { header: now(), control: now(), data: now(), footer: now() };
            let records = match plan.layout() {
                Layout::V4_4 => plan.records(),
                Layout::V4_3 => &[],
            };
            let bytes = zero_checkpoint(plan.kraft_version(), plan.voters(), records, times)?;
            self.make_dirs(&partition_dir).await?;
            protect_records(disk, &partition_dir).await;
            if !has_zero {
                self.files.push(zero.clone());
            }
            write_snapshot(disk, &partition_dir, bytes).await?;
        } else if has_zero {
            // An interrupted format with other options has written it.
            remove_durably(disk, &zero).await?;
        }
        if dir.kind == DirKind::Data {
            // No node starts if it is there. This removes it only if it is empty.
            let _ = disk.remove_dir(&partition_dir).await;
        }
        if plan.layout() == Layout::V4_4 && dir.legacy_bootstrap {
            remove_durably(disk, &legacy).await?;
            (self.watch)(FormatEvent::LegacyRemoved(&legacy));
        }
        Ok(())
    }

    /// Replaces a small file, or creates it.
    async fn replace(&mut self, path: &Path, bytes: &[u8]) -> Result<(), IoError> {
        if self.disk.stat(path).await?.is_none() {
            self.files.push(path.to_path_buf());
        }
        replace(self.disk, path, bytes, mode_of(path)).await
    }

    /// Creates a directory and its missing parents durably.
    async fn make_dirs(&mut self, path: &Path) -> Result<(), IoError> {
        let mut missing = Vec::new();
        let mut at = path.to_path_buf();
        while self.disk.stat(&at).await?.is_none() {
            missing.push(at.clone());
            let above = parent(&at);
            if above == at {
                break;
            }
            at = above;
        }
        if missing.is_empty() {
            // The process that created it may have died before it synced the parent.
            return create_dir_durably(self.disk, path).await;
        }
        for dir in missing.into_iter().rev() {
            self.dirs.push(dir.clone());
            create_dir_durably(self.disk, &dir).await?;
        }
        Ok(())
    }
}

/// Writes a zero checkpoint with the steps of every snapshot: part file, sync, rename, directory
/// sync. It replaces an existing one.
async fn write_snapshot(disk: &dyn Disk, dir: &Path, bytes: Vec<u8>) -> Result<(), IoError> {
    // The name has no random number, so this format removes what a killed one has left. It may contain SCRAM keys.
    let part = dir.join(names::checkpoint_part_name(0, 0, 0));
    remove_if_exists(disk, &part).await?;
    let written = async {
        let file = disk.open(&part, OpenHow::CreateNew { mode: SNAPSHOT_MODE }).await?;
        file.write_at(0, vec![Bytes::from(bytes)]).await?;
        file.sync_all().await
    };
    let published = match written.await {
        Ok(()) => publish(disk, &part, &dir.join(names::checkpoint_name(0, 0))).await,
        Err(error) => Err(error),
    };
    if published.is_err() {
        // Ignore a second error: no reader uses a part file, and the first error is the reason.
        let _ = disk.remove(&part).await;
    }
    published
}
