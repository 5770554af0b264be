//! The commit index, and when it becomes durable.

use super::{append, id, with_entries, write_snapshot};
use crate::store::sim::{Sim, store_error};
use kraftlog::io::Op;
use kraftlog::io::sim::Errno;
use kraftlog::store::StoreError;

fn after_power_cut(sim: &Sim) -> Option<u64> {
    sim.power_cut().raft_store().commit_index()
}

#[test]
fn the_commit_index_never_decreases_and_stops_at_the_last_entry() {
    let (sim, store) = with_entries(&[1, 1, 1]);
    assert_eq!(store.commit_index(), None);

    for (index, expected) in [(0, 0), (1, 1), (0, 1), (9, 2), (u64::MAX, 2)] {
        store.set_commit_index(index);
        assert_eq!(store.commit_index(), Some(expected));
    }
    sim.block_on(append(&store, 3, &[1])).unwrap();
    assert_eq!(store.commit_index(), Some(2));
}

#[test]
fn no_open_commits_an_entry() {
    let (sim, store) = with_entries(&[1, 1]);
    assert_eq!(after_power_cut(&sim), None);
    sim.block_on(store.close()).unwrap();
    assert_eq!(after_power_cut(&sim), None);
}

#[test]
fn the_commit_index_is_durable_after_a_second_a_hard_state_a_purge_or_a_close() {
    let (sim, store) = with_entries(&[1; 6]);
    sim.rest();

    store.set_commit_index(1);
    sim.rest();
    assert_eq!(after_power_cut(&sim), Some(1));

    store.set_commit_index(2);
    sim.block_on(store.save_hard_state("members")).unwrap();
    assert_eq!(after_power_cut(&sim), Some(2));

    store.set_commit_index(3);
    sim.block_on(store.purge(id(0, 1))).unwrap();
    assert_eq!(after_power_cut(&sim), Some(3));

    store.set_commit_index(4);
    sim.block_on(store.close()).unwrap();
    assert_eq!(after_power_cut(&sim), Some(4));
}

/// After the restart, the hard state had the members of an entry that was not known to be committed.
#[test]
fn a_hard_state_includes_the_commit_index_even_if_no_file_can_be_created() {
    let faults: [fn(&Sim); 2] = [Sim::fill_disk, |sim| sim.fail(Op::Create, "", Errno::MFILE)];
    for fault in faults {
        let (sim, store) = with_entries(&[1; 100]);
        fault(&sim);
        store.set_commit_index(99);
        sim.block_on(store.save_hard_state("members")).unwrap();

        let restarted = sim.power_cut();
        let store = restarted.raft_store();
        assert_eq!((store.hard_state().unwrap(), store.commit_index()), ("members".into(), Some(99)));
    }
}

#[test]
fn queued_entries_can_be_committed() {
    let (sim, store) = with_entries(&[1]);
    sim.block_on(async {
        let ticket = store.append_entries(1, [(1, "1"); 3]).await.unwrap();
        store.set_commit_index(2);
        assert_eq!((store.commit_index(), ticket.is_settled()), (Some(2), false));

        assert_eq!(
            store_error(store.truncate_to(2).await),
            StoreError::ReplacesCommitted { commit_index: 2 }
        );

        drop(store.append_entries(4, [(1, "1")]).await.unwrap());
        store.set_commit_index(4);
        store.save_hard_state("vote").await.unwrap();
    });
    assert_eq!(after_power_cut(&sim), Some(4));
}

#[test]
fn the_commit_of_a_lost_append_does_not_apply_to_the_entries_that_take_its_place() {
    let (sim, store) = with_entries(&[1]);
    sim.block_on(async {
        sim.fail(Op::Write, ".log", Errno::NOSPC);
        let ticket = store.append_entries(1, [(1, "1"); 2]).await.unwrap();
        store.set_commit_index(2);
        ticket.durable().await.unwrap_err();
        sim.disk().clear_hook();

        append(&store, 1, &[2, 2]).await.unwrap();
        assert_eq!(store.commit_index(), Some(0));
        store.truncate_to(1).await.unwrap();
    });
}

#[test]
fn a_purge_and_a_snapshot_raise_the_commit_index() {
    let (sim, store) = with_entries(&[1; 6]);
    sim.block_on(store.purge(id(1, 1))).unwrap();
    assert_eq!((store.commit_index(), after_power_cut(&sim)), (Some(1), Some(1)));

    sim.block_on(write_snapshot(&store, id(3, 1), "state")).unwrap();
    assert_eq!((store.commit_index(), after_power_cut(&sim)), (Some(3), Some(3)));
}

#[test]
fn a_close_stores_the_commit_index_even_if_no_file_can_be_created() {
    let (sim, store) = with_entries(&[1, 1]);
    store.set_commit_index(1);
    sim.fail(Op::Create, "", Errno::MFILE);
    sim.block_on(store.close()).unwrap();

    assert_eq!(after_power_cut(&sim), Some(1));
}
