//! Purges, inside the log and beyond it.

use super::{append, content, id, with_entries, write_snapshot};
use crate::store::sim::{Sim, has_suffix, store_error};
use crate::support::sim_node::disks_during;
use futures_util::future::{join, select};
use kraftlog::io::Op;
use kraftlog::io::sim::{Errno, Fault};
use kraftlog::store::StoreError;
use std::collections::BTreeSet;
use std::pin::pin;

#[test]
fn the_entries_after_a_purge_stay_only_if_the_log_has_its_last_entry() {
    for (index, term, kept) in
        [(2, 2, &[4, 4][..]), (4, 4, &[]), (2, 3, &[]), (3, 3, &[]), (3, 5, &[]), (8, 2, &[]), (8, 4, &[])]
    {
        let (sim, store) = with_entries(&[0, 2, 2, 4, 4]);
        assert_eq!(sim.block_on(store.purge(id(index, term))).unwrap(), index + 1);

        let restarted = sim.power_cut();
        for (sim, store) in [(&sim, store), (&restarted, restarted.raft_store())] {
            assert_eq!(sim.block_on(content(&store)), (index + 1, kept.to_vec()), "{index}, {term}");
            assert_eq!((store.term(index), store.commit_index()), (Some(term), Some(index)));
            assert_eq!(store.snapshot_id(), None);
            sim.block_on(append(&store, store.indexes().end, &[term.max(*kept.last().unwrap_or(&0))]))
                .unwrap();
        }
    }
}

#[test]
fn a_purge_against_committed_entries_changes_nothing() {
    let (sim, store) = with_entries(&[1, 2, 4, 4, 6]);
    store.set_commit_index(2);

    for last in [id(1, 1), id(1, 3), id(2, 5), id(8, 3)] {
        assert_eq!(
            store_error(sim.block_on(store.purge(last))),
            StoreError::ReplacesCommitted { commit_index: 2 }
        );
        assert_eq!(sim.block_on(content(&store)), (0, vec![1, 2, 4, 4, 6]));
    }
    sim.block_on(append(&store, 5, &[6])).unwrap();
}

#[test]
fn a_purge_of_purged_entries_changes_nothing() {
    let (sim, store) = with_entries(&[1, 1, 2, 2]);
    for last in [id(2, 2), id(2, 2), id(0, 1), id(1, 7)] {
        assert_eq!(sim.block_on(store.purge(last)).unwrap(), 3);
        assert_eq!(sim.block_on(content(&store)), (3, vec![2]));
    }
}

#[test]
fn a_purge_follows_the_appends_that_are_queued() {
    let (sim, store) = with_entries(&[1]);
    sim.block_on(async {
        drop(store.append_entries(1, [(2, "2"); 3]).await.unwrap());
        assert_eq!(store.purge(id(2, 2)).await.unwrap(), 3);
        assert_eq!(content(&store).await, (3, vec![2]));
    });
}

/// The log could start only at a snapshot, so the entries for slow followers kept all older snapshots.
#[test]
fn a_purge_is_exact_below_the_snapshot_and_never_passes_it() {
    let (sim, store) = with_entries(&[1; 8]);
    sim.block_on(async {
        assert_eq!(store.purge_to_snapshot().await.unwrap(), 0);
        write_snapshot(&store, id(5, 1), "state").await.unwrap();

        for (last, start) in [(id(2, 1), 3), (id(7, 1), 6), (id(20, 3), 6)] {
            assert_eq!(store.purge(last).await.unwrap(), start);
            assert_eq!(store.indexes(), start..8);
        }
    });
}

#[test]
fn a_purge_does_not_pass_the_first_snapshot_while_it_is_written() {
    let (sim, store) = with_entries(&[1; 8]);
    sim.block_on(async {
        let writer = store.create_snapshot(id(3, 1), "members").await.unwrap();
        assert_eq!(store.purge(id(1, 1)).await.unwrap(), 2);
        assert_eq!(store.purge(id(6, 1)).await.unwrap(), 4);

        writer.freeze().await.unwrap();
        assert_eq!(store.indexes(), 4..8);
    });
}

/// openraft purges without waiting for the snapshot that it installs.
#[test]
fn a_purge_beside_a_snapshot_from_the_leader_succeeds() {
    for has_older_snapshot in [false, true] {
        let (sim, store) = with_entries(&[1; 3]);
        sim.block_on(async {
            if has_older_snapshot {
                write_snapshot(&store, id(1, 1), "older").await.unwrap();
            }
            let writer = store.create_snapshot(id(9, 2), "members").await.unwrap();
            store.purge(id(9, 2)).await.unwrap();

            writer.freeze().await.unwrap();
            assert_eq!((store.indexes(), store.term(9)), (10..10, Some(2)));
        });
    }
}

#[test]
fn a_purge_can_be_called_again_after_a_drop_at_any_time() {
    for last in [id(8, 2), id(1, 1)] {
        for micros in (0..3000).step_by(150) {
            let (sim, store) = with_entries(&[1, 1, 1]);
            sim.block_on(async {
                select(pin!(store.purge(last)), pin!(sim.sleep_micros(micros))).await;
                assert_eq!(store.purge(last).await.unwrap(), last.index + 1);
            });

            let restarted = sim.power_cut();
            sim.block_on(append(&store, store.indexes().end, &[2])).unwrap();
            assert_eq!(restarted.raft_store().indexes().start, last.index + 1, "dropped after {micros} us");
        }
    }
}

#[test]
fn the_start_and_the_term_before_it_do_not_depend_on_the_state_file() {
    let (sim, store) = with_entries(&[2, 2, 3, 3, 4, 4]);
    sim.block_on(store.purge(id(1, 2))).unwrap();
    sim.rest();
    sim.fail(Op::Create, "kraftlog.state.tmp", Errno::MFILE);
    sim.block_on(store.purge(id(3, 3))).unwrap();
    sim.rest();

    let restarted = sim.power_cut();
    let store = restarted.raft_store();
    assert_eq!((store.indexes(), store.term(3)), (4..6, Some(3)));
}

/// After a power cut during a purge before 80, one before 50 returned 0, and freed nothing.
#[test]
fn after_a_power_cut_in_a_purge_a_smaller_one_works() {
    let sim = Sim::new().with_small_segments();
    let store = sim.raft_store();
    (0..10).for_each(|first| sim.block_on(append(&store, first, &[1])).unwrap());

    let disks = disks_during(&sim, || {
        sim.block_on(store.purge(id(7, 1))).unwrap();
        sim.rest();
    });
    let starts = disks.iter().flat_map(|disk| (0..3).map(|seed| disk.crash(seed))).map(|disk| {
        let restarted = sim.restart_on(disk);
        let store = restarted.raft_store();
        let start = restarted.block_on(store.purge(id(4, 1))).unwrap();
        restarted.run_until_idle();

        assert_eq!(restarted.block_on(content(&store)), (start, vec![1; 10 - start as usize]));
        assert_eq!(restarted.files(".log").len() as u64, 5 - start / 2);
        start
    });
    assert_eq!(BTreeSet::from_iter(starts), [5, 8].into());
}

#[test]
fn a_snapshot_that_ends_before_the_log_does_not_stop_a_purge() {
    let (sim, store) = with_entries(&[1; 8]);
    sim.block_on(async {
        store.purge(id(4, 1)).await.unwrap();
        write_snapshot(&store, id(1, 1), "late").await.unwrap();

        assert_eq!(store.purge(id(6, 1)).await.unwrap(), 7);
        assert_eq!(store.purge(id(20, 2)).await.unwrap(), 21);
    });
}

/// No checksum covers the term of a batch. The next append was refused, because the term seemed to decrease.
#[test]
fn a_flipped_bit_in_the_term_of_a_purged_entry_does_not_matter() {
    let (sim, store) = with_entries(&[4, 4]);
    sim.block_on(store.purge(id(1, 4))).unwrap();
    let sim = sim.power_cut();
    // Each batch has 69 bytes, and its term ends at byte 15.
    sim.edit(&sim.last_file(".log"), |bytes| bytes[69 + 15] ^= 16);

    let store = sim.raft_store();
    sim.block_on(append(&store, 2, &[4])).unwrap();
    assert_eq!(sim.block_on(content(&store)), (2, vec![4]));
}

#[test]
fn an_append_at_a_purged_index_says_so() {
    let (sim, store) = with_entries(&[1; 4]);
    sim.block_on(store.purge(id(2, 1))).unwrap();

    assert_eq!(
        store_error(sim.block_on(append(&store, 1, &[1]))),
        StoreError::Purged { position: 1, start: 3 }
    );
}

/// These appends failed as if the log had been discarded, and `flush` did not report them.
#[test]
fn the_appends_behind_a_failed_reset_are_written() {
    let (sim, store) = with_entries(&[1, 1]);
    let mut is_first = true;
    sim.disk().on_step(move |_, step| {
        let is_record = step.op == Op::Write && has_suffix(&step.path, "kraftlog.own-state");
        (is_record && std::mem::take(&mut is_first)).then_some(Fault::Fails(Errno::IO))
    });

    sim.block_on(async {
        let (purged, queued) = join(store.purge(id(10, 2)), store.append_entries(2, [(1, "1")])).await;
        purged.unwrap_err();
        drop(queued.unwrap());
        store.flush().await.unwrap();
    });
    let restarted = sim.power_cut();
    let store = restarted.raft_store();
    assert_eq!(restarted.block_on(content(&store)), (0, vec![1, 1, 1]));
}

#[test]
fn a_truncation_at_the_start_does_not_read_the_purged_entry_before_it() {
    let (sim, store) = with_entries(&[1, 1, 1]);
    sim.block_on(store.purge(id(1, 1))).unwrap();
    let sim = sim.power_cut();
    // Each batch has 69 bytes.
    sim.edit(&sim.last_file(".log"), |bytes| bytes[..2 * 69].fill(0xff));

    let store = sim.raft_store();
    sim.block_on(store.truncate_to(2)).unwrap();
    sim.block_on(append(&store, 2, &[2])).unwrap();
    let restarted = sim.power_cut();
    let store = restarted.raft_store();
    assert_eq!(restarted.block_on(content(&store)), (2, vec![2]));
}
