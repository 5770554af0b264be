//! Truncations.

use super::{append, content, id, with_entries};
use crate::store::sim::{Sim, store_error};
use crate::support::sim_node::{begin_and_drop, disks_during, part};
use kraftlog::bare_log::LogKind;
use kraftlog::raft_store::RaftStoreOptions;
use kraftlog::store::StoreError;
use std::collections::BTreeSet;

on_every_backend! {
    fn a_truncation_keeps_the_queued_entries_below_it(place: &Place) {
        let dir = place.lock();
        place.run(async {
            let (store, _) = RaftStoreOptions::default().open_in(dir).await.unwrap();
            for first in 0..20 {
                drop(store.append_entries(first, [(1, "1")]).await.unwrap());
            }
            store.truncate_to(18).await.unwrap();
            assert_eq!(content(&store).await, (0, vec![1; 18]));
            store.close().await.unwrap();
        });
    }
}

#[test]
fn a_truncation_is_exact_and_durable_and_allows_a_lower_term() {
    let (sim, store) = with_entries(&[1, 1, 5, 5]);
    for (index, end) in [(u64::MAX, 4), (4, 4), (3, 3), (1, 1)] {
        sim.block_on(store.truncate_to(index)).unwrap();
        assert_eq!((store.indexes(), sim.power_cut().raft_store().indexes()), (0..end, 0..end));
    }

    sim.block_on(append(&store, 1, &[2])).unwrap();
    let restarted = sim.power_cut();
    let store = restarted.raft_store();
    assert_eq!(restarted.block_on(content(&store)), (0, vec![1, 2]));
}

#[test]
fn a_truncation_at_or_below_the_start_leaves_an_empty_log_there() {
    for index in [0, 2] {
        let (sim, store) = with_entries(&[1, 2, 3, 3]);
        sim.block_on(store.purge(id(1, 2))).unwrap();
        sim.block_on(store.truncate_to(index)).unwrap();

        let restarted = sim.power_cut();
        for (sim, store) in [(&sim, store), (&restarted, restarted.raft_store())] {
            assert_eq!((store.indexes(), store.term(1)), (2..2, Some(2)));
            let refusal = store_error(sim.block_on(append(&store, 2, &[1])));
            assert_eq!(refusal, StoreError::TermDecreases { index: 2, term: 1, last: 2 });
            sim.block_on(append(&store, 2, &[2])).unwrap();
        }
    }
}

#[test]
fn a_truncation_removes_no_committed_entry() {
    let (sim, store) = with_entries(&[1, 1, 1]);
    store.set_commit_index(1);
    sim.block_on(async {
        assert_eq!(
            store_error(store.truncate_to(1).await),
            StoreError::ReplacesCommitted { commit_index: 1 }
        );
        assert_eq!(store.indexes(), 0..3);

        store.truncate_to(2).await.unwrap();
        append(&store, 2, &[2]).await.unwrap();
    });
}

#[test]
fn the_next_append_waits_for_a_truncation_that_was_dropped() {
    let (sim, store) = with_entries(&[1, 1, 1]);
    sim.block_on(async {
        begin_and_drop(store.truncate_to(1)).await;
        append(&store, 1, &[2]).await.unwrap();
        assert_eq!(content(&store).await, (0, vec![1, 2]));
    });
}

#[test]
fn a_crash_during_a_truncation_leaves_no_gap() {
    let (sim, terms) = (Sim::new().with_small_segments(), [1, 1, 2, 2, 3, 3, 4]);
    let store = sim.raft_store();
    (0..7).for_each(|first| sim.block_on(append(&store, first as u64, &terms[first..=first])).unwrap());

    let disks = disks_during(&sim, || sim.block_on(store.truncate_to(3)).unwrap());
    let lens = disks.iter().flat_map(|disk| (0..6).map(|seed| disk.crash(seed))).map(|disk| {
        let restarted = sim.restart_on(disk);
        let store = restarted.raft_store();
        let (_, left) = restarted.block_on(content(&store));
        assert!(terms.starts_with(&left), "{left:?}");
        left.len()
    });
    let lens = BTreeSet::from_iter(lens);
    assert_eq!((lens.first(), lens.last()), (Some(&3), Some(&7)));
}

/// The removal of the later segments is not durable when the truncation returns.
#[test]
fn a_power_cut_brings_back_no_removed_segment_and_loses_no_later_one() {
    for (index, rests) in [(3, false), (3, true), (4, false), (4, true)] {
        let sim = Sim::new().with_small_segments();
        let store = sim.raft_store();
        (0..10).for_each(|first| sim.block_on(append(&store, first, &[1])).unwrap());
        sim.rest();
        sim.block_on(store.truncate_to(index)).unwrap();

        let mut terms = vec![1; index as usize];
        for next in index..index + 4 {
            let mut disks = if rests { disks_during(&sim, || sim.rest()) } else { Vec::new() };
            disks.push(sim.disk().clone());

            for (disk, seed) in disks.iter().flat_map(|disk| (0..8).map(move |seed| (disk, seed))) {
                let restarted = sim.restart_on(disk.crash(seed));
                let (store, report) = restarted.try_open(LogKind::RaftStore).unwrap();
                let records = restarted.block_on(store.records());
                assert_eq!(records, Vec::from_iter(terms.iter().map(u64::to_string)), "seed {seed}");
                assert!(report.lost_end.is_none(), "{report}");
            }
            sim.block_on(append(&store, next, &[2])).unwrap();
            terms.push(2);
        }
    }
}

/// A fast log begins a segment without a new state record, and the last one told open to discard that segment.
#[test]
fn a_segment_that_a_fast_log_begins_after_a_truncation_survives() {
    for has_state_file in [false, true] {
        let sim = Sim::new();
        let store = sim.raft_store();
        let append_mib = |term| {
            let queued = store.append_entries(store.indexes().end, [(term, vec![1; 1 << 20])]);
            sim.block_on(async { queued.await?.durable().await }).unwrap();
        };

        (0..9).for_each(|_| append_mib(1));
        sim.block_on(store.truncate_to(1)).unwrap();
        append_mib(2);
        if has_state_file {
            sim.rest();
        }
        (0..7).for_each(|_| append_mib(2));

        let restarted = sim.power_cut();
        restarted.remove(&part("kraftlog.state"));
        assert_eq!(restarted.raft_store().indexes(), 0..9);
    }
}
