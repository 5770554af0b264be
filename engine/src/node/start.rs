//! The steps of a start: look, lock, look again, write what is missing.
//!
//! The node locks every directory before it writes a `meta.properties`. It locks the metadata directory
//! first, because a running node always has that lock. The plan that counts is made from what was read under the locks.
//! Each file is replaced as a whole: those of the data directories together, and that of the metadata directory last.
//! The next start completes what a crash leaves.

use super::config::NodeConfig;
use super::ensemble::LogDirError;
use super::error::StartError;
use super::findings::StartFindings;
use super::plan::{OfflineDir, StartPlan};
use crate::files::dir::DirInner;
use crate::files::steps::{for_all, write_meta_properties};
use crate::sync::on_lane::on_lane;
use crate::values::target::target;
use kraftlog_codecs::meta_properties::{MetaProperties, MetaVersion};
use kraftlog_io::disk::BoxFuture;
use kraftlog_io::task::UnblockDrop;
use kraftlog_io::{Disk, HeldLock, LockError, Rt, atomic};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What is needed to decide about a start.
#[derive(Clone)]
pub(super) struct Starting {
    pub(super) config: NodeConfig,
    pub(super) cluster_id: Option<String>,
    pub(super) rt: Arc<dyn Rt>,
}

/// The log directories of a started node. The files are durable, and the metadata directory is last.
pub(super) struct StartedDirs {
    pub(super) files: Vec<(PathBuf, MetaProperties)>,
    pub(super) offline: Vec<OfflineDir>,
}

/// The locks of all log directories of a node.
pub(super) struct DirLocks {
    // Fields are dropped in this order. The next start waits for the lock of the metadata directory only, and
    // expects the others to be free then.
    _data: Vec<Box<dyn HeldLock>>,
    _metadata: Arc<DirInner>,
}

impl Starting {
    /// Refuses what can be refused without locks, and creates missing directories. Returns the plan so far.
    pub(super) async fn prepare(&self) -> Result<StartPlan, StartError> {
        let (start, dir) = (self.clone(), self.config.metadata_dir());
        let looked = on_lane(&*self.rt, dir, move |disk| {
            Box::pin(async move {
                let plan = start.plan(&*disk).await?;
                let new = plan.files().iter().filter(|file| file.found.is_none());
                let created =
                    for_all(new.collect(), |file| atomic::create_dir_all_durably(&*disk, &file.dir)).await;
                created.into_iter().collect::<Result<(), _>>()?;
                Ok(plan)
            })
        });
        looked.await?.ok_or(StartError::LaneGone)?
    }

    /// Locks the data directories of a plan. Also returns the offline ones, with those whose lock file cannot be created.
    ///
    /// # Errors
    /// If somebody else uses one of them, or after a shortage of this process, which is no fault of a directory.
    pub(super) fn lock_data_dirs(
        &self,
        plan: &StartPlan,
        metadata: Arc<DirInner>,
    ) -> Result<(Arc<UnblockDrop<DirLocks>>, Vec<OfflineDir>), StartError> {
        let (mut locks, mut offline) = (Vec::new(), plan.offline().to_vec());
        let data_files = plan.files().iter().filter(|file| file.dir != self.config.metadata_dir());
        for file in data_files {
            match self.rt.lock_dir(&file.dir) {
                Ok(lock) => locks.push(lock),
                Err(LockError::Io(error)) if file.found.is_some() && !error.is_shortage() => {
                    offline.push(OfflineDir { path: file.dir.clone(), cause: LogDirError::Io { error } });
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok((Arc::new(UnblockDrop::new(DirLocks { _data: locks, _metadata: metadata })), offline))
    }

    /// Looks again, now under the locks, and writes what is missing. Directories in `offline` are left out, because
    /// nothing protects them.
    pub(super) async fn complete(
        &self,
        offline: Vec<OfflineDir>,
        locks: impl Send + 'static,
    ) -> Result<StartedDirs, StartError> {
        let (start, dir) = (self.clone(), self.config.metadata_dir());
        let completed = on_lane(&*self.rt, dir, move |disk| {
            Box::pin(async move {
                let started = match start.plan(&*disk).await {
                    Ok(plan) => start.execute(&*disk, plan, offline).await,
                    Err(error) => Err(error),
                };
                // The caller may be gone. The locks must not be free before the last write.
                drop(locks);
                started
            })
        });
        completed.await?.ok_or(StartError::LaneGone)?
    }

    #[inline(never)]
    fn plan<'a>(&'a self, disk: &'a dyn Disk) -> BoxFuture<'a, Result<StartPlan, StartError>> {
        Box::pin(async move {
            let found = StartFindings::read(disk, &self.config).await?;
            found.plan(self.cluster_id.as_deref(), &mut || self.rt.random())
        })
    }

    /// Writes the files of a plan, the metadata directory last.
    ///
    /// On return, all files are durable, including those that did not change: a killed process may have renamed a
    /// file and not synced its directory. A data directory that fails is offline, unless it is new: without a
    /// `meta.properties`, the next start would take it for a lost disk.
    #[inline(never)]
    fn execute<'a>(
        &'a self,
        disk: &'a dyn Disk,
        plan: StartPlan,
        mut offline: Vec<OfflineDir>,
    ) -> BoxFuture<'a, Result<StartedDirs, StartError>> {
        Box::pin(async move {
            for warning in plan.warnings() {
                tracing::warn!(target: target!(), "{warning}");
            }
            let is_known = |path: &Path| offline.iter().any(|dir| dir.path == path);
            let late: Vec<OfflineDir> =
                plan.offline().iter().filter(|dir| !is_known(&dir.path)).cloned().collect();
            offline.extend(late);
            let online: Vec<_> =
                plan.files().iter().filter(|file| !offline.iter().any(|dir| dir.path == file.dir)).collect();
            // The files of one step are written together.
            let (data, metadata): (Vec<_>, Vec<_>) =
                online.into_iter().partition(|file| file.dir != self.config.metadata_dir());
            // A cluster id beside a directory without a file means a lost disk. So no file gets the id before every
            // directory has a file.
            for step in [&data, &metadata] {
                let new = step.iter().filter(|file| file.found.is_none() && plan.cluster_id().is_some());
                let writes = for_all(new.collect(), |file| async move {
                    let props =
                        MetaProperties { version: MetaVersion::V2, cluster_id: None, ..file.props.clone() };
                    write_meta_properties(disk, &*self.rt, &file.dir, &props).await
                });
                writes.await.into_iter().collect::<Result<(), _>>()?;
            }
            let mut files = Vec::new();
            for step in [&data, &metadata] {
                let writes = for_all(step.clone(), |file| async move {
                    if !file.needs_write() {
                        return disk.sync_dir(&file.dir).await;
                    }
                    tracing::info!(target: target!(), dir = %file.dir.display(), "writing meta.properties");
                    write_meta_properties(disk, &*self.rt, &file.dir, &file.props).await
                });
                for (file, written) in step.iter().zip(writes.await) {
                    match written {
                        Ok(()) => files.push((file.dir.clone(), file.props.clone())),
                        Err(error) if error.is_shortage() => return Err(error.into()),
                        Err(error) if file.found.is_some() && file.dir != self.config.metadata_dir() => {
                            offline.push(OfflineDir {
                                path: file.dir.clone(),
                                cause: LogDirError::Io { error },
                            });
                        }
                        Err(error) => return Err(error.into()),
                    }
                }
            }
            for dir in &offline {
                tracing::error!(target: target!(), dir = %dir.path.display(), cause = %dir.cause, "log directory is offline until the next start");
            }
            Ok(StartedDirs { files, offline })
        })
    }
}
