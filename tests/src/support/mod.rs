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
pub use batches::{
    NO_OP, append, append_from_leader, batch, batch_at, big_batch, case, lead, voters, voters_batch,
};
pub use place::{Client, Place};
pub use way::Way;

use kraftlog::node::NodeConfig;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::sim::Latency;
use std::ops::Range;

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
        println!("KRAFTLOG_SEED={seed}, latency {latency:?}");
        let place = Place::simulated(seed, latency);
        test(&place);
        place.run_until_idle();
    }
}

fn number_in(variable: &str) -> Option<u64> {
    std::env::var(variable).ok()?.parse().ok()
}

/// `KRAFTLOG_FIRST_SEED` is added to each seed that `KRAFTLOG_SEED` does not name.
fn first_seed() -> u64 {
    number_in("KRAFTLOG_FIRST_SEED").unwrap_or(0)
}

/// The seed of everything that chance decides in a test, from `KRAFTLOG_SEED`.
pub fn seed() -> u64 {
    number_in("KRAFTLOG_SEED").unwrap_or(first_seed() + 20_261_201)
}

/// The seeds that a test of random operations tries: `count`, or `KRAFTLOG_SEEDS`; only one if there is a `KRAFTLOG_SEED`.
pub fn seeds(count: u64) -> Range<u64> {
    match number_in("KRAFTLOG_SEED") {
        Some(seed) => seed..seed + 1,
        None => first_seed()..first_seed() + number_in("KRAFTLOG_SEEDS").unwrap_or(count),
    }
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
