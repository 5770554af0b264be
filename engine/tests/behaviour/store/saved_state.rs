//! The state of a WAL, and the hard state of a Raft store.

use super::sim::{STORES, Sim, store_error};
use crate::support::sim_node::{disks_during, part};
use kraftlog::bare_log::{LogKind, OpenError};
use kraftlog::io::Op;
use kraftlog::io::sim::Errno;
use kraftlog::store::StoreError;
use std::collections::BTreeSet;

const RECORD: &str = "kraftlog.own-state";

/// Returns whether the file exists.
#[track_caller]
fn assert_record_is_lost(sim: &Sim, kind: LogKind) -> bool {
    let error = sim.refusal(kind);
    let Some(OpenError::DamagedStore { cause, .. }) = error.downcast_ref() else { panic!("{error:?}") };
    let OpenError::StateRecordLost { exists, .. } = **cause else { panic!("{error:?}") };
    exists
}

/// A consumer had no place for its position.
#[test]
fn a_state_of_any_size_up_to_the_limit_is_durable_on_return() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        assert_eq!((store.state(), sim.power_cut().open(kind).state()), (None, None));

        for len in [0, 8, 5000, 1 << 20, 3] {
            let state = vec![len as u8; len];
            sim.block_on(store.save_state(&state)).unwrap();
            assert!(store.state().unwrap() == state, "{kind}, {len}");
            assert!(sim.power_cut().open(kind).state().unwrap() == state, "{kind}, {len}");
        }

        let bytes = (1 << 20) + 1;
        assert_eq!(
            store_error(sim.block_on(store.save_state(vec![1; bytes]))),
            StoreError::StateTooLarge { bytes }
        );
        assert_eq!(store.state().unwrap(), [3; 3][..]);
    }
}

#[test]
fn a_saved_state_follows_the_appends_before_it() {
    for kind in STORES {
        let sim = Sim::slow(1);
        let store = sim.open(kind);
        let ticket = sim.block_on(store.submit("record")).unwrap();
        sim.block_on(store.save_state("state")).unwrap();

        assert!(ticket.is_settled());
        assert_eq!(sim.power_cut().open(kind).range(), 0..1);
    }
}

#[test]
fn a_crash_leaves_the_old_state_or_the_new_one() {
    // The larger state needs a new file.
    for new in [vec![2; 2000], vec![2; 20_000]] {
        let (sim, old) = (Sim::new(), vec![1; 2000]);
        let store = sim.raft_store();
        sim.block_on(store.save_hard_state(&old)).unwrap();

        let disks = disks_during(&sim, || sim.block_on(store.save_hard_state(&new)).unwrap());
        let crashes = disks.iter().flat_map(|disk| (0..16).map(|seed| disk.crash(seed)));
        let found = crashes.map(|disk| sim.restart_on(disk).raft_store().hard_state().unwrap().to_vec());
        assert!(BTreeSet::from_iter(found) == [old, new].into());
    }
}

#[test]
fn a_flipped_bit_never_brings_back_an_older_vote() {
    let sim = Sim::new();
    let store = sim.raft_store();
    for vote in ["older vote", "newer vote"] {
        sim.block_on(store.save_hard_state(vote)).unwrap();
    }

    let bytes = sim.disk().read(&part(RECORD)).unwrap();
    for position in (0..bytes.len()).filter(|position| bytes[*position] != 0).step_by(23) {
        let restarted = sim.power_cut();
        restarted.edit(&part(RECORD), |bytes| bytes[position] ^= 4);
        assert_eq!(restarted.raft_store().hard_state().unwrap(), "newer vote", "byte {position}");
    }
}

#[test]
fn a_state_that_could_not_be_written_is_not_returned() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(store.save_state("old")).unwrap();

        sim.fail(Op::Write, RECORD, Errno::IO);
        sim.block_on(store.save_state("failed")).unwrap_err();
        assert_eq!(store.state().unwrap(), "old");

        sim.disk().clear_hook();
        sim.block_on(store.save_state("new")).unwrap();
        assert_eq!(sim.power_cut().open(kind).state().unwrap(), "new");
    }
}

#[test]
fn open_refuses_a_state_record_that_is_damaged_older_or_missing() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(store.save_state("older vote")).unwrap();
        let older = sim.disk().read(&part(RECORD)).unwrap();
        sim.block_on(store.save_state("vote")).unwrap();
        sim.block_on(store.close()).unwrap();
        let good = sim.disk().read(&part(RECORD)).unwrap();

        for bad in [&good[..20], &[], &vec![0; good.len()], &older] {
            sim.disk().write(&part(RECORD), bad).unwrap();
            assert!(assert_record_is_lost(&sim, kind));
        }
        sim.remove(&part(RECORD));
        assert!(!assert_record_is_lost(&sim, kind));

        sim.disk().write(&part(RECORD), &good).unwrap();
        assert_eq!(sim.open(kind).state().unwrap(), "vote");
    }
}

/// After `rm kraftlog.*`, a node started in term 0, and the leader of an older term replaced its entries.
#[test]
fn open_refuses_a_store_that_has_lost_both_its_state_record_and_its_state_file() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(async {
            store.save_state("vote").await.unwrap();
            store.append("entry").await.unwrap();
            store.close().await.unwrap();
        });

        sim.remove(&part(RECORD));
        for name in ["kraftlog.state", "kraftlog.spare"] {
            sim.remove(&part(name));
            assert!(!assert_record_is_lost(&sim, kind));
        }
    }
}

#[test]
fn a_state_record_that_is_removed_under_an_open_store_is_written_again() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(store.save_state("vote")).unwrap();
        sim.remove(&sim.last_file("kraftlog.own-state"));
        sim.block_on(store.close()).unwrap();

        assert_eq!(sim.open(kind).state().unwrap(), "vote");
    }
}
