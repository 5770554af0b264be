//! What the tests of the engine and the tools share: a directory on each back end, batches, and disks with faults.

#![allow(missing_docs, reason = "only the tests of this repository use these names")]
#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]
#![allow(clippy::disallowed_methods, reason = "tests prepare files without the engine")]

pub mod answer;
mod batches;
pub mod faulty;
mod files;
pub mod follower;
mod place;
pub mod records;
pub mod sim_node;
pub mod snapshots;
pub mod traced;
mod way;
pub mod wrapped;

pub use crate::fixtures::root as fixtures;
pub use crate::seeds::{each_seed, seeds};
pub use batches::{
    NO_OP, append, append_from_leader, batch, batch_at, big_batch, case, lead, voters, voters_batch,
};
pub use place::{Client, Place, wait};
pub use way::Way;

use kraftlog::node::{Node, NodeConfig, StartError, StartOptions};
use kraftlog_codecs::properties::Properties;
use kraftlog_io::sim::Latency;
use kraftlog_io::{BackendReport, Rt};
use std::sync::Arc;

/// A broker whose directories need not be formatted.
pub fn broker_config(log_dirs: &str, metadata_log_dir: &str) -> NodeConfig {
    let properties: Properties = [
        ("process.roles", "broker"),
        ("node.id", "1"),
        ("listeners", "PLAINTEXT://h:9092"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.bootstrap.servers", "h:9093"),
        ("log.dirs", log_dirs),
        ("metadata.log.dir", metadata_log_dir),
    ]
    .into_iter()
    .collect();
    NodeConfig::from_properties(&properties).unwrap()
}

/// Starts a node on this runtime.
pub async fn start_node(
    config: NodeConfig,
    mut options: StartOptions,
    rt: Arc<dyn Rt>,
    backend: BackendReport,
) -> Result<Node, StartError> {
    options.runtime = Some((rt, backend));
    Node::start_with(config, options).await
}

/// Runs a test on a back end, if this machine has it.
pub fn run_on(way: Way, test: fn(&Place)) {
    if way.is_available() {
        test(&Place::new(way));
    }
}

/// Runs a test on a simulated machine: once where operations take no time, so that others run between
/// two of them only, and once where they do, so that lanes and clients interleave.
pub fn run_on_sim(test: fn(&Place)) {
    let seed = seed();
    for latency in [Latency::None, Latency::Between(1, 200)] {
        println!("latency {latency:?}");
        let place = Place::simulated(seed, latency);
        test(&place);
        place.run_until_idle();
    }
}

/// The seed of a test that has no default seed of its own.
pub fn seed() -> u64 {
    crate::seeds::first_seed(20_261_201)
}

/// An error with its causes.
pub fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        text.push_str(": ");
        text.push_str(&cause.to_string());
        next = cause.source();
    }
    text
}
