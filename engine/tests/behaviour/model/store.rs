//! The same for the calls of a Raft library, on a log of own records. The reference is that of the crash tests.

use super::node::open;
use super::{seeds, try_operations};
use crate::support::{Place, Way, chain, run_on};
use kraftlog::LogConfig;
use kraftlog_io::sim::Latency;
use kraftlog_tests::crash::store::{Blob, Call, Entry, Store, call, compare_answers, look};
use proptest::collection::vec;
use proptest::prelude::*;
use std::collections::BTreeSet;

const OPERATIONS: usize = 120;

/// The numbers are relative to the log of the moment, so that a shorter sequence still makes sense.
#[derive(Debug, Clone)]
enum Operation {
    Append(Entries),
    /// The second one begins while the entries are queued.
    AppendAnd(Entries, Box<Operation>),
    Commit {
        by: i64,
    },
    TruncateTo {
        back: i64,
    },
    /// Before the high watermark.
    FreeBefore {
        back: i64,
    },
    StartAt(End),
    StoreState {
        len: usize,
    },
    /// Before the high watermark, with parts of these lengths.
    WriteSnapshot {
        back: i64,
        parts: Vec<usize>,
    },
    ReceiveSnapshot(End, u16),
    Close,
    /// All handles are dropped.
    Drop,
}

/// `gap` offsets after the log end. Each has a length, and an epoch that is so much newer than the one before it.
#[derive(Debug, Clone)]
struct Entries {
    gap: i64,
    shapes: Vec<(usize, i32)>,
}

/// A snapshot that ends `ahead` offsets after the log. Its epoch is `newer` than that of the entry before, or of the last one.
#[derive(Debug, Clone, Copy)]
struct End {
    ahead: i64,
    newer: i32,
}

/// Without `keeps_state`, no snapshot has bytes.
fn operation(keeps_state: bool) -> impl Strategy<Value = Operation> {
    use Operation::*;
    let entries = || {
        let shape = (
            prop_oneof![Just(0), 1..40_usize, 40..700_usize],
            prop_oneof![30 => Just(0), 8 => 1..3, 1 => Just(-1)],
        );
        (prop_oneof![6 => Just(0), 1 => -2..4_i64], vec(shape, 0..7))
            .prop_map(|(gap, shapes)| Entries { gap, shapes })
    };
    let end = || (-9..4_i64, prop_oneof![Just(0), -2..3]).prop_map(|(ahead, newer)| End { ahead, newer });
    let truncate = || (-1..8_i64).prop_map(|back| TruncateTo { back });
    let state = prop_oneof![3 => Just(0), 30 => 1..900_usize, 1 => (1_usize << 20)..(1 << 20) + 2];
    let state = state.prop_map(|len| StoreState { len });
    let next = prop_oneof![truncate(), end().prop_map(StartAt), state.clone(), entries().prop_map(Append)];

    // A batch of such a snapshot has about 1 MiB.
    let part = || prop_oneof![15 => 1..3000_usize, 1 => (1_usize << 20) - 200..(1 << 20) + 200];
    let parts = (vec(prop_oneof![Just(0), part()], 0..3), part())
        .prop_map(|(first, last)| [first, vec![last]].concat());
    let snapshot = prop_oneof![
        2 => (-1..4_i64, parts).prop_map(|(back, parts)| WriteSnapshot { back, parts }),
        1 => (end(), 1..60_u16).prop_map(|(end, records)| ReceiveSnapshot(end, records)),
    ];

    prop_oneof![
        24 => entries().prop_map(Append),
        10 => (entries(), next).prop_map(|(entries, next)| AppendAnd(entries, Box::new(next))),
        10 => (-1..7_i64).prop_map(|by| Commit { by }),
        6 => truncate(),
        6 => (-2..5_i64).prop_map(|back| FreeBefore { back }),
        8 => end().prop_map(StartAt),
        3 => state,
        6 => snapshot.prop_map(move |snapshot| if keeps_state { snapshot } else { FreeBefore { back: 0 } }),
        4 => Just(Close),
        4 => Just(Drop),
    ]
}

impl Operation {
    /// `None` for a restart. The seed makes the bytes.
    fn call(&self, store: &Store, seed: u8) -> Option<Call> {
        let id = |End { ahead, newer }: End| {
            let end = store.end() + ahead;
            (end, (store.epoch_at(end - 1).unwrap_or(store.last_epoch()) + newer).max(0))
        };
        Some(match self {
            Operation::Append(entries) => Call::Append(store.end() + entries.gap, entries.after(store, seed)),
            Operation::AppendAnd(entries, next) => {
                let (first, entries) = (store.end() + entries.gap, entries.after(store, seed));
                let mut longer = store.clone();
                let _ = longer.apply(&Call::Append(first, entries.clone()));
                Call::AppendAnd(first, entries, Box::new(next.call(&longer, !seed)?))
            }
            Operation::Commit { by } => Call::Commit(store.committed + by),
            Operation::TruncateTo { back } => Call::TruncateTo((store.end() - back).max(0)),
            Operation::FreeBefore { back } => Call::FreeBefore(store.committed - back),
            Operation::StartAt(end) => Call::StartAt(id(*end)),
            Operation::StoreState { len } => Call::StoreState(Blob::new(seed, *len)),
            Operation::WriteSnapshot { back, parts } => Call::WriteSnapshot(
                store.committed - back,
                parts.iter().map(|len| Blob::new(seed, *len)).collect(),
            ),
            Operation::ReceiveSnapshot(end, records) => Call::ReceiveSnapshot(id(*end), *records),
            Operation::Close | Operation::Drop => return None,
        })
    }
}

impl Entries {
    fn after(&self, store: &Store, seed: u8) -> Vec<Entry> {
        let mut epoch = store.last_epoch();
        let entry = |((len, newer), at): (&(usize, i32), u8)| {
            epoch += newer;
            (epoch, Blob::new(seed.wrapping_add(at), *len))
        };
        self.shapes.iter().zip(0..).map(entry).collect()
    }
}

/// Returns the kinds of calls that it has made, or what differs.
async fn run(place: &Place, seed: u64, operations: &[Operation]) -> Result<BTreeSet<String>, String> {
    let (mut config, small) = (LogConfig::for_own_records(), super::config(seed));
    config.segment_bytes_max = small.segment_bytes_max;
    config.tail_cache_bytes_max = small.tail_cache_bytes_max;
    config.preallocation = small.preallocation;

    let (mut log, mut store, mut kinds) = (open(place, &config).await?, Store::default(), BTreeSet::new());
    for (at, operation) in operations.iter().enumerate() {
        let what = operation.call(&store, at as u8);
        let failed = |why: String| format!("operation {at}, {what:?}: {why}");

        if let Some(what) = &what {
            let (expected, passed) = store.apply(what);
            compare_answers(expected, &call(&log, what).await).map_err(failed)?;
            kinds.extend(kind(what, expected.err(), &passed[0], &store));
        } else {
            match operation {
                Operation::Close => drop(log.close().await.map_err(|error| failed(chain(&error)))?),
                _ => drop(log),
            }
            log = open(place, &config).await.map_err(failed)?;
        }

        let found = look(&log).await.map_err(failed)?;
        if found != store {
            return Err(failed(format!("expected {store:?}, found {found:?}")));
        }
    }
    Ok(kinds)
}

/// The name of a call, and its refusal or the way that it has taken. `None` if it had no effect.
fn kind(what: &Call, refusal: Option<&str>, old: &Store, new: &Store) -> Option<String> {
    let way = match what {
        Call::AppendAnd(..) => return (refusal.is_none()).then(|| "AppendAnd".to_owned()),
        _ if refusal.is_some() => refusal?,
        _ if old == new => return None,
        Call::Append(..) if new.start > old.start => "above 0",
        Call::StartAt((end, epoch)) => match old.epoch_at(end - 1) {
            Some(found) if found == *epoch => "in the log",
            _ if old.last_epoch() > *epoch => "before a newer epoch",
            Some(_) => "at an older epoch",
            None => "ahead",
        },
        Call::ReceiveSnapshot(..) if new.start > old.start => "ahead",
        _ => "",
    };
    let name = format!("{what:?}");
    Some(format!("{} {way}", name.split('(').next()?).trim_end().to_owned())
}

fn try_seed(seed: u64, place: impl Fn() -> Place) -> BTreeSet<String> {
    let mut operations = super::generate(seed, vec(operation(seed % 5 < 2), OPERATIONS));
    if seed % 2 == 1 {
        // Only a new log can begin above 0.
        operations[0] = Operation::Append(Entries { gap: 1 << (seed % 40), shapes: vec![(0, 0)] });
    }
    try_operations(seed, operations, |operations| {
        let place = place();
        place.run(run(&place, seed, operations))
    })
}

fn try_simulated(seed: u64) -> BTreeSet<String> {
    let latency = if seed % 4 < 2 { Latency::None } else { Latency::Between(1, 200) };
    try_seed(seed, || Place::simulated(seed, latency))
}

#[test]
fn the_store_of_a_raft_library_agrees_with_a_list_of_entries_on_a_simulated_disk() {
    seeds(180).for_each(|seed| drop(try_simulated(seed)));
}

#[test]
fn the_store_of_a_raft_library_agrees_with_a_list_of_entries_on_real_disks() {
    for way in [Way::Portable, Way::Uring] {
        run_on(way, |place| seeds(10).for_each(|seed| drop(try_seed(seed, || place.another()))));
    }
}

#[test]
fn every_call_of_a_raft_library_takes_each_of_its_ways_in_some_sequence() {
    let mut missing = BTreeSet::from([
        "Append",
        "Append above 0",
        "Append Empty",
        "Append EpochGoesDown",
        "Append Gap",
        "Append Overlap",
        "AppendAnd",
        "Commit",
        "FreeBefore",
        "ReceiveSnapshot",
        "ReceiveSnapshot ahead",
        "StartAt ahead",
        "StartAt at an older epoch",
        "StartAt before a newer epoch",
        "StartAt in the log",
        "StartAt Refused",
        "StartAt WouldLoseState",
        "StoreState",
        "TruncateTo",
        "TruncateTo Committed",
        "WriteSnapshot",
        "WriteSnapshot AboveHighWatermark",
    ]);
    for kinds in (0..40).map(try_simulated) {
        missing.retain(|kind| !kinds.contains(*kind));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no sequence has {missing:?}");
}
