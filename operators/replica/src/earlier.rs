//! Earlier states of the copy. One is saved before the copy follows a leader whose log could not be compared with it.
//!
//! Each is a log directory in `kraftlog.earlier`, named after its end offset and epoch, with the newest snapshot and the records after it.
//! Its `meta.properties` is written last and removed first: after a crash, a directory without it is incomplete, and the next save removes it.
//! The bytes are copied, because the log changes its segments in place, and a hard link would change with them.

use crate::directory::{SMALL_FILE_BYTES_MAX, io_failed};
use crate::error::ObserveError;
use bytes::BytesMut;
use kraftlog_core::bare_log::{Isolation, LogError};
use kraftlog_core::codecs::names::{self, META_PROPERTIES, METADATA_PARTITION_DIR, QUORUM_STATE};
use kraftlog_core::io::access::{FILE_MODE, RECORDS_MODE, SNAPSHOT_MODE};
use kraftlog_core::io::{Disk, EntryKind, IoError, IoErrorKind, OpenHow, atomic, disk};
use kraftlog_core::{EpochEnd, ErrorKind, MetadataLog, Offset};
use kraftlog_tools::restore::OBSERVER_MARKER;
use std::path::{Path, PathBuf};

/// The folder of a copy that has its [saved states](crate::Notice::Saved).
pub const EARLIER_STATES: &str = "kraftlog.earlier";
const STATES_MAX: usize = 3;
const CHUNK_BYTES: usize = 1 << 20;
/// A new segment begins after this size.
const SEGMENT_BYTES: u64 = 1 << 30;

pub(crate) struct Saved {
    pub(crate) path: PathBuf,
    /// The oldest states, which are above the limit. The caller reports and removes them.
    pub(crate) surplus: Vec<PathBuf>,
}

/// Saves the copy in `dir`, durably, unless this state is saved already. Nothing may be appended meanwhile.
pub(crate) async fn save(disk: &dyn Disk, dir: &Path, log: &MetadataLog) -> Result<Saved, ObserveError> {
    let EpochEnd { epoch, end_offset } = log.durable_position();
    let path = dir.join(EARLIER_STATES).join(format!("{:020}-{:010}", end_offset.0, epoch.0));
    let mut states = complete_states(disk, &dir.join(EARLIER_STATES)).await.map_err(io_failed)?;
    if states.contains(&path) {
        // The process that saved it may have ended before this sync.
        disk.sync_dir(&path).await.map_err(io_failed)?;
    } else if let Err(error) = write(disk, dir, log, &path).await {
        // If this fails too, the next save removes it.
        let _ = remove(disk, &path).await;
        return Err(error);
    }
    states.retain(|state| *state != path);
    states.truncate(states.len().saturating_sub(STATES_MAX - 1));
    Ok(Saved { path, surplus: states })
}

/// Keeps other users from the states that an earlier release has saved in `dir`.
pub(crate) async fn protect(disk: &dyn Disk, dir: &Path) -> Result<(), IoError> {
    // Usually there is no such folder. The observer owns it, so any other error means a file system without modes.
    let _ = disk.exclude_others(&dir.join(EARLIER_STATES)).await;
    Ok(())
}

pub(crate) async fn remove(disk: &dyn Disk, state: &Path) -> Result<(), IoError> {
    atomic::remove_durably(disk, &state.join(META_PROPERTIES)).await?;
    remove_tree(disk, state).await?;
    disk.sync_dir(&disk::parent(state)).await
}

async fn remove_tree(disk: &dyn Disk, dir: &Path) -> Result<(), IoError> {
    for entry in disk.list(dir).await? {
        let path = dir.join(entry.name);
        if entry.kind == EntryKind::Dir {
            Box::pin(remove_tree(disk, &path)).await?;
        } else {
            disk.remove(&path).await?;
        }
    }
    disk.remove_dir(dir).await
}

/// Oldest first. Removes the incomplete ones, and ignores those that an operator has renamed.
async fn complete_states(disk: &dyn Disk, folder: &Path) -> Result<Vec<PathBuf>, IoError> {
    atomic::create_dir_durably(disk, folder).await?;
    let is_number = |text: &str, digits| text.len() == digits && text.bytes().all(|c| c.is_ascii_digit());
    let mut states = Vec::new();
    for entry in disk.list(folder).await? {
        let (end, epoch) = entry.name.split_once('-').unwrap_or_default();
        if entry.kind == EntryKind::Dir && is_number(end, 20) && is_number(epoch, 10) {
            let state = folder.join(entry.name);
            match disk.stat(&state.join(META_PROPERTIES)).await? {
                Some(_) => states.push(state),
                None => remove(disk, &state).await?,
            }
        }
    }
    states.sort();
    Ok(states)
}

async fn write(disk: &dyn Disk, dir: &Path, log: &MetadataLog, state: &Path) -> Result<(), ObserveError> {
    let part_dir = state.join(METADATA_PARTITION_DIR);
    atomic::create_dir_all_durably(disk, &part_dir).await.map_err(io_failed)?;
    let mut next = Offset::ZERO;
    if let Some(id) = log.latest_snapshot() {
        // After `snapshot_bytes`, the log would keep this snapshot for a follower.
        let to = part_dir.join(names::checkpoint_name(id.end_offset.0, id.epoch.0));
        copy_snapshot(disk, &log.snapshot_path(id), &to).await.map_err(|cause| {
            let was_cleaned = cause.kind() == IoErrorKind::NotFound && log.latest_snapshot() != Some(id);
            if was_cleaned { ObserveError::storage(ErrorKind::Retry, cause) } else { io_failed(cause) }
        })?;
        next = id.end_offset;
    }
    // An empty log has a segment, too.
    next = write_segment(disk, log, next, &part_dir).await?;
    while next < log.durable_end() {
        next = write_segment(disk, log, next, &part_dir).await?;
    }
    disk.sync_dir(&part_dir).await.map_err(io_failed)?;
    for name in [&format!("{METADATA_PARTITION_DIR}/{QUORUM_STATE}"), OBSERVER_MARKER, META_PROPERTIES] {
        let read = disk::read_file(disk, &dir.join(name), SMALL_FILE_BYTES_MAX).await;
        if let Some(bytes) = read.map_err(io_failed)? {
            atomic::replace(disk, &state.join(name), &bytes, FILE_MODE).await.map_err(io_failed)?;
        }
    }
    Ok(())
}

async fn copy_snapshot(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), IoError> {
    let from = disk.open(from, OpenHow::Read).await?;
    let to = disk.open(to, OpenHow::CreateNew { mode: SNAPSHOT_MODE }).await?;
    for position in (0..from.len().await?).step_by(CHUNK_BYTES) {
        let bytes = from.read_at(position, CHUNK_BYTES, BytesMut::new()).await?;
        to.write_at(position, vec![bytes.freeze()]).await?;
    }
    to.sync_all().await
}

/// Returns the offset after its last record.
async fn write_segment(
    disk: &dyn Disk,
    log: &MetadataLog,
    base: Offset,
    to: &Path,
) -> Result<Offset, ObserveError> {
    let path = to.join(names::segment_name(base.0));
    let file = disk.open(&path, OpenHow::CreateNew { mode: RECORDS_MODE }).await.map_err(io_failed)?;
    let (mut next, mut position) = (base, 0);
    while next < log.durable_end() && position < SEGMENT_BYTES {
        let read = log.read(next, Isolation::Uncommitted, CHUNK_BYTES).await.map_err(|cause| {
            let was_cleaned = matches!(cause, LogError::OutOfRange { .. });
            ObserveError::storage(if was_cleaned { ErrorKind::Retry } else { cause.kind() }, cause)
        })?;
        file.write_at(position, vec![read.bytes.clone()]).await.map_err(io_failed)?;
        (next, position) = (read.next, position + read.bytes.len() as u64);
    }
    file.sync_all().await.map_err(io_failed)?;
    Ok(next)
}
