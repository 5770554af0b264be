//! How a snapshot changes the log.

use super::{append, content, id, snapshot, with_entries, write_snapshot};
use crate::store::sim::store_error;
use crate::support::sim_node::disks_during;
use kraftlog::ErrorKind;
use kraftlog::bare_log::LogKind;
use kraftlog::store::StoreError;
use std::collections::BTreeSet;

/// No call took the leader's state as bytes, and one attempt left an empty state after a restart.
#[test]
fn a_snapshot_keeps_the_log_only_if_the_log_has_its_last_entry() {
    let terms = [1, 2, 2, 4, 4];
    for (last, is_kept) in [
        (id(2, 2), true),
        (id(4, 4), true),
        (id(2, 3), false),
        (id(3, 3), false),
        (id(8, 2), false),
        (id(8, 5), false),
    ] {
        let (sim, store) = with_entries(&terms);
        sim.block_on(write_snapshot(&store, id(0, 1), "older")).unwrap();
        sim.block_on(write_snapshot(&store, last, "state")).unwrap();

        let restarted = sim.power_cut();
        for (sim, store) in [(&sim, store), (&restarted, restarted.raft_store())] {
            sim.block_on(async {
                let expected = if is_kept { (0, terms.to_vec()) } else { (last.index + 1, Vec::new()) };
                assert_eq!(content(&store).await, expected, "{last:?}");
                assert_eq!(snapshot(&store).await, Some((last, "state".into())));
                assert_eq!(
                    (store.term(last.index), store.commit_index()),
                    (Some(last.term), Some(last.index))
                );

                append(&store, store.indexes().end, &[5]).await.unwrap();
                assert_eq!(store.purge_to_snapshot().await.unwrap(), last.index + 1);
            });
            sim.rest();
            assert_eq!(sim.files(".checkpoint").len(), 1);
        }
    }
}

#[test]
fn a_new_store_can_begin_with_a_snapshot() {
    for last in [id(0, 0), id(0, 1), id(70, 3)] {
        let (sim, store) = with_entries(&[]);
        sim.block_on(write_snapshot(&store, last, "")).unwrap();

        let restarted = sim.power_cut();
        let store = restarted.raft_store();
        assert_eq!(restarted.block_on(snapshot(&store)), Some((last, String::new())));
        assert_eq!(store.indexes(), last.index + 1..last.index + 1);
    }
}

#[test]
fn a_snapshot_may_follow_the_purge_of_its_entries() {
    for (purged, last) in [(id(8, 2), id(8, 2)), (id(1, 1), id(1, 1)), (id(2, 1), id(1, 1))] {
        let (sim, store) = with_entries(&[1, 1, 1, 1]);
        sim.block_on(store.purge(purged)).unwrap();
        let before = store.indexes();
        sim.block_on(write_snapshot(&store, last, "state")).unwrap();

        let restarted = sim.power_cut();
        let store = restarted.raft_store();
        assert_eq!(
            (restarted.block_on(snapshot(&store)), store.indexes()),
            (Some((last, "state".into())), before)
        );
    }
}

#[test]
fn a_snapshot_against_committed_entries_changes_nothing() {
    let (sim, store) = with_entries(&[1, 2, 4, 4, 6]);
    store.set_commit_index(2);

    for last in [id(1, 1), id(1, 3), id(2, 5), id(8, 3)] {
        let refusal = store_error(sim.block_on(write_snapshot(&store, last, "state")));
        assert_eq!(refusal, StoreError::ReplacesCommitted { commit_index: 2 });
        assert_eq!((sim.block_on(content(&store)), store.snapshot_id()), ((0, vec![1, 2, 4, 4, 6]), None));
    }
    sim.rest();
    assert!(sim.files(".checkpoint").is_empty() && sim.files(".part").is_empty());
}

#[test]
fn an_older_snapshot_that_finishes_later_changes_nothing() {
    let (sim, store) = with_entries(&[1, 1, 1]);
    sim.block_on(async {
        let own = store.create_snapshot(id(1, 1), "older members").await.unwrap();
        write_snapshot(&store, id(8, 2), "of the leader").await.unwrap();
        append(&store, 9, &[2]).await.unwrap();

        own.freeze().await.unwrap();
        assert_eq!(snapshot(&store).await, Some((id(8, 2), "of the leader".into())));
        assert_eq!(content(&store).await, (9, vec![2]));
    });
}

#[test]
fn the_metadata_may_be_any_bytes_and_is_not_part_of_the_state() {
    let (sim, store) = with_entries(&[1]);
    let prefix = kraftlog::internal::METADATA_PREFIX;
    for metadata in [&[][..], prefix, &vec![7; 2 << 20]] {
        sim.block_on(async {
            let mut writer = store.create_snapshot(id(0, 1), metadata).await.unwrap();
            writer.write_all(prefix).await.unwrap();
            writer.freeze().await.unwrap();

            let snapshot = store.open_snapshot().await.unwrap().unwrap();
            assert!(snapshot.metadata == metadata);
            assert_eq!(snapshot.reader.read_to_end().await.unwrap(), prefix);
        });
    }
}

#[test]
fn a_crash_leaves_the_old_log_with_its_snapshot_or_the_new_snapshot_without_the_log() {
    let (sim, store) = with_entries(&[1, 1, 3, 3, 3]);
    sim.block_on(write_snapshot(&store, id(1, 1), "old")).unwrap();
    sim.block_on(store.purge_to_snapshot()).unwrap();

    let disks = disks_during(&sim, || sim.block_on(write_snapshot(&store, id(3, 2), "new")).unwrap());
    let found = disks.iter().flat_map(|disk| (0..4).map(|seed| disk.crash(seed))).map(|disk| {
        let restarted = sim.restart_on(disk);
        let store = restarted.raft_store();
        restarted.block_on(async { (snapshot(&store).await.unwrap().1, content(&store).await) })
    });
    assert_eq!(
        BTreeSet::from_iter(found),
        [("old".into(), (2, vec![3; 3])), ("new".into(), (4, vec![]))].into()
    );
}

#[test]
fn a_lost_snapshot_is_no_error_in_a_store_that_began_at_index_1_and_never_purged() {
    let (sim, store) = with_entries(&[]);
    sim.block_on(append(&store, 1, &[1, 1])).unwrap();
    sim.block_on(write_snapshot(&store, id(2, 1), "state")).unwrap();
    let sim = sim.power_cut();
    sim.remove(&sim.last_file(".checkpoint"));

    let store = sim.raft_store();
    assert_eq!((sim.block_on(snapshot(&store)), store.indexes()), (None, 1..3));
}

#[test]
fn a_lost_snapshot_is_an_error_after_the_purge_of_entry_0_in_term_0() {
    let (sim, store) = with_entries(&[0, 1]);
    sim.block_on(write_snapshot(&store, id(1, 1), "state")).unwrap();
    sim.block_on(store.purge(id(0, 0))).unwrap();
    sim.remove(&sim.last_file(".checkpoint"));

    assert_eq!(sim.block_on(store.open_snapshot()).unwrap_err().kind(), ErrorKind::Corrupt);
    assert_eq!(sim.power_cut().refusal(LogKind::RaftStore).kind(), ErrorKind::Corrupt);
}

#[test]
fn a_snapshot_that_ends_before_the_log_does_not_hide_the_loss_of_a_newer_one() {
    let (sim, store) = with_entries(&[1; 3]);
    sim.block_on(async {
        let slow = store.create_snapshot(id(1, 1), "members").await.unwrap();
        write_snapshot(&store, id(100, 2), "of the leader").await.unwrap();
        sim.remove(&sim.last_file(".checkpoint"));
        assert_eq!(store.open_snapshot().await.unwrap_err().kind(), ErrorKind::Corrupt);

        slow.freeze().await.unwrap();
        assert_eq!(store.open_snapshot().await.unwrap_err().kind(), ErrorKind::Corrupt);
    });
}
