//! Crash tests: a node on a simulated machine loses power, and what the next node finds is compared with what
//! was promised.
//!
//! - [`exhaustive`]: each operation alone and in pairs, with a power cut before every step and at the end of
//!   every sync. All possible results are tried, or a sample if there are too many.
//! - [`random`]: long histories with many clients, which crash, crash again during recovery, and continue from
//!   what was found.
//! - [`quorum`]: histories of three and five nodes with delayed tasks, checked by the invariants of Raft.
//! - [`faults`]: every step of every operation fails in every way, then the process or the machine ends.
//! - [`program`]: histories written as bytes, for a fuzzer.
//! - [`identity`]: format, start, and learning the cluster id, with crashes and faults at every step.
//! - [`repair`]: a repair and its undo, likewise.
//! - [`cluster_id`]: a `Member` puts the cluster id into the log or learns it, with crashes at every step.
//! - [`store`]: the calls of a `RaftStore` and a `Wal`, with crashes and faults at every step.
//! - [`survival`]: whole programs after a kill and one fault of the disk, and after power cuts with batches inside records.
//! - [`mistakes`]: the same with an injected mistake, to prove that the tests find it.
//!
//! Every exploration of one node runs with operations that take no time and with operations that take time (`LATENCIES`).
//! Only the second kind has power cuts and other work during a sync.
//!
//! To add an operation: add an `Action` in `node.rs`, execute it in `Node::act`, record what it promises in
//! `Expect`, and compare that with what is found in `check::look`. All explorations of one node then include it.
//!
//! The explorations cut the power before every change and at the end of every sync. In a sample, they cut it again during or
//! after recovery. They run each operation of the log alone, in pairs, and in triples, and they write a small group at every
//! position in a sector. In single operations, they also make every step fail: with EIO, ENOSPC, syncs that lose data, short
//! writes, flipped bits, and misdirected reads and writes. Random histories have many clients, and no flipped bits or
//! misdirected calls.
//!
//! After each such run, acknowledged data must exist, and refused data must not, except after `Fenced`. Only flipped bits and
//! misdirected calls may cost data: the log may then refuse to open or to read, but must not return a wrong batch. A group must
//! be complete or a prefix, votes must never go back, and identities must never change.

mod check;
pub mod cluster_id;
pub mod exhaustive;
mod expect;
pub mod faults;
pub mod identity;
pub mod loader;
pub mod mistakes;
mod moment;
mod node;
pub mod program;
pub mod quorum;
pub mod random;
#[cfg(feature = "tools")]
pub mod repair;
mod report;
pub mod store;
pub mod survival;
mod wrong_disk;

pub use report::{Tally, Violation};

use exhaustive::{Bounds, Scenario};
use kraftlog::bare_log::Role;
use kraftlog::{Epoch, LogConfig, Preallocation};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_io::sim::Latency;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

/// How long the operations of a run take: no time, or up to 0.3 ms and 3 ms for a sync.
const LATENCIES: [Latency; 2] = [Latency::None, Latency::Between(1, 300)];

/// Whether steps and answers are printed on stderr, to examine a violation.
static TRACE: AtomicBool = AtomicBool::new(false);

/// Prints all steps and answers on stderr from now on.
pub fn trace() {
    TRACE.store(true, Ordering::Relaxed);
}

fn trace_event(event: &dyn std::fmt::Display) {
    if TRACE.load(Ordering::Relaxed) {
        eprintln!("  {event}");
    }
}

/// Explores every operation alone, the failure of each of its steps, and every story of an identity, on this
/// thread. Returns the first violation.
pub fn quick(tally: &mut Tally) -> Option<Violation> {
    let mut alone = (0..=1).flat_map(Scenario::all);
    if let found @ Some(_) =
        alone.find_map(|scenario| exhaustive::explore(&scenario, Bounds::default(), tally))
    {
        return found;
    }
    if let found @ Some(_) = Scenario::all(1).iter().find_map(|scenario| faults::explore(scenario, tally)) {
        return found;
    }
    (0..identity::STORIES.len()).find_map(|story| identity::explore(story, tally))
}

const NODE_DIR: &str = "/node";

fn part_dir() -> PathBuf {
    PathBuf::from(NODE_DIR).join("__cluster_metadata-0")
}

/// A record of about this many bytes without a meaning: a NoOpRecord with a tagged field.
fn record(bytes: usize) -> Vec<u8> {
    let len = bytes.clamp(8, 16_000) - 6;
    let low = u8::try_from(len & 0x7f).expect("seven bits");
    let high = u8::try_from(len >> 7).expect("seven bits");
    let mut value = vec![1, 20, 0, 1, 100, low | 0x80, high];
    value.resize(value.len() + len, 0x5a);
    value
}

/// A batch with this many records and about this many bytes.
fn batch(epoch: Epoch, records: usize, bytes: usize) -> Vec<u8> {
    let mut batch = Vec::new();
    let mut builder = BatchBuilder::new(&mut batch, BatchOptions::data(0, epoch.0, 1_700_000_000_000));
    for _ in 0..records {
        builder.append(None, &record(bytes.saturating_sub(70) / records)).expect("the batch is small");
    }
    builder.finish();
    batch
}

/// One configuration for each kind of preallocation, and one for an observer. An observer truncates where a
/// voter refuses to open, but it also keeps what was acknowledged. The segments are small, so that the log
/// rolls.
fn configs() -> [LogConfig; 4] {
    [
        // Groups of more than 512 bytes do not write zeros themselves.
        (Role::Voter, Preallocation::Zeroed(128 << 10)),
        (Role::Voter, Preallocation::None),
        (Role::Voter, Preallocation::KeepSize(4096)),
        (Role::Observer, Preallocation::Extend(4096)),
    ]
    .map(|(role, preallocation)| {
        let mut config = LogConfig::default();
        config.role = role;
        config.segment_bytes_max = 2500;
        config.preallocation = preallocation;
        // Only `Action::Clean` removes something.
        config.clean_every_ms = 0;
        config
    })
}
