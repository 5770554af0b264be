//! The writer and the reader of a snapshot.

use super::sim::{STORES, Sim, Store};
use crate::support::sim_node::{begin_and_drop, disks_during};
use kraftlog::ErrorKind;
use kraftlog::bare_log::LogKind;
use kraftlog::io::Op;
use kraftlog::io::sim::Errno;
use std::collections::BTreeSet;

fn with_records(kind: LogKind) -> (Sim, Store) {
    let sim = Sim::slow(1);
    let store = sim.open(kind);
    for record in ["a", "b", "c", "d"] {
        sim.block_on(store.append(record)).unwrap();
    }
    (sim, store)
}

/// The snapshots, finished or not.
fn snapshot_files(sim: &Sim) -> usize {
    sim.rest();
    sim.files("").iter().filter(|path| path.to_str().unwrap().contains(".checkpoint")).count()
}

#[test]
fn a_reader_gets_the_bytes_that_were_written_in_any_pieces() {
    let state = Vec::from_iter((0..(2_u32 << 20) + 5).map(|at| (at % 251) as u8));
    for kind in STORES {
        let (sim, store) = with_records(kind);
        sim.block_on(async {
            let mut writer = store.create_snapshot(2).await.unwrap();
            for piece in [&state[..1], &[], &state[1..9], &state[9..]] {
                writer.write_all(piece).await.unwrap();
            }
            assert!(store.open_snapshot().await.unwrap().is_none());
            store.append("meanwhile").await.unwrap();
            writer.freeze().await.unwrap();
        });

        let restarted = sim.power_cut();
        let store = restarted.open(kind);
        assert!(restarted.block_on(store.snapshot_bytes()) == state);
    }
}

#[test]
fn each_appended_record_is_one_piece_even_if_it_is_empty_or_above_8_mib() {
    let records = [vec![1], vec![], vec![7; 9 << 20], vec![2]];
    for kind in STORES {
        let (sim, store) = with_records(kind);
        sim.block_on(async {
            let mut writer = store.create_snapshot(2).await.unwrap();
            writer.append(&records).await.unwrap();
            writer.freeze().await.unwrap();

            let mut reader = store.open_snapshot().await.unwrap().unwrap();
            for record in &records {
                assert!(reader.next_bytes().await.unwrap().unwrap() == record, "{} bytes", record.len());
            }
            assert_eq!(reader.next_bytes().await.unwrap(), None);
        });
    }
}

/// An application that kept records for slow followers had 21 copies of its state.
#[test]
fn only_the_newest_snapshot_stays_and_it_purges_nothing() {
    for kind in STORES {
        let (sim, store) = with_records(kind);
        // An older one is dropped, and one with the same id replaces the other.
        for (end, state, kept) in
            [(1, "a", "a"), (3, "abc", "abc"), (2, "ab", "abc"), (3, "new", "new"), (4, "", "")]
        {
            sim.block_on(store.write_snapshot(end, state)).unwrap();
            assert_eq!(sim.block_on(store.snapshot_bytes()), kept.as_bytes());

            let restarted = sim.power_cut();
            let reopened = restarted.open(kind);
            assert_eq!(restarted.block_on(reopened.snapshot_bytes()), kept.as_bytes());
            assert_eq!((snapshot_files(&sim), snapshot_files(&restarted)), (1, 1), "{kind}, {state}");
            assert_eq!((store.range(), reopened.range()), (0..4, 0..4));
        }
    }
}

/// For a minute after a snapshot was sent, a purge failed with "try again later", which stopped the node.
#[test]
fn an_open_reader_delays_nothing_and_finishes_after_a_newer_snapshot_and_the_close() {
    for (kind, newer_end) in STORES.into_iter().flat_map(|kind| [(kind, 2), (kind, 4)]) {
        let ((sim, store), state) = (with_records(kind), vec![7; 3 << 20]);
        let [mut first, second] = sim.block_on(async {
            store.write_snapshot(2, &state).await.unwrap();
            [store.open_snapshot().await.unwrap().unwrap(), store.open_snapshot().await.unwrap().unwrap()]
        });
        let begun = sim.block_on(first.next_bytes()).unwrap().unwrap();

        sim.block_on(store.write_snapshot(newer_end, "newer")).unwrap();
        assert_eq!(sim.block_on(store.purge_to_snapshot()).unwrap(), newer_end);
        assert_eq!(snapshot_files(&sim), 1);
        assert!([&begun[..], &sim.block_on(first.read_to_end()).unwrap()].concat() == state);

        sim.block_on(store.close()).unwrap();
        assert!(sim.block_on(second.read_to_end()).unwrap() == state);
    }
}

#[test]
fn a_snapshot_that_is_dropped_interrupted_or_failed_leaves_only_the_previous_one() {
    for kind in STORES {
        let (sim, store) = with_records(kind);
        sim.block_on(async {
            store.write_snapshot(1, "previous").await.unwrap();
            begin_and_drop(store.create_snapshot(2)).await;
            drop(store.create_snapshot(2).await.unwrap());

            let mut writer = store.create_snapshot(3).await.unwrap();
            begin_and_drop(writer.write_all(&vec![7; 5 << 20])).await;
            writer.freeze().await.unwrap_err();

            let mut writer = store.create_snapshot(4).await.unwrap();
            sim.fail(Op::Write, ".part", Errno::NOSPC);
            writer.write_all(&vec![7; 8 << 20]).await.unwrap_err();
            sim.disk().clear_hook();
            writer.write_all(b"more").await.unwrap_err();
            writer.freeze().await.unwrap_err();

            assert_eq!(store.snapshot_bytes().await, b"previous");
        });
        assert_eq!(snapshot_files(&sim), 1);
    }
}

#[test]
fn a_crash_leaves_the_previous_snapshot_or_the_new_one() {
    for (kind, end) in STORES.into_iter().flat_map(|kind| [(kind, 2), (kind, 3)]) {
        let (sim, store) = with_records(kind);
        sim.block_on(store.write_snapshot(2, "old")).unwrap();
        sim.block_on(store.purge_to_snapshot()).unwrap();

        let disks = disks_during(&sim, || sim.block_on(store.write_snapshot(end, "new")).unwrap());
        let found = disks.iter().flat_map(|disk| (0..6).map(|seed| disk.crash(seed))).map(|disk| {
            let restarted = sim.restart_on(disk);
            let store = restarted.open(kind);
            restarted.block_on(store.snapshot_bytes())
        });
        assert_eq!(BTreeSet::from_iter(found), [b"old".to_vec(), b"new".to_vec()].into());
    }
}

#[test]
fn a_reader_finds_a_wrong_bit_and_no_purge_relies_on_that_snapshot() {
    for kind in STORES {
        let (sim, store) = with_records(kind);
        sim.block_on(store.write_snapshot(3, vec![7; 4 << 20])).unwrap();
        sim.edit(&sim.last_file(".checkpoint"), |bytes| bytes[5 << 19] ^= 1);

        sim.block_on(async {
            let mut reader = store.open_snapshot().await.unwrap().unwrap();
            assert!(reader.next_bytes().await.unwrap().is_some());
            while let Ok(piece) = reader.next_bytes().await {
                assert!(piece.unwrap().iter().all(|byte| *byte == 7));
            }
            assert_eq!(reader.next_bytes().await.unwrap_err().kind(), ErrorKind::Corrupt);
            assert_eq!(store.purge_to_snapshot().await.unwrap_err().kind(), ErrorKind::Corrupt);
            assert_eq!(store.range(), 0..4);

            // As the message advises.
            store.write_snapshot(3, "abc").await.unwrap();
            assert_eq!(store.purge_to_snapshot().await.unwrap(), 3);
        });
    }
}

#[test]
fn a_purge_first_checks_a_snapshot_of_an_earlier_process() {
    for kind in STORES {
        let (sim, store) = with_records(kind);
        sim.block_on(store.write_snapshot(3, vec![7; 3 << 20])).unwrap();
        let sim = sim.power_cut();
        sim.edit(&sim.last_file(".checkpoint"), |bytes| bytes[3 << 19] ^= 1);

        let store = sim.open(kind);
        assert_eq!(sim.block_on(store.purge_before(2)).unwrap_err().kind(), ErrorKind::Corrupt);
        assert_eq!(store.range(), 0..4);
    }
}

#[test]
fn a_lost_snapshot_is_an_error_only_after_a_purge() {
    for (kind, is_purged) in STORES.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let (sim, store) = with_records(kind);
        sim.block_on(store.write_snapshot(3, "abc")).unwrap();
        if is_purged {
            sim.block_on(store.purge_before(1)).unwrap();
        }
        sim.remove(&sim.last_file(".checkpoint"));

        let opened = sim.block_on(store.open_snapshot()).map(|reader| reader.is_some());
        let expected = if is_purged { Err(ErrorKind::Corrupt) } else { Ok(false) };
        assert_eq!(opened.map_err(|error| error.kind()), expected, "{kind}");
        assert_eq!(sim.block_on(store.purge_to_snapshot()).unwrap_err().kind(), ErrorKind::Corrupt);

        let restarted = sim.power_cut();
        if is_purged {
            assert_eq!(restarted.refusal(kind).kind(), ErrorKind::Corrupt);
        } else {
            let store = restarted.open(kind);
            assert!(restarted.block_on(store.open_snapshot()).unwrap().is_none());
            assert_eq!(store.range(), 0..4);
        }
    }
}
