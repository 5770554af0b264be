//! Reads of entries and terms.

use super::{append, content, id, with_entries};
use crate::store::sim::{Sim, store_error};
use crate::support::sim_node::both;
use kraftlog::io::Op;
use kraftlog::io::sim::Errno;
use kraftlog::store::StoreError;
use kraftlog::{ErrorKind, RaftStore};
use std::cell::Cell;
use std::ops::{Bound, RangeBounds};

async fn indexes(store: &RaftStore, range: impl RangeBounds<u64>, bytes_max: usize) -> Vec<u64> {
    store.entries(range, bytes_max).await.unwrap().iter().map(|entry| entry.index).collect()
}

#[test]
fn a_read_returns_the_part_of_its_range_that_the_log_has() {
    for sim in [Sim::new(), Sim::new().with_small_segments().without_tail_cache()] {
        let store = sim.raft_store();
        sim.block_on(async {
            for first in [0, 2, 4, 6] {
                append(&store, first, &[1, 1]).await.unwrap();
            }
            store.purge(id(2, 1)).await.unwrap();

            assert_eq!(indexes(&store, .., usize::MAX).await, [3, 4, 5, 6, 7]);
            assert_eq!(indexes(&store, ..5, usize::MAX).await, [3, 4]);
            assert_eq!(indexes(&store, 4..=6, usize::MAX).await, [4, 5, 6]);
            assert_eq!(indexes(&store, 6..=u64::MAX, usize::MAX).await, [6, 7]);
            assert_eq!(indexes(&store, (Bound::Excluded(2), Bound::Excluded(5)), usize::MAX).await, [3, 4]);
            for (from, end) in [(5, 5), (6, 4), (8, 9), (20, 30), (u64::MAX, u64::MAX), (1, 1)] {
                assert_eq!(indexes(&store, from..end, usize::MAX).await, [0; 0], "{from}..{end}");
            }

            let purged = store_error(store.entries(2..5, usize::MAX).await);
            assert_eq!(purged, StoreError::Purged { position: 2, start: 3 });

            store.close().await.unwrap();
            assert_eq!(store.entries(.., 1).await.unwrap_err().kind(), ErrorKind::Fenced);
        });
    }
}

#[test]
fn a_read_ends_before_its_limit_of_bytes_but_has_the_first_entry() {
    for sim in [Sim::new(), Sim::new().without_tail_cache()] {
        let store = sim.raft_store();
        store.append_entries_blocking(0, [10, 10, 0, 5000, 10].map(|len| (1, vec![1; len]))).unwrap();

        for (bytes_max, count) in [(0, 1), (19, 1), (20, 3), (5019, 3), (5020, 4), (5030, 5)] {
            assert_eq!(sim.block_on(indexes(&store, .., bytes_max)).len(), count, "{bytes_max}");
        }
        assert_eq!(sim.block_on(indexes(&store, 3.., 1)), [3]);
    }
}

#[test]
fn all_reads_include_the_entries_that_are_still_queued() {
    let (sim, store) = with_entries(&[1]);
    sim.block_on(async {
        let ticket = store.append_entries(1, [(1, "1"), (2, "2"), (5, "5")]).await.unwrap();
        assert_eq!((ticket.range(), store.indexes()), (1..4, 0..4));
        assert_eq!(
            [0, 1, 2, 3, 4].map(|index| store.term(index)),
            [Some(1), Some(1), Some(2), Some(5), None]
        );
        assert!(!ticket.is_settled());

        assert_eq!(content(&store).await, (0, vec![1, 1, 2, 5]));
    });
}

#[test]
fn a_read_that_waits_for_a_lost_append_ends_before_it() {
    let (sim, store) = with_entries(&[1]);
    sim.fail(Op::Write, ".log", Errno::NOSPC);
    sim.block_on(async {
        let ticket = store.append_entries(1, [(2, "2")]).await.unwrap();
        assert_eq!(indexes(&store, .., usize::MAX).await, [0]);

        ticket.durable().await.unwrap_err();
        assert_eq!((store.indexes(), store.term(1)), (0..1, None));
    });
}

#[test]
fn the_term_is_known_from_the_last_purged_entry_to_the_last_entry() {
    let (sim, store) = with_entries(&[1, 2, 3, 4, 4]);
    sim.block_on(store.purge(id(2, 3))).unwrap();

    let restarted = sim.power_cut();
    for store in [store, restarted.raft_store()] {
        let terms = [0, 1, 2, 3, 4, 5, u64::MAX].map(|index| store.term(index));
        assert_eq!(terms, [None, None, Some(3), Some(4), Some(4), None, None]);
    }
}

/// 200 purges gave 118 empty results, which a Raft takes for the end of the log.
#[test]
fn a_read_of_uncommitted_entries_beside_a_purge_is_complete() {
    for seed in 0..3 {
        let sim = Sim::slow(seed).with_small_segments().without_tail_cache();
        let (store, is_done) = (sim.raft_store(), Cell::new(false));
        (0..40).for_each(|first| sim.block_on(append(&store, first, &[1])).unwrap());

        let purge = async {
            for index in 0..30 {
                store.purge(id(index, 1)).await.unwrap();
            }
            is_done.set(true);
        };
        let read = async {
            while !is_done.get() {
                assert_eq!(indexes(&store, 35..38, usize::MAX).await, [35, 36, 37], "seed {seed}");
            }
        };
        let read_all = async {
            while !is_done.get() {
                assert_eq!(indexes(&store, .., usize::MAX).await.last(), Some(&39), "seed {seed}");
            }
        };
        sim.block_on(both(purge, both(read, read_all)));
    }
}

#[test]
fn a_read_beside_a_truncation_has_the_entries_of_one_history() {
    for seed in 0..5 {
        let sim = Sim::slow(seed).with_small_segments().without_tail_cache();
        let (store, is_done) = (sim.raft_store(), Cell::new(false));
        let replace = async {
            for term in 1..8 {
                store.truncate_to(0).await.unwrap();
                for first in 0..6 {
                    append(&store, first, &[term]).await.unwrap();
                }
            }
            is_done.set(true);
        };
        let read = async {
            while !is_done.get() {
                let entries = store.entries(.., usize::MAX).await.unwrap();
                assert!(
                    entries.iter().all(|entry| entry.term == entries[0].term),
                    "seed {seed}: {entries:?}"
                );
                sim.sleep_micros(100).await;
            }
        };
        sim.block_on(both(replace, read));
    }
}
