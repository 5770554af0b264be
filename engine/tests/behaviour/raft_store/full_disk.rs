//! A Raft store on a full disk refuses only appends.

use super::{append, id, snapshot, with_entries, write_snapshot};
use crate::support::sim_node::disks_during;
use kraftlog::ErrorKind;
use std::collections::BTreeSet;

#[test]
fn on_a_disk_that_another_application_keeps_full_the_store_votes_truncates_and_purges() {
    let (sim, store) = with_entries(&[1, 1, 3, 3]);
    sim.block_on(async {
        sim.fill_disk();
        let queued = store.append_entries(4, [(3, vec![1; 4 << 20])]).await.unwrap();
        assert_eq!(queued.durable().await.unwrap_err().kind(), ErrorKind::Retry);

        for vote in ["term 3", "term 4", &"a large hard state".repeat(1000)] {
            sim.fill_disk();
            store.save_hard_state(vote).await.unwrap();
        }
        sim.fill_disk();
        store.truncate_to(3).await.unwrap();
        sim.fill_disk();
        store.purge(id(0, 1)).await.unwrap();
        sim.fill_disk();
        store.purge(id(8, 2)).await.unwrap();
    });
    assert_eq!(sim.power_cut().raft_store().indexes(), 9..9);
}

#[test]
fn a_snapshot_of_almost_1_mib_fits_on_a_full_disk() {
    for last in [id(1, 1), id(8, 2)] {
        let ((sim, store), state) = (with_entries(&[1, 1, 1]), "s".repeat(1_000_000));
        sim.fill_disk();
        sim.block_on(async {
            write_snapshot(&store, last, &state).await.unwrap();
            assert_eq!(store.purge_to_snapshot().await.unwrap(), last.index + 1);
            assert!(snapshot(&store).await == Some((last, state)));

            sim.disk().set_capacity(None);
            append(&store, store.indexes().end, &[2]).await.unwrap();
        });
    }
}

#[test]
fn after_a_power_cut_in_a_purge_beyond_the_log_the_store_opens_on_a_full_disk() {
    let (sim, store) = with_entries(&[1, 1, 1]);
    let disks = disks_during(&sim, || _ = sim.block_on(store.purge(id(8, 2))).unwrap());

    let starts = disks.iter().map(|disk| {
        let restarted = sim.restart_on(disk.crash_choosing(0, &mut |_| 0));
        restarted.fill_disk();
        restarted.raft_store().indexes().start
    });
    assert_eq!(BTreeSet::from_iter(starts), [0, 9].into());
}
