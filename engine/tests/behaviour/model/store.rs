//! The same for a `RaftStore` and a `Wal`. The reference is that of the crash tests.

use super::{seeds, try_operations};
use crate::support::{Place, Way, run_on};
use kraftlog_io::sim::Latency;
use kraftlog_tests::crash::store::{Call, Kind, Mix, Opener, Operation, Store, compare_answers};
use std::collections::BTreeSet;
use std::sync::Arc;

const OPERATIONS: usize = 120;

/// Returns the ways that the calls have taken, or what differs.
async fn run(opener: Opener, operations: &[Operation]) -> Result<BTreeSet<String>, String> {
    let mut opened = opener.open().await.map_err(|error| format!("open: {error:#}"))?;
    let (mut store, mut ways) = (Store::new(opener.kind), BTreeSet::new());

    for (at, operation) in operations.iter().enumerate() {
        let what = operation.call(&store, at as u8);
        let failed = |why: String| format!("operation {at}, {what:?}: {why}");
        let (expected, passed) = store.apply(&what);

        // Dropping the last handle closes the store, too.
        if matches!(what, Call::Reopen) && at % 2 == 1 {
            drop(opened);
            opened = opener.open().await.map_err(|error| failed(format!("{error:#}")))?;
        } else {
            compare_answers(expected, &opened.call(&what).await).map_err(failed)?;
        }
        ways.extend(way(&what, expected.err(), &passed[0], &store));

        let found = opened.look().await.map_err(failed)?;
        if !found.has_content_of(&store) || found.committed != store.committed {
            return Err(failed(format!("expected {store:?}, found {found:?}")));
        }
    }
    Ok(ways)
}

/// The name of a call, and its refusal or the way that it has taken. `None` if it had no effect.
fn way(what: &Call, refusal: Option<&str>, old: &Store, new: &Store) -> Option<String> {
    let newest = old.snapshot_id();
    let way = match what {
        Call::AppendAnd(..) => return (refusal.is_none()).then(|| "AppendAnd".to_owned()),
        _ if refusal.is_some() => refusal?,
        Call::WriteSnapshot((end, _), ..) if newest.is_some_and(|(newest, _)| newest > *end) => "older",
        _ if old == new => return None,
        Call::Append(..) if new.start > old.start => "above 0",
        Call::Purge((end, _)) if new.start < *end => "to the snapshot",
        Call::WriteSnapshot(id, ..) if newest == Some(*id) => "again",
        Call::Purge((end, _)) | Call::WriteSnapshot((end, _), ..) if *end > old.end() => "ahead",
        Call::Purge(_) | Call::WriteSnapshot(..)
            if old.term_before(new.start) != new.term_before(new.start) =>
        {
            "in conflict"
        }
        Call::WriteSnapshot(.., parts) if parts.is_empty() => "empty",
        _ => "",
    };
    let name = format!("{what:?}");
    Some(format!("{} {way}", name.split('(').next()?).trim_end().to_owned())
}

fn try_seed(kind: Kind, seed: u64, is_simulated: bool, place: impl Fn() -> Place) -> BTreeSet<String> {
    let segment_bytes = if seed % 7 < 5 { 2500 } else { 20_000 };
    let mix = Mix {
        kind,
        entry_bytes_max: segment_bytes as usize / 4,
        has_snapshots: seed % 5 < 3,
        has_large_values: true,
        has_rests: is_simulated,
    };

    let mut rng = fastrand::Rng::with_seed(seed);
    let mut operations = Vec::from_iter((0..OPERATIONS).map(|_| mix.any(&mut rng)));
    if seed % 2 == 1 {
        // Only a new store can begin above 0.
        operations[0] = Operation::begin_at(1 << (seed % 40));
    }

    try_operations(seed, operations, |operations| {
        let place = place();
        let (dir, rt, backend) = (place.path().to_owned(), Arc::clone(&place.rt), place.backend.clone());
        let preallocation = super::config(seed).preallocation;
        place.run(run(Opener { kind, dir, rt, backend, segment_bytes, preallocation }, operations))
    })
}

fn try_simulated(kind: Kind, seed: u64) -> BTreeSet<String> {
    let latency = if seed % 4 < 2 { Latency::None } else { Latency::Between(1, 200) };
    try_seed(kind, seed, true, || Place::simulated(seed, latency))
}

#[test]
fn a_raft_store_agrees_with_a_list_of_entries_on_a_simulated_disk() {
    seeds(120).for_each(|seed| drop(try_simulated(Kind::RaftStore, seed)));
}

#[test]
fn a_wal_agrees_with_a_list_of_records_on_a_simulated_disk() {
    seeds(60).for_each(|seed| drop(try_simulated(Kind::Wal, seed)));
}

#[test]
fn both_stores_agree_with_their_lists_on_real_disks() {
    for way in [Way::Portable, Way::Uring] {
        run_on(way, |place| {
            for kind in [Kind::RaftStore, Kind::Wal] {
                seeds(5).for_each(|seed| drop(try_seed(kind, seed, false, || place.another())));
            }
        });
    }
}

/// Those that both types have.
const COMMON_WAYS: [&str; 10] = [
    "Append",
    "AppendAnd",
    "Purge",
    "Purge to the snapshot",
    "PurgeToSnapshot",
    "SaveState",
    "WriteSnapshot",
    "WriteSnapshot again",
    "WriteSnapshot empty",
    "WriteSnapshot older",
];

fn expect_ways(kind: Kind, own_ways: &[&str]) {
    let mut missing = BTreeSet::from_iter(COMMON_WAYS.iter().chain(own_ways));
    for ways in (0..40).map(|seed| try_simulated(kind, seed)) {
        missing.retain(|way| !ways.contains(**way));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no sequence has {missing:?}");
}

#[test]
fn every_call_of_a_raft_store_takes_each_of_its_ways_in_some_sequence() {
    let ways = [
        "Append above 0",
        "Append NotNextIndex",
        "Append TermDecreases",
        "Commit",
        "Purge ahead",
        "Purge in conflict",
        "Purge ReplacesCommitted",
        "TruncateTo",
        "TruncateTo ReplacesCommitted",
        "WriteSnapshot ahead",
        "WriteSnapshot in conflict",
        "WriteSnapshot ReplacesCommitted",
    ];
    expect_ways(Kind::RaftStore, &ways);
}

#[test]
fn every_call_of_a_wal_takes_each_of_its_ways_in_some_sequence() {
    expect_ways(Kind::Wal, &["Purge BeyondEnd", "WriteSnapshot BeyondEnd", "WriteSnapshot Purged"]);
}
