//! Whether a directory without a log is new, or has lost a log without which it must not begin again.
//!
//! The files of a log cannot show that all of them are gone. So an only voter, and a log of own records, keep a *marker* outside of
//! their folder, beside `meta.properties`. `lane/log_lane/marker.rs` writes it after the first segment is durable.
//!
//! The marker has the cluster id and the directory id, and counts only while `meta.properties` has the same ones. So a format by Kafka,
//! which leaves the file, begins a new log too. Without a marker, as after Kafka or an earlier release, the directory counts as new.

use crate::recover::read::found_dir::small_file;
use crate::values::config::{LogConfig, Role};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::meta_properties::MetaProperties;
use kraftlog_codecs::names::{self, Name};
use kraftlog_io::{Disk, IoError};
use std::path::Path;

/// The marker, in the log directory.
pub const LOG_MARKER: &str = "kraftlog.has-log";

const FILE_BYTES_MAX: usize = 1 << 20;

/// Refuses a log directory that has its marker, but neither a segment nor a snapshot of records. An observer fetches its log again.
///
/// # Errors
/// [`OpenError::LogVanished`], and those of the disk.
pub async fn check_not_vanished(disk: &dyn Disk, dir: &Path, config: &LogConfig) -> Result<(), OpenError> {
    if config.role == Role::Observer || !is_marked(disk, dir).await? {
        return Ok(());
    }

    let path = dir.join(names::METADATA_PARTITION_DIR);
    let entries = if disk.stat(&path).await?.is_some() { disk.list(&path).await? } else { Vec::new() };
    if entries.iter().any(|entry| is_part_of_log(&entry.name)) {
        return Ok(());
    }

    // A restore takes only Kafka's records.
    let is_of_node = !config.has_own_records && disk.stat(&dir.join(names::META_PROPERTIES)).await?.is_some();
    Err(OpenError::LogVanished { path, marker: dir.join(LOG_MARKER), is_of_node })
}

/// True if the directory has a marker with its current identity.
pub(crate) async fn is_marked(disk: &dyn Disk, dir: &Path) -> Result<bool, IoError> {
    let Some(found) = small_file(disk, &dir.join(LOG_MARKER), FILE_BYTES_MAX).await? else {
        return Ok(false);
    };
    Ok(found == marker_text(disk, dir).await?.as_bytes())
}

/// The content of the marker for this directory. A log that is alone has no ids.
pub(crate) async fn marker_text(disk: &dyn Disk, dir: &Path) -> Result<String, IoError> {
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

fn is_part_of_log(name: &str) -> bool {
    match Name::parse(name) {
        Name::Segment(_) => true,
        // A format writes the zero checkpoint.
        Name::Checkpoint { end_offset, .. } => end_offset > 0,
        _ => false,
    }
}
