//! The first step of an open: reads the directory, and refuses it if it is of another kind, or if a small file
//! is lost or damaged.

use crate::log_state::state::State;
use crate::log_state::state_record::{DecodedFile, STATE_RECORD_FILE};
use crate::log_state::vote::OwnId;
use crate::recover::read::dir_kind::dir_kind;
use crate::recover::read::found_dir::{FoundDir, read_node_id, read_small_files};
use crate::values::config::LogConfig;
use crate::values::ids::Offset;
use crate::values::outcome::open_error::OpenError;
use kraftlog_io::disk::parent;
use kraftlog_io::{Disk, Entry};
use std::path::Path;

/// Reads everything except the content of logs and snapshots. `entries` is the listing of `part_dir`.
pub(crate) async fn read_dir(
    disk: &dyn Disk,
    part_dir: &Path,
    entries: Vec<Entry>,
    config: &LogConfig,
) -> Result<FoundDir, OpenError> {
    let dir = parent(part_dir);
    let (mut found, mut refusals) = read_all_entries(disk, part_dir, entries, config).await?;
    let kind = dir_kind(disk, part_dir, &found, config).await?;
    kind.check(&dir, config.kind)?;

    if config.kind.is_store() {
        refusals.extend(check_has_state_record(part_dir, &found, kind.is_stored).err());
    }
    let is_record_lost = |refusal: &OpenError| matches!(refusal, OpenError::StateRecordLost { .. });
    if config.is_salvage() && refusals.iter().any(is_record_lost) {
        refusals.retain(|refusal| !is_record_lost(refusal));
        // `kraftlog.state` may be older than the newest snapshot.
        let state = found.state.get_or_insert(State { kind: Some(config.kind), ..State::blank() });
        state.snapshot = found.catalog.latest().or(state.snapshot);
    }
    if let Some(refusal) = refusals.into_iter().next() {
        return Err(refusal);
    }

    found.set_kind(config.kind);
    found.node_id = match read_node_id(disk, &dir).await {
        // If the configuration has the node id, the log can be opened without reading `meta.properties`.
        Err(error) if config.node_id.is_some() && !error.is_shortage() => OwnId::Damaged,
        read => read?,
    };
    Ok(found)
}

/// As [`read_dir`], for a directory of any kind. It continues after a small file that cannot be used, and returns the
/// errors of such files.
pub(crate) async fn read_all_entries(
    disk: &dyn Disk,
    part_dir: &Path,
    entries: Vec<Entry>,
    config: &LogConfig,
) -> Result<(FoundDir, Vec<OpenError>), OpenError> {
    let (mut found, refusals) = read_small_files(disk, part_dir, entries, config).await?;
    found.apply_state_record();
    if let Some(kind) = found.state.as_ref().and_then(|state| state.kind) {
        found.set_kind(kind);
    }
    Ok((found, refusals))
}

/// Refuses a store that has lost its state record together with `kraftlog.state`, which would name it.
///
/// Only the stores of 0.2.0 and earlier releases have no record, and they have `partition.metadata` instead.
pub(crate) fn check_has_state_record(
    part_dir: &Path,
    found: &FoundDir,
    is_kind_stored: bool,
) -> Result<(), OpenError> {
    let has_log = found.segments.iter().any(|segment| segment.len > 0 || segment.base > Offset::ZERO);
    let is_of_earlier_release = found.state.is_some() || found.partition_metadata_exists;
    let needs_record =
        if is_kind_stored { !found.segments.is_empty() } else { has_log && !is_of_earlier_release };

    if needs_record && !matches!(found.record, Some(DecodedFile::Version2(_))) {
        let exists = found.has_file(STATE_RECORD_FILE);
        return Err(OpenError::StateRecordLost { path: part_dir.join(STATE_RECORD_FILE), exists });
    }
    Ok(())
}
