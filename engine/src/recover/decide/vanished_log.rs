//! Whether a directory without a log is new, or has lost a log without which it must not begin again.
//!
//! The files of a log cannot show that all of them are gone. So an only voter, and a store, keep a *marker* outside of
//! their folder, beside `meta.properties`. `lane/log_lane/marker.rs` writes it after the first segment is durable.
//!
//! Without a marker, as after Kafka or an earlier release, the directory counts as new.

use crate::recover::read::marker::{LOG_MARKER, is_marked};
use crate::values::config::{LogConfig, Role};
use crate::values::outcome::open_error::OpenError;
use kraftlog_codecs::names::{self, Name};
use kraftlog_io::Disk;
use std::path::Path;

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
    let is_of_node = !config.kind.is_store() && disk.stat(&dir.join(names::META_PROPERTIES)).await?.is_some();
    Err(OpenError::LogVanished { path, marker: dir.join(LOG_MARKER), is_of_node })
}

fn is_part_of_log(name: &str) -> bool {
    match Name::parse(name) {
        Name::Segment(_) => true,
        // A format writes the zero checkpoint.
        Name::Checkpoint { end_offset, .. } => end_offset > 0,
        _ => false,
    }
}
