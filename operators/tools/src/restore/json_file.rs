//! The JSON files of a fitted restore. Each is an object with a `version`.

use super::error::RestoreError;
use crate::offline::fit_file::FIT_BYTES_MAX;
use kraftlog_io::access::FILE_MODE;
use kraftlog_io::disk::read_file;
use kraftlog_io::{Disk, IoError, atomic};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The format that every release reads.
pub(super) const VERSION: u32 = 1;
/// That of instructions with markers or revived replicas. Release 0.1.2, which wrote version 2, would not close them, so it must refuse the file.
pub(super) const VERSION_WITH_CLOSING: u32 = 3;

#[derive(Deserialize)]
struct Versioned {
    version: u32,
}

/// `None` if there is no such file. `check` says what is wrong with the content.
pub(super) async fn read<T: DeserializeOwned>(
    disk: &dyn Disk,
    path: &Path,
    check: impl Fn(&T) -> Result<(), String>,
) -> Result<Option<T>, RestoreError> {
    let Some(bytes) = read_file(disk, path, FIT_BYTES_MAX).await? else { return Ok(None) };
    let bad = |fault: String| RestoreError::BadFitFile {
        path: path.to_path_buf(),
        fault: fault.escape_debug().take(300).collect(),
    };
    let Versioned { version } = serde_json::from_slice(&bytes).map_err(|error| bad(error.to_string()))?;
    if !(VERSION..=VERSION_WITH_CLOSING).contains(&version) {
        return Err(bad(format!("it has version {version}")));
    }
    let value = serde_json::from_slice(&bytes).map_err(|error| bad(error.to_string()))?;
    check(&value).map_err(bad)?;
    Ok(Some(value))
}

/// Replaces the file, durably.
pub(super) async fn write(
    disk: &dyn Disk,
    path: &Path,
    value: &(impl Serialize + Sync),
) -> Result<(), IoError> {
    let bytes = serde_json::to_vec(value).expect("all keys are texts");
    atomic::replace(disk, path, &bytes, FILE_MODE).await
}
