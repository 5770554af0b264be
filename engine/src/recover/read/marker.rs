//! The content of `kraftlog.has-log`, the marker beside the folder of a log. `decide/vanished_log.rs` has its purpose.
//!
//! The marker has the cluster id and the directory id, and counts only while `meta.properties` has the same
//! ones. So a format by Kafka, which leaves the file, begins a new log too. A store adds a line with its kind.

use crate::recover::read::small_file::small_file;
use crate::values::kind::LogKind;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names;
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// The marker, in the log directory.
pub const LOG_MARKER: &str = "kraftlog.has-log";

const FILE_BYTES_MAX: usize = 1 << 20;

/// True if the directory has a marker with its current identity.
pub(crate) async fn is_marked(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    Ok(after_identity(disk, dir).await?.is_some())
}

/// The kind of store that such a marker names.
pub(crate) async fn kind_in_marker(disk: &dyn Disk, dir: &Path) -> Result<Option<LogKind>, IoError> {
    let rest = after_identity(disk, dir).await?.unwrap_or_default();
    let name = str::from_utf8(&rest).ok().and_then(|line| line.strip_prefix("kind="));
    Ok(name.and_then(|name| LogKind::from_name(name.trim_end())))
}

/// The content that the marker of this directory must have, unless it has that already.
pub(crate) async fn missing_marker(
    disk: &dyn Disk,
    dir: &Path,
    kind: LogKind,
) -> Result<Option<String>, IoError> {
    let mut text = identity_lines(disk, dir).await?;
    if kind.is_store() {
        text += &format!("kind={}\n", kind.name());
    }

    let found = small_file(disk, &dir.join(LOG_MARKER), FILE_BYTES_MAX).await?;
    Ok(Some(text).filter(|text| found.as_deref() != Some(text.as_bytes())))
}

/// `None` if there is no marker with the current identity.
async fn after_identity(disk: &dyn Disk, dir: &Path) -> Result<Option<Vec<u8>>, IoError> {
    let Some(found) = small_file(disk, &dir.join(LOG_MARKER), FILE_BYTES_MAX).await? else { return Ok(None) };
    Ok(found.strip_prefix(identity_lines(disk, dir).await?.as_bytes()).map(<[u8]>::to_vec))
}

/// The ids are empty without a `meta.properties`.
async fn identity_lines(disk: &dyn Disk, dir: &Path) -> Result<String, IoError> {
    let bytes = small_file(disk, &dir.join(names::META_PROPERTIES), FILE_BYTES_MAX).await?;
    let identity = bytes.and_then(|bytes| MetaProperties::parse(&bytes).ok());
    let (cluster_id, directory_id) =
        identity.map(|ids| (ids.cluster_id, ids.directory_id)).unwrap_or_default();

    let directory_id = directory_id.map(|id| id.to_string());
    Ok(format!(
        "cluster.id={}\ndirectory.id={}\n",
        cluster_id.unwrap_or_default(),
        directory_id.unwrap_or_default()
    ))
}
