//! Moves a new log to its final place, and the old files of the node out of the way.
//!
//! The path of the new `meta.properties` tells which step is complete. It moves through these paths in order, and each move is
//! durable before the next step begins:
//!
//! 1. `kraftlog.new/`, beside the new log: everything is complete. The old `meta.properties` is moved first, so that no Kafka
//!    starts from here on.
//! 2. `kraftlog.restore-old`: old files are moved to `kraftlog.old-N/`.
//! 3. `kraftlog.restore-new`: the new files are moved in.
//! 4. `meta.properties` in the log directory: done.
//!
//! A crash leaves one of these states, and [`finish_interrupted`] continues there. A Kafka ignores directories in
//! `__cluster_metadata-0`.

use super::dirs::{RestoreDirs, is_interrupted};
use super::error::RestoreError;
use super::event::RestoreEvent;
use super::old_files::{new_old_dir, newest_old_dir};
use super::transfer::move_files;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_core::internal::{
    DirState, Ensemble, META_PROPERTIES_BYTES_MAX, RESTORE_MARKS, write_meta_properties,
};
use kraftlog_core::node::NodeConfig;
use kraftlog_io::atomic::{create_dir_all_durably, publish};
use kraftlog_io::disk::{read_file, remove_tree};
use kraftlog_io::{Disk, IoError, Rt};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// No file has this name.
const NO_FILE: &str = "kraftlog.no-file";

/// Refuses a `__cluster_metadata-0` that is a mount point, or a link to another file system. The identities move between it and the
/// log directory, and a file moves in one step only within one mount.
///
/// This tries to move a file that does not exist, so nothing changes. Linux compares the mounts before it looks for the file.
/// Device numbers alone would not be enough: the same file system can be mounted at both places. But only they show a btrfs
/// subvolume, which is no mount.
pub(super) async fn refuse_other_mount(disk: &dyn Disk, dir: &Path) -> Result<(), RestoreError> {
    let RestoreDirs { home, part, .. } = RestoreDirs::new(dir);
    let moved = disk.rename(&home.join(NO_FILE), &part.join(NO_FILE)).await;
    let device = |dir: &Path| std::fs::metadata(dir).map(|meta| meta.dev());
    let has_other_device = matches!((device(&home), device(&part)), (Ok(home), Ok(part)) if home != part);
    if has_other_device || moved.is_err_and(|error| crosses_mounts(&error)) {
        return Err(RestoreError::OtherMount { home, part });
    }
    // Also if there is no such directory yet.
    Ok(())
}

fn crosses_mounts(error: &IoError) -> bool {
    error.cause.kind() == std::io::ErrorKind::CrossesDevices
}

/// Finishes an interrupted restore of the metadata directory. Returns false if there is none.
///
/// The future is `Send` if the closure is.
///
/// # Errors
/// [`RestoreError::Locked`], or errors of the disk. Call it again when the cause is removed.
pub async fn finish_interrupted(
    disk: &dyn Disk,
    rt: &dyn Rt,
    config: &NodeConfig,
    mut on_event: &mut (impl FnMut(RestoreEvent<'_>) + ?Sized),
) -> Result<bool, RestoreError> {
    let dir = config.metadata_dir();
    if !is_interrupted(disk, dir).await? {
        return Ok(false);
    }
    let _lock = rt.lock_dir(dir)?;
    install(disk, rt, config, &mut on_event).await?;
    Ok(true)
}

/// Continues from the state in which the directory is. The caller has its lock.
pub(super) async fn install(
    disk: &dyn Disk,
    rt: &dyn Rt,
    config: &NodeConfig,
    on_event: &mut impl FnMut(RestoreEvent<'_>),
) -> Result<(), RestoreError> {
    let dirs = RestoreDirs::new(config.metadata_dir());
    match move_all(disk, rt, config, &dirs, on_event).await {
        Err(RestoreError::Io(error)) if crosses_mounts(&error) => {
            Err(RestoreError::OtherMount { home: dirs.home, part: dirs.part })
        }
        moved => moved,
    }
}

async fn move_all(
    disk: &dyn Disk,
    rt: &dyn Rt,
    config: &NodeConfig,
    dirs: &RestoreDirs,
    on_event: &mut impl FnMut(RestoreEvent<'_>),
) -> Result<(), RestoreError> {
    let [moving_old, moving_new] = RESTORE_MARKS.map(|name| dirs.part.join(name));
    if disk.stat(&dirs.staged_identity()).await?.is_some() {
        on_event(RestoreEvent::Created(&dirs.stage));
        if disk.stat(&dirs.identity()).await?.is_some() {
            let old = new_old_dir(disk, &dirs.part).await?;
            on_event(RestoreEvent::Created(&old));
            publish(disk, &dirs.identity(), &old.join(names::META_PROPERTIES)).await?;
        }
        publish(disk, &dirs.staged_identity(), &moving_old).await?;
    }
    if disk.stat(&moving_old).await?.is_some() {
        // Without one, the directory was empty.
        if let Some(old) = newest_old_dir(disk, &dirs.part).await? {
            move_files(disk, &dirs.part, &old).await?;
        }
        publish(disk, &moving_old, &moving_new).await?;
    }
    if disk.stat(&moving_new).await?.is_some() {
        let staged = dirs.stage.join(names::METADATA_PARTITION_DIR);
        if disk.stat(&staged).await?.is_some() {
            move_files(disk, &staged, &dirs.part).await?;
        }
        remove_tree(disk, &dirs.stage).await?;
        identify_other_dirs(disk, rt, config, &moving_new, on_event).await?;
        publish(disk, &moving_new, &dirs.identity()).await?;
    }
    Ok(())
}

/// Gives the other log directories of the node the same identity, if they have none.
async fn identify_other_dirs(
    disk: &dyn Disk,
    rt: &dyn Rt,
    config: &NodeConfig,
    identity: &Path,
    on_event: &mut impl FnMut(RestoreEvent<'_>),
) -> Result<(), RestoreError> {
    let bytes = read_file(disk, identity, META_PROPERTIES_BYTES_MAX).await?.unwrap_or_default();
    let props = MetaProperties::parse(&bytes)
        .map_err(|cause| super::error::CopyError::Identity { path: identity.to_path_buf(), cause })?;
    let ensemble = Ensemble::load(disk, &config.all_dirs(), config.metadata_dir()).await;
    let others = ensemble.dirs().iter().filter(|dir| dir.path != config.metadata_dir());
    for dir in others.filter(|dir| matches!(dir.state, DirState::Blank | DirState::Missing)) {
        identify(disk, rt, &ensemble, &dir.path, props.clone()).await?;
        on_event(RestoreEvent::Created(&dir.path));
    }
    Ok(())
}

/// Writes `props` into an empty directory of the node, with a new directory id.
pub(super) async fn identify(
    disk: &dyn Disk,
    rt: &dyn Rt,
    ensemble: &Ensemble,
    dir: &Path,
    mut props: MetaProperties,
) -> Result<(), IoError> {
    create_dir_all_durably(disk, dir).await?;
    props.directory_id = Some(ensemble.new_directory_id(props.directory_id.as_slice(), &mut || rt.random()));
    write_meta_properties(disk, rt, dir, &props).await
}
