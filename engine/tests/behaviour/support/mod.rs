//! What the tests of the engine share: each test runs on every back end, in a directory of its own.

pub(crate) mod answer;
mod batches;
pub(crate) mod faulty;
mod files;
pub(crate) mod follower;
mod place;
pub(crate) mod records;
pub(crate) mod sim_node;
pub(crate) mod snapshots;
pub(crate) mod traced;
mod way;
pub(crate) mod wrapped;

pub(crate) use batches::{
    NO_OP, append, append_from_leader, batch, batch_at, big_batch, case, lead, voters, voters_batch,
};
pub(crate) use place::{Client, Place};
pub(crate) use way::Way;

use kraftlog::node::NodeConfig;
use kraftlog_codecs::properties::Properties;
use kraftlog_io::sim::Latency;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// Makes five tests of each function: one for each [`Way`] and one on a simulated machine, each in a module of that name.
///
/// `#[not_on_sim = "reason"]` is for what a simulated machine cannot have; the test is reported as ignored
/// there, for that reason. `tests/backends` counts them.
macro_rules! on_every_backend {
    ($($(#[not_on_sim = $reason:literal])? fn $name:ident($place:ident: &Place) $body:block)*) => {
        $(fn $name($place: &$crate::support::Place) $body)*

        mod portable {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::Portable, super::$name);
            })*
        }

        mod uring {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::Uring, super::$name);
            })*
        }

        mod task_helper {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::TaskHelper, super::$name);
            })*
        }

        mod task_uring {
            $(#[test]
            fn $name() {
                $crate::support::run_on($crate::support::Way::TaskUring, super::$name);
            })*
        }

        mod sim {
            $(#[test]
            $(#[ignore = $reason])?
            fn $name() {
                $crate::support::run_on_sim(super::$name);
            })*
        }
    };
}

/// Makes two tests of each function, for the two ways with a task.
macro_rules! in_both_tasks {
    ($($(#[doc = $doc:literal])* fn $name:ident($way:ident: Way) $body:block)*) => {
        $($(#[doc = $doc])* fn $name($way: Way) $body)*

        mod on_tokio {
            $(#[test]
            fn $name() {
                if super::Way::TaskHelper.is_available() {
                    super::$name(super::Way::TaskHelper);
                }
            })*
        }

        mod on_tokio_uring {
            $(#[test]
            fn $name() {
                if super::Way::TaskUring.is_available() {
                    super::$name(super::Way::TaskUring);
                }
            })*
        }
    };
}

/// A broker whose directories need not be formatted.
pub(crate) fn broker_config(log_dirs: &str, metadata_log_dir: &str) -> NodeConfig {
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
pub(crate) fn run_on(way: Way, test: fn(&Place)) {
    if way.is_available() {
        test(&Place::new(way));
    }
}

/// Runs a test on a simulated machine: once where operations take no time, so that others run between
/// two of them only, and once where they do, so that lanes and clients interleave.
pub(crate) fn run_on_sim(test: fn(&Place)) {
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
pub(crate) fn seed() -> u64 {
    number_in("KRAFTLOG_SEED").unwrap_or(first_seed() + 20_261_201)
}

/// The seeds that a test of random operations tries: `count`, or `KRAFTLOG_SEEDS`; only one if there is a `KRAFTLOG_SEED`.
pub(crate) fn seeds(count: u64) -> Range<u64> {
    match number_in("KRAFTLOG_SEED") {
        Some(seed) => seed..seed + 1,
        None => first_seed()..first_seed() + number_in("KRAFTLOG_SEEDS").unwrap_or(count),
    }
}

/// An error with its causes.
pub(crate) fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        text.push_str(": ");
        text.push_str(&cause.to_string());
        next = cause.source();
    }
    text
}

/// Where the files of real Kafkas are.
pub(crate) fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/fixtures")
}
