//! The rows of a new node, on each back end beside Kafka's classes: the swap of `meta.properties`, and a bootstrap.
//!
//! A swap is `Node::learn_cluster_id` beside `MetaPropertiesEnsemble.Copier.writeLogDirChanges`. With `auto`
//! and `uring`, the data directories overlap, and the metadata directory is last. kraftlog starts a thread for
//! the files, to keep the syncs away from the caller's runtime. That adds about a sixth to the time. With
//! `uring`, each call also goes to the thread of the ring and back. In a plain C program, neither `fdatasync`
//! nor `O_DSYNC` makes the swap faster.
//!
//! A bootstrap is `MetadataLog::activate` beside `RecordsSnapshotReader`, `BootstrapMetadata`,
//! `BatchAccumulator`, and `KafkaRaftLog`. kraftlog runs in a new process for each turn, and the peak memory of
//! that process is printed.

use crate::kafka::Kafka;
use crate::table::{Table, Unit};
use kraftlog_benches::clock::Spent;
use kraftlog_benches::place::{in_new_dir, must};
use kraftlog_benches::subject::{BACKENDS, available_backends};
use kraftlog_benches::{bootstrap, pairs, process, swap};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The option with which this program runs [`bootstrap_once`].
pub(crate) const BOOTSTRAP_ONCE: &str = "--bootstrap-once";

const SWAP_ROUNDS: usize = 100;
const BOOTSTRAP_ROUNDS: usize = 8;

pub(crate) fn swaps(table: &mut Table<'_>, base: &Path, kafka: &mut Kafka) {
    let rounds = table.rounds(SWAP_ROUNDS);
    let backends = available_backends(base);

    for (dirs, size) in swap::DIRS {
        let sides = backends.iter().map(|(backend, choice)| (format!("swap, {size}, {backend}"), *choice));
        table.add_sides(sides.collect(), &kafka.name(), Unit::Time, |choices| {
            let ours = |choice: &_| in_new_dir(base, |dir| swap::by_node(dir, dirs, *choice));
            pairs::rotate(rounds, choices, ours, || kafka.swap(dirs))
        });
    }
}

pub(crate) fn bootstraps(table: &mut Table<'_>, base: &Path, kafka: &mut Kafka) {
    let rounds = table.rounds(BOOTSTRAP_ROUNDS);
    let (checkpoint, bytes) = bootstrap::write_checkpoint(base, bootstrap::USERS);
    let mut peaks = BTreeMap::new();

    let backends = available_backends(base);
    let sides = backends.iter().map(|(backend, _)| (format!("bootstrap 100 MB, {backend}"), *backend));
    table.add_sides(sides.collect(), &kafka.name(), Unit::Bytes(bytes), |backends| {
        let ours = |backend: &&'static str| {
            let (spent, peak_bytes) =
                in_new_dir(base, |dir| bootstrap_in_new_process(backend, &checkpoint, dir));
            let highest = peaks.entry(*backend).or_default();
            *highest = peak_bytes.max(*highest);
            spent
        };
        pairs::rotate(rounds, backends, ours, || kafka.bootstrap(&checkpoint))
    });

    for (backend, peak_bytes) in peaks {
        println!("bootstrap of {bytes} B, {backend}: the process had at most {} MiB", peak_bytes >> 20);
    }
}

/// Prints the time and the CPU time of one bootstrap in nanoseconds, and the peak memory of this process in bytes.
pub(crate) fn bootstrap_once(backend: &str, checkpoint: &Path, dir: &Path) {
    let (_, choice) =
        BACKENDS.into_iter().find(|(name, _)| *name == backend).expect("the name of a back end");
    let (spent, peak_bytes) = process::peak_memory(|| bootstrap::by_leader(checkpoint, dir, choice));
    println!("{} {} {peak_bytes}", spent.wall.as_nanos(), spent.cpu.as_nanos());
}

/// In this process, the memory that earlier rows have left would hide the peak.
fn bootstrap_in_new_process(backend: &str, checkpoint: &Path, dir: &Path) -> (Spent, u64) {
    let mut command = Command::new(must(std::env::current_exe(), dir));
    command.args([BOOTSTRAP_ONCE, backend]).args([checkpoint, dir]).stderr(Stdio::inherit());
    let output = must(command.output(), dir);

    let answer = String::from_utf8_lossy(&output.stdout);
    let numbers: Vec<u64> = answer.split_whitespace().map(|number| must(number.parse(), dir)).collect();
    let [wall, cpu, peak_bytes] = numbers[..] else { panic!("the bootstrap has failed: {}", output.status) };

    (Spent { wall: Duration::from_nanos(wall), cpu: Duration::from_nanos(cpu), p99: None }, peak_bytes)
}
