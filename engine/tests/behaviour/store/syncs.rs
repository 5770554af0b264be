//! The number of fsyncs of files and directories that a call takes, including its work in the background.
//!
//! `kraftlog.state` and the index follow about once a second, however many calls there were, and are not counted.

use super::sim::{STORES, Sim};
use crate::raft_store::append;
use kraftlog::RaftStore;
use kraftlog::io::Op;

/// Each test runs in a busy store, and in one that has done all deferred work.
const RESTS: [bool; 2] = [false, true];

/// Asserts that `work` takes this many syncs.
#[track_caller]
fn assert_syncs<T>(sim: &Sim, rests: bool, expected: usize, work: impl Future<Output = T>) -> T {
    if rests {
        sim.rest();
    }
    let mut result = None;
    let steps = sim.steps_of(|| result = Some(sim.block_on(work)));

    let syncs = steps.iter().filter(|step| matches!(step.op, Op::Sync | Op::SyncDir));
    let syncs = Vec::from_iter(syncs.map(ToString::to_string));
    assert_eq!(syncs.len(), expected, "rests: {rests}, {syncs:#?}");
    result.unwrap()
}

async fn append_one_by_one(store: &RaftStore, count: u64, term: u64, bytes: usize) {
    for _ in 0..count {
        let queued = store.append_entries(store.indexes().end, [(term, vec![b'x'; bytes])]);
        queued.await.unwrap().durable().await.unwrap();
    }
}

#[test]
fn a_hard_state_takes_one_sync() {
    for (kind, rests) in STORES.into_iter().flat_map(|kind| RESTS.map(|rests| (kind, rests))) {
        let sim = Sim::new();
        let store = sim.open(kind);
        for _ in 0..3 {
            assert_syncs(&sim, rests, 1, store.save_state("vote")).unwrap();
            sim.block_on(store.append("record")).unwrap();
        }
    }
}

#[test]
fn a_commit_index_takes_no_sync_and_adds_none_to_a_hard_state() {
    for rests in RESTS {
        let sim = Sim::new();
        let store = sim.raft_store();
        sim.block_on(append(&store, 1, &[1, 1, 1])).unwrap();

        assert_syncs(&sim, rests, 0, async { store.set_commit_index(2) });
        assert_syncs(&sim, false, 1, store.save_hard_state("vote")).unwrap();
    }
}

#[test]
fn a_purge_takes_one_sync_even_if_it_deletes_segments() {
    for (kind, rests) in STORES.into_iter().flat_map(|kind| RESTS.map(|rests| (kind, rests))) {
        let sim = Sim::new().with_small_segments();
        let store = sim.open(kind);
        (0..12).for_each(|_| sim.block_on(store.append("record")).unwrap());

        for (before, segments) in [(1, 6), (7, 3), (12, 1)] {
            assert_eq!(assert_syncs(&sim, rests, 1, store.purge_before(before)).unwrap(), before);
            assert_eq!(sim.files(".log").len(), segments);
        }
        assert_syncs(&sim, rests, 0, store.purge_before(12)).unwrap();
    }
}

#[test]
fn a_purge_to_a_snapshot_takes_one_sync() {
    for kind in STORES {
        let sim = Sim::new().with_small_segments();
        let store = sim.open(kind);
        (0..6).for_each(|_| sim.block_on(store.append("record")).unwrap());
        sim.block_on(store.write_snapshot(5, "state")).unwrap();

        assert_eq!(assert_syncs(&sim, false, 1, store.purge_to_snapshot()).unwrap(), 5);
    }
}

#[test]
fn the_first_append_of_a_term_takes_two_syncs_and_the_next_one_takes_one() {
    for rests in RESTS {
        let sim = Sim::new();
        let store = sim.raft_store();
        sim.block_on(append_one_by_one(&store, 5, 1, 100));

        for term in [2, 3, 70] {
            assert_syncs(&sim, rests, 2, append_one_by_one(&store, 1, term, 100));
            assert_syncs(&sim, false, 1, append_one_by_one(&store, 1, term, 100));
        }
    }
}

#[test]
fn a_truncation_with_its_next_append_takes_four_syncs() {
    // The larger entries have index entries, which are written during the rest.
    for (bytes, rests) in [100, 5000].into_iter().flat_map(|bytes| RESTS.map(|rests| (bytes, rests))) {
        let sim = Sim::new();
        let store = sim.raft_store();
        for term in [1, 3, 5] {
            sim.block_on(append_one_by_one(&store, 20, term, bytes));
            assert_syncs(&sim, rests, 4, async {
                store.truncate_to(store.indexes().end - 10).await.unwrap();
                append_one_by_one(&store, 1, term + 1, bytes).await;
            });
        }
    }
}

#[test]
fn a_truncation_below_the_written_index_entries_takes_no_more() {
    let sim = Sim::new();
    let store = sim.raft_store();
    sim.block_on(append_one_by_one(&store, 20, 1, 5000));
    sim.block_on(store.close()).unwrap();
    assert!(sim.disk().read(&sim.last_file(".index")).unwrap().len() >= 15 * 8);

    let store = sim.raft_store();
    assert_syncs(&sim, false, 4, async {
        store.truncate_to(10).await.unwrap();
        append_one_by_one(&store, 1, 2, 5000).await;
    });
}

#[test]
fn a_truncation_that_removes_segments_takes_no_more() {
    // Each segment has two entries. After an even index, the next append begins a segment.
    for (index, rests) in (1..8).flat_map(|index| RESTS.map(|rests| (index, rests))) {
        let sim = Sim::new().with_small_segments();
        let store = sim.raft_store();
        sim.block_on(append_one_by_one(&store, 10, 1, 5));

        assert_syncs(&sim, rests, 4, async {
            store.truncate_to(index).await.unwrap();
            append_one_by_one(&store, 1, 2, 5).await;
        });
        assert_eq!(sim.files(".log").len() as u64, 1 + index / 2);
    }
}

#[test]
fn appends_in_flight_share_one_sync() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        let append_many = async || {
            for _ in 0..50 {
                drop(store.submit("record").await.unwrap());
            }
            store.flush().await.unwrap();
        };

        // The first groups announce their size.
        (0..2).for_each(|_| sim.block_on(append_many()));
        assert_syncs(&sim, false, 1, append_many());
    }
}
