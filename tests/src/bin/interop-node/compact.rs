//! Replaces all records and snapshots of a node with one snapshot of the loader.

use crate::activate::start_node;
use crate::write::{batch_of, commit, lead_next_epoch, now_ms};
use kraftlog::loader::Loader;
use kraftlog_codecs::metadata::NoOpRecord;
use kraftlog_io::rt::block_on;
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;

/// Starts the only voter with this `server.properties`, which needs the smallest retention and `metadata.log.segment.ms=1`.
pub(crate) fn compact(config: &Path) -> Result<Value, Box<dyn Error>> {
    let node = start_node(config)?;
    let (log, _report) = node.open_log_blocking()?;
    let loader = Loader::start(&node, &log)?;
    let directory =
        node.identity().directory_id(node.config().metadata_dir()).ok_or("the directory has no id")?;
    let epoch = lead_next_epoch(&log, node.identity().node_id(), directory)?;
    block_on(loader.wait_for(log.end_offset()))?;
    let frozen = block_on(loader.write_snapshot())?;

    // The last segment is never removed. A later timestamp begins a new one.
    commit(&log, log.append_as_leader(epoch, batch_of(&NoOpRecord::default().into(), now_ms() + 2)?)?)?;
    block_on(log.clean())?;
    log.close_blocking()?;
    Ok(json!({ "snapshot": frozen.id.to_string() }))
}
