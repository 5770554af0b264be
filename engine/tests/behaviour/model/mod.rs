//! Random operations on a log and on a plain list of batches, which must agree after each operation and each restart.
//! `store.rs` has the calls of a `RaftStore` and a `Wal`.
//!
//! `SEEDS=0..200` tries 200 sequences instead of 40. A failure prints the seed and the shortest sequence that was found.

mod node;
mod operation;
mod reference;
mod store;

use crate::support::{self, Place, Way, run_on};
use kraftlog::{LogConfig, Preallocation};
use kraftlog_io::sim::Latency;
use node::Node;
use operation::{Operation, operation};
use proptest::collection::vec;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread;

const OPERATIONS: usize = 500;

/// Segments of a few batches. Only the calls remove records, and they keep as little as possible.
fn config(seed: u64) -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = 2500;
    config.tail_cache_bytes_max = 1000;
    config.clean_every_ms = 0;
    config.retention_bytes = Some(0);
    config.retention_ms = None;
    config.preallocation =
        [Preallocation::Zeroed(128 << 10), Preallocation::Extend(4096), Preallocation::None]
            [seed as usize % 3];
    config
}

/// Returns the names of the operations that have changed the log, or what differs.
async fn run(place: &Place, seed: u64, operations: &[Operation]) -> Result<BTreeSet<String>, String> {
    let mut node = Node::new(place, config(seed)).await?;
    for (at, operation) in operations.iter().enumerate() {
        let stepped = node.step(operation).await;
        node = stepped.map_err(|why| format!("operation {at}, {operation:?}: {why}"))?;
    }
    node.compare_everything().await?;
    Ok(node.effective)
}

fn try_seed(seed: u64, place: impl Fn() -> Place) -> BTreeSet<String> {
    try_operations(seed, generate(seed, vec(operation(), OPERATIONS)), |operations| {
        let place = place();
        place.run(run(&place, seed, operations))
    })
}

fn generate<T>(seed: u64, strategy: impl Strategy<Value = T>) -> T {
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&seed.to_le_bytes());
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
    let mut runner = TestRunner::new_with_rng(Config::default(), rng);
    strategy.new_tree(&mut runner).expect("operations").current()
}

/// Tries the operations of this seed. If they fail, leaves out as many as possible.
fn try_operations<O: Clone + Debug>(
    seed: u64,
    mut operations: Vec<O>,
    run: impl Fn(&[O]) -> Result<BTreeSet<String>, String>,
) -> BTreeSet<String> {
    let ran = |operations: &[O]| {
        let ran = catch_unwind(AssertUnwindSafe(|| run(operations)));
        ran.unwrap_or_else(|panic| Err(format!("panic: {:?}", panic.downcast_ref::<String>())))
    };
    let mut why = match ran(&operations) {
        Ok(effective) => return effective,
        Err(why) => why,
    };
    let mut len = operations.len() / 2;
    while len > 0 {
        let mut from = 0;
        while from < operations.len() {
            let mut fewer = operations.clone();
            fewer.drain(from..operations.len().min(from + len));
            match ran(&fewer) {
                Ok(_) => from += len,
                Err(other) => (operations, why) = (fewer, other),
            }
        }
        len /= 2;
    }
    let operations: Vec<String> = operations.iter().map(|operation| format!("{operation:?}")).collect();
    panic!("SEEDS={seed}: {why}; the operations are\n{}", operations.join("\n"));
}

/// The seeds of one back end: this many of every 200.
fn seeds(share: u64) -> Range<u64> {
    let all = support::seeds(0..40);
    // A single seed stays one.
    all.start..all.start + ((all.end - all.start) * share).div_ceil(200)
}

fn try_simulated(seed: u64) -> BTreeSet<String> {
    let latency = if seed % 4 < 2 { Latency::None } else { Latency::Between(1, 200) };
    try_seed(seed, || Place::simulated(seed, latency))
}

#[test]
fn the_log_agrees_with_a_list_of_batches_on_a_simulated_disk() {
    let run = |first| seeds(180).skip(first).step_by(2).for_each(|seed| drop(try_simulated(seed)));
    thread::scope(|scope| {
        scope.spawn(|| run(1));
        run(0);
    });
}

#[test]
fn every_operation_changes_the_log_in_some_sequence() {
    let effective: BTreeSet<String> = (0..10).flat_map(try_simulated).collect();
    let expected = [
        "AppendAsFollower",
        "AppendAsLeader",
        "BeginEpoch",
        "Clean",
        "DeleteBefore",
        "FetchedDivergence",
        "FetchedRecords",
        "FetchedSnapshot",
        "RaiseHighWatermark",
        "ReceiveSnapshot",
        "Resign",
        "TruncateTo",
        "TruncateToEndOf",
        "WriteSnapshot",
    ];
    assert_eq!(effective, expected.map(str::to_owned).into());
}

#[test]
fn the_log_agrees_with_a_list_of_batches_with_portable_system_calls() {
    run_on(Way::Portable, |place| seeds(10).for_each(|seed| drop(try_seed(seed, || place.another()))));
}

#[test]
fn the_log_agrees_with_a_list_of_batches_on_io_uring() {
    run_on(Way::Uring, |place| seeds(10).for_each(|seed| drop(try_seed(seed, || place.another()))));
}

in_both_tasks! {
    fn the_log_agrees_with_a_list_of_batches_in_a_task(way: Way) {
        let place = Place::new(way);
        seeds(5).for_each(|seed| drop(try_seed(seed, || place.another())));
    }
}
