//! The log directories of the node that is restored: whether a restore may write there.

use super::dirs::{is_interrupted, is_join_interrupted};
use super::error::RestoreError;
use super::install;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_core::internal::{DirState, Ensemble, RESTORE_STAGE_DIR, wrong_kind};
use kraftlog_core::node::NodeConfig;
use kraftlog_io::{Disk, EntryKind};
use std::path::Path;

/// Refuses a node whose metadata directory contains a WAL or a Raft store.
pub(super) async fn refuse_store(disk: &dyn Disk, config: &NodeConfig) -> Result<(), RestoreError> {
    let error = wrong_kind(disk, &config.metadata_dir().join(names::METADATA_PARTITION_DIR)).await?;
    error.map_or(Ok(()), |error| Err(RestoreError::Dir(error)))
}

/// The identity in the metadata directory, if it belongs to this node. Any other directory must be empty.
pub(super) async fn target(
    disk: &dyn Disk,
    config: &NodeConfig,
) -> Result<Option<MetaProperties>, RestoreError> {
    let dir = config.metadata_dir();
    if is_interrupted(disk, dir).await? || is_join_interrupted(disk, dir).await? {
        return Err(RestoreError::Interrupted { dir: dir.to_path_buf() });
    }
    let ensemble = Ensemble::load(disk, std::slice::from_ref(&dir.to_path_buf()), dir).await;
    ensemble.verify(None, Some(config.node_id()))?;
    match ensemble.dirs().first().map(|found| &found.state) {
        Some(DirState::Props(props)) => Ok(Some(props.clone())),
        Some(DirState::Error(cause)) => Err(RestoreError::LogDir(cause.clone())),
        Some(DirState::Blank | DirState::Interrupted(_)) => {
            // First, because a mount point is content, too.
            install::refuse_other_mount(disk, dir).await?;
            refuse_content(disk, dir).await.map(|()| None)
        }
        Some(DirState::Missing) | None => Ok(None),
    }
}

/// Refuses a directory without an identity that has anything except what an interrupted restore or the system left.
async fn refuse_content(disk: &dyn Disk, dir: &Path) -> Result<(), RestoreError> {
    for entry in disk.list(dir).await? {
        let path = dir.join(&entry.name);
        let is_left_over = entry.name == names::LOCK || entry.name == "lost+found";
        let only_staged = entry.name == names::METADATA_PARTITION_DIR
            && entry.kind == EntryKind::Dir
            && disk.list(&path).await?.iter().all(|inside| inside.name == RESTORE_STAGE_DIR);
        if !is_left_over && !only_staged {
            return Err(RestoreError::NotEmpty { dir: dir.to_path_buf(), found: entry.name });
        }
    }
    Ok(())
}

/// The other log directories belong to this node. If it has lost all of them, they are empty and get its identity. One that is empty
/// beside others that are not may be a disk that is not mounted.
pub(super) async fn check_other_dirs(
    disk: &dyn Disk,
    config: &NodeConfig,
    ensemble: &Ensemble,
    id: &str,
) -> Result<(), RestoreError> {
    ensemble.verify(Some(id), Some(config.node_id()))?;
    let has_identity = ensemble.formatted().next().is_some();
    for dir in ensemble.dirs().iter().filter(|dir| dir.path != config.metadata_dir()) {
        match &dir.state {
            DirState::Blank | DirState::Missing if has_identity => {
                return Err(RestoreError::DiskMissing { dir: dir.path.clone() });
            }
            DirState::Blank | DirState::Interrupted(_) => refuse_content(disk, &dir.path).await?,
            DirState::Error(cause) => return Err(RestoreError::LogDir(cause.clone())),
            DirState::Props(_) | DirState::Missing => {}
        }
    }
    Ok(())
}
