//! The nodes of the demo: their configuration, and how a controller formats, starts, leads, reads, and
//! closes.

use super::error::Result;
use kraftlog_codecs::batch::{Batch, Batches};
use kraftlog_codecs::properties::Properties;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_core::LogConfig;
use kraftlog_core::bare_log::Isolation;
use kraftlog_core::format::{FormatRequest, QuorumArgument, format_blocking};
use kraftlog_core::node::NodeConfig;
use kraftlog_core::quorum::{Leadership, Member};
use kraftlog_io::Rt;
use kraftlog_io::rt::block_on;
use std::path::Path;

/// The address of the controller. Nothing listens there.
pub(crate) const ADDRESS: &str = "localhost:9093";
const READ_BYTES: usize = 4 << 20;

pub(crate) fn controller_config(dir: &Path) -> Result<NodeConfig> {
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
    pub(crate) directory_id: Uuid,
    pub(crate) metadata_version: String,
}

/// Formats the directory for the only voter of a new cluster.
pub(crate) fn format(dir: &Path, scram_users: Vec<String>, rt: &dyn Rt) -> Result<Formatted> {
    let cluster_id = Uuid::random(|| rt.random()).to_string();
    let mut request = FormatRequest::new(controller_config(dir)?, &cluster_id);
    request.quorum = QuorumArgument::Standalone;
    request.scram = scram_users;
    let plan = format_blocking(&request)?;
    let voter = plan.voters().and_then(|voters| voters.voters.first());
    Ok(Formatted {
        cluster_id,
        directory_id: voter.ok_or("the plan has no voter")?.directory_id,
        metadata_version: plan.metadata_version().to_string(),
    })
}

/// Starts a node, and recovers its log if it was not closed.
pub(crate) fn start(config: NodeConfig) -> Result<Member> {
    Ok(block_on(Member::builder(config).log_options(set_log_options).start())?)
}

pub(crate) fn start_controller(dir: &Path) -> Result<Member> {
    start(controller_config(dir)?)
}

pub(crate) fn set_log_options(options: &mut LogConfig) {
    // A real node keeps space for later appends. The demo must also run in a small /tmp.
    options.disk_free_bytes_min = 0;

    // The checks read the whole log, and expect only the snapshots that the demo has asked for.
    options.snapshot_every_bytes = u64::MAX;
    options.snapshot_every_ms = 0;
    options.retention_bytes = None;
}

/// Closes the node, so that another process can use the directory.
pub(crate) fn close(member: Member) -> Result<()> {
    Ok(block_on(member.close())?)
}

/// As [`close`]. Returns whether the close was clean, which only the log itself reports.
pub(crate) fn close_and_check(member: Member) -> Result<bool> {
    let report = member.unchecked_log().clone().close_blocking()?;

    // This releases the directory. Its error only says that the log is closed already.
    let _ = close(member);
    Ok(report.clean)
}

/// Becomes the active leader of the next epoch. A new cluster gets its bootstrap records.
pub(crate) async fn lead(member: &Member) -> Result<Leadership> {
    let leadership = member.lead_alone().await?;
    leadership.activate().await?;
    Ok(leadership)
}

/// Reads the whole log. A subscription would show neither the batches nor what is not yet committed.
pub(crate) fn for_each_batch(member: &Member, mut visit: impl FnMut(Batch<'_>) -> Result<()>) -> Result<()> {
    let log = member.unchecked_log();
    let mut next = log.start_offset();
    while next < log.end_offset() {
        let fetched = block_on(log.read(next, Isolation::Uncommitted, READ_BYTES))?;
        for (_, batch) in Batches::new(&fetched.bytes) {
            visit(batch?)?;
        }
        next = fetched.next;
    }
    Ok(())
}
