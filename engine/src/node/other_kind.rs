//! Recognizes a WAL or a Raft store where the directory of a node is expected. This file writes nothing.

use super::ensemble::{DirState, Ensemble};
use crate::files::spare::SPARE_FILE;
use crate::log_state::state_record::STATE_RECORD_FILE;
use crate::recover::read::dir_kind::dir_kind;
use crate::recover::read::directory::read_all_entries;
use crate::values::config::LogConfig;
use crate::values::kind::LogKind;
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::names::METADATA_PARTITION_DIR;
use kraftlog_io::disk::{BoxFuture, list_through_links, parent};
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// The [`OpenError::WrongKind`] of a KRaft log's open, if `part_dir` belongs to a store. `part_dir` need not exist.
///
/// # Errors
/// A shortage of file handles or memory. Files that cannot be read for another reason are left to the caller's own checks.
#[inline(never)]
pub fn wrong_kind<'a>(
    disk: &'a dyn Disk,
    part_dir: &'a Path,
) -> BoxFuture<'a, Result<Option<OpenError>, IoError>> {
    Box::pin(async move {
        match check_kind(disk, part_dir).await {
            Err(error @ OpenError::WrongKind { .. }) => Ok(Some(error)),
            Err(OpenError::Io(error)) if error.is_shortage() => Err(error),
            _ => Ok(None),
        }
    })
}

/// As [`wrong_kind`], for all log directories of a node.
pub(crate) async fn store_among(disk: &dyn Disk, ensemble: &Ensemble) -> Result<Option<OpenError>, IoError> {
    for dir in ensemble.dirs() {
        let part_dir = dir.path.join(METADATA_PARTITION_DIR);
        let may_be_store = match dir.state {
            DirState::Blank | DirState::Interrupted(_) => true,
            // This saves each ordinary start from reading the small files once more.
            DirState::Props(_) => has_file_of_store(disk, &part_dir).await,
            DirState::Missing | DirState::Error(_) => false,
        };
        if may_be_store && let Some(error) = wrong_kind(disk, &part_dir).await? {
            return Ok(Some(error));
        }
    }
    Ok(None)
}

async fn check_kind(disk: &dyn Disk, part_dir: &Path) -> Result<(), OpenError> {
    let config = LogConfig::default();
    let exists = disk.stat(part_dir).await?.is_some();
    let entries = if exists { list_through_links(disk, part_dir).await? } else { Vec::new() };
    let (found, _) = read_all_entries(disk, part_dir, entries, &config).await?;

    dir_kind(disk, part_dir, &found, &config).await?.check(&parent(part_dir), LogKind::Kraft)
}

/// Each store with an identity has one of these files.
async fn has_file_of_store(disk: &dyn Disk, part_dir: &Path) -> bool {
    for name in [STATE_RECORD_FILE, SPARE_FILE] {
        if !matches!(disk.stat(&part_dir.join(name)).await, Ok(None)) {
            return true;
        }
    }
    false
}
