//! The nodes of the demo: their configuration, and how a controller formats, opens, leads, reads, and closes.

use super::error::Result;
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_codecs::properties::Properties;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::bootstrap::ReplayedState;
use kraftlog_core::format::{FormatRequest, QuorumArgument, format_blocking};
use kraftlog_core::node::NodeConfig;
use kraftlog_core::{
    Epoch, Isolation, LogConfig, MetadataDir, MetadataLog, NodeId, Offset, OpenReport, Voter,
};
use kraftlog_io::{BackendChoice, Rt};
use std::path::Path;

pub(crate) const NODE_ID: NodeId = NodeId(1);
/// The address of the controller. Nothing listens there.
pub(crate) const ADDRESS: &str = "localhost:9093";
const READ_BYTES: usize = 4 << 20;

fn controller_config(dir: &Path) -> Result<NodeConfig> {
    let listener = format!("CONTROLLER://{ADDRESS}");
    config(dir, &[("process.roles", "controller"), ("node.id", "1"), ("listeners", &listener)])
}

pub(crate) fn broker_config(dir: &Path) -> Result<NodeConfig> {
    config(dir, &[("process.roles", "broker"), ("node.id", "2"), ("listeners", "PLAINTEXT://localhost:9092")])
}

fn config(dir: &Path, of_role: &[(&str, &str)]) -> Result<NodeConfig> {
    let dir = dir.to_str().ok_or("the name of the directory is not UTF-8")?;
    let of_all = [
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", ADDRESS),
        ("log.dirs", dir),
    ];

    let properties: Properties = of_role.iter().copied().chain(of_all).collect();
    Ok(NodeConfig::from_properties(&properties)?)
}

/// The result of [`format`].
pub(crate) struct Formatted {
    pub(crate) cluster_id: String,
    /// The node as an entry of the voter set.
    pub(crate) voter: Voter,
    pub(crate) metadata_version: String,
}

/// Formats the directory for the only voter of a new cluster.
pub(crate) fn format(dir: &Path, scram_users: Vec<String>, rt: &dyn Rt) -> Result<Formatted> {
    let cluster_id = Uuid::random(|| rt.random()).to_string();
    let mut request = FormatRequest::new(controller_config(dir)?, &cluster_id);
    request.quorum = QuorumArgument::Standalone;
    request.scram = scram_users;
    let plan = format_blocking(&request)?;
    let voter = plan.voters().and_then(|voters| voters.voters.first()).cloned();
    Ok(Formatted {
        cluster_id,
        voter: voter.ok_or("the plan has no voter")?,
        metadata_version: plan.metadata_version().to_string(),
    })
}

/// Opens the log, and recovers it if it was not closed.
pub(crate) fn open(dir: &Path) -> Result<(MetadataLog, OpenReport)> {
    let choice = BackendChoice::from_env_or(BackendChoice::Auto)?;
    let dir = MetadataDir::open_blocking(dir, choice)?;
    Ok(MetadataLog::open_blocking(dir, log_config())?)
}

pub(crate) fn log_config() -> LogConfig {
    let mut config = LogConfig::default();
    config.node_id = Some(NODE_ID);
    // A real node keeps space for later appends. The demo must also run in a small /tmp.
    config.disk_free_bytes_min = 0;
    config
}

/// Closes the log, so that another process can open the directory. Returns whether the close was clean.
pub(crate) fn close(log: MetadataLog) -> Result<bool> {
    Ok(log.close_blocking()?.clean)
}

/// Becomes leader of `epoch`. The vote, the epoch, and the leader change are durable on return.
pub(crate) fn lead(log: &MetadataLog, epoch: Epoch, voter: &Voter) -> Result<()> {
    let change = log.become_leader_blocking(epoch, voter, &[NODE_ID])?.durable_blocking()?;
    log.update_high_watermark(change.end());
    Ok(())
}

/// Writes the bootstrap records of a new cluster. Returns the message about them.
pub(crate) fn bootstrap(log: &MetadataLog, epoch: Epoch, dir: &Path) -> Result<String> {
    let min_insync_replicas = controller_config(dir)?.min_insync_replicas();
    let activated = log.activate_blocking(epoch, &ReplayedState::new(), min_insync_replicas)?;
    log.update_high_watermark(activated.end_offset);
    Ok(activated.message)
}

/// Reads the log from `first` to its end.
pub(crate) fn for_each_batch(
    log: &MetadataLog,
    first: Offset,
    mut visit: impl FnMut(Batch<'_>) -> Result<()>,
) -> Result<()> {
    let mut next = first;
    while next < log.end_offset() {
        let fetched = log.read_blocking(next, Isolation::Uncommitted, READ_BYTES)?;
        for (_, batch) in Batches::new(&fetched.bytes) {
            visit(batch?)?;
        }
        next = fetched.next;
    }
    Ok(())
}
