//! The first start of a node that is the only voter of a new cluster: it writes the bootstrap records.

use crate::write::commit;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::node::{Node, NodeConfig, StartOptions};
use kraftlog::{Epoch, Offset};
use kraftlog_codecs::properties::Properties;
use kraftlog_io::BackendChoice;
use kraftlog_io::rt::block_on;
use serde_json::{Value, json};
use std::error::Error;
use std::path::Path;

pub(crate) fn read_config(path: &Path) -> Result<NodeConfig, Box<dyn Error>> {
    Ok(NodeConfig::from_properties(&Properties::parse(&std::fs::read(path)?)?)?)
}

pub(crate) fn start_node(config: &Path) -> Result<Node, Box<dyn Error>> {
    let mut options = StartOptions::default();
    options.backend = BackendChoice::from_env_or(BackendChoice::Auto)?;
    Ok(block_on(Node::start_with(read_config(config)?, options))?)
}

/// Starts a formatted node with this `server.properties`, leads the first epoch, and returns what a Kafka controller
/// would log.
pub(crate) fn activate(config: &Path) -> Result<Value, Box<dyn Error>> {
    let node = start_node(config)?;
    let (log, _report) = node.open_log_blocking()?;
    if log.end_offset() > Offset::ZERO {
        return Err(format!("the cluster is not new: its log ends at offset {}", log.end_offset()).into());
    }

    let (id, epoch) = (node.identity().node_id(), Epoch(1));
    let voters = log.voters().ok_or("the log has no voters")?.voters;
    let voter = voters.iter().find(|voter| voter.id == id.0).ok_or("this node is not a voter")?;
    commit(&log, log.become_leader_blocking(epoch, voter, &[id])?)?;
    let min_insync_replicas = node.config().min_insync_replicas();
    let activated = log.activate_blocking(epoch, &ReplayedState::new(), min_insync_replicas)?;
    log.update_high_watermark(activated.end_offset);
    log.close_blocking()?;
    Ok(json!({ "message": activated.message, "endOffset": activated.end_offset.0 }))
}
