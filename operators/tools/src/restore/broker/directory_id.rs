//! Changes `directory.id` in a `meta.properties`, and nothing else. So the undo of a join brings back the same bytes.

use crate::restore::error::RestoreError;
use kraftlog_codecs::properties::Properties;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::internal::META_PROPERTIES_BYTES_MAX;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::disk::{parent, read_file};
use kraftlog_io::{Disk, atomic};
use std::path::Path;

const KEY: &str = "directory.id";

/// Refuses a file that [`replace`] cannot change.
pub(super) async fn check(disk: &dyn Disk, path: &Path, from: Uuid, to: Uuid) -> Result<(), RestoreError> {
    changed(disk, path, from, to).await.map(drop)
}

/// It is durable, and can be repeated.
pub(super) async fn replace(disk: &dyn Disk, path: &Path, from: Uuid, to: Uuid) -> Result<(), RestoreError> {
    match changed(disk, path, from, to).await? {
        Some(bytes) => Ok(atomic::replace(disk, path, &bytes, FILE_MODE).await?),
        // An earlier attempt may have ended before this sync.
        None => Ok(disk.sync_dir(&parent(path)).await?),
    }
}

/// The content with the other id. `None` if it has that already.
async fn changed(
    disk: &dyn Disk,
    path: &Path,
    from: Uuid,
    to: Uuid,
) -> Result<Option<Vec<u8>>, RestoreError> {
    let (from, to) = (from.to_string(), to.to_string());
    let has_new_id = |bytes: &[u8]| {
        Properties::parse(bytes).is_ok_and(|all| all.get(KEY).is_some_and(|id| id.trim() == to))
    };

    let bytes = read_file(disk, path, META_PROPERTIES_BYTES_MAX).await?.unwrap_or_default();
    if has_new_id(&bytes) {
        return Ok(None);
    }

    let places = bytes.windows(from.len()).enumerate().filter(|(_, text)| *text == from.as_bytes());
    let mut candidates =
        places.map(|(at, _)| [&bytes[..at], to.as_bytes(), &bytes[at + from.len()..]].concat());
    match candidates.find(|candidate| has_new_id(candidate)) {
        Some(changed) => Ok(Some(changed)),
        None => Err(RestoreError::DirectoryIdNotFound { path: path.to_path_buf(), id: from }),
    }
}
