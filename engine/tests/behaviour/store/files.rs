//! The files of a store, and what open says about them.

use super::sim::{STORES, Sim};
use crate::support::sim_node::part;
use kraftlog::bare_log::OpenError;
use kraftlog::io::Op;
use kraftlog::io::rt::block_on;
use kraftlog::io::sim::Errno;
use kraftlog::{ErrorKind, RaftStore, Wal};
use std::fs;
use std::io::Write;

#[test]
fn a_store_never_creates_a_file_that_only_kafka_reads() {
    for kind in STORES {
        let sim = Sim::new().with_small_segments();
        let steps = sim.steps_of(|| {
            for _ in 0..2 {
                let store = sim.open(kind);
                sim.block_on(async {
                    for _ in 0..6 {
                        store.append("record").await.unwrap();
                    }
                    store.save_state("state").await.unwrap();
                    store.write_snapshot(store.range().end - 2, "state").await.unwrap();
                    store.purge_to_snapshot().await.unwrap();
                    store.close().await.unwrap();
                });
            }
        });

        let created = Vec::from_iter(steps.iter().filter(|step| step.op == Op::Create));
        assert!(created.len() > 10, "{} files", created.len());
        for name in created.iter().map(|step| step.path.file_name().unwrap().to_str().unwrap()) {
            let is_ours = [".log", ".index", ".lock"].iter().any(|suffix| name.ends_with(suffix))
                || name.contains(".checkpoint")
                || name.starts_with("kraftlog.");
            assert!(is_ours, "{kind}: {name}");
        }
    }
}

/// A file system that compresses stored the zeros of this file in no space.
#[test]
fn the_spare_file_is_durable_after_the_open_and_cannot_be_compressed() {
    for kind in STORES {
        let sim = Sim::new();
        sim.fail(Op::Allocate, "", Errno::OPNOTSUPP);
        let _store = sim.open(kind);

        let spare = sim.power_cut().disk().read(&part("kraftlog.spare")).unwrap();
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(&spare).unwrap();
        assert_eq!(spare.len(), 1 << 20);
        assert!(encoder.finish().unwrap().len() >= spare.len());
    }
}

/// Each open logged the warning "quorum-state is missing, but the log is not empty".
#[test]
fn a_sound_store_opens_without_a_warning() {
    for kind in STORES {
        let sim = Sim::new().with_small_segments();
        for step in (0..6).cycle().take(12) {
            let (store, report) = sim.try_open(kind).unwrap();
            assert!(report.is_quiet(), "{kind}, step {step}: {report}");
            assert!(!report.to_string().contains("quorum-state"), "{report}");

            sim.block_on(async {
                let end = store.range().end;
                match step {
                    1 | 5 => store.append("record").await.unwrap(),
                    2 => store.save_state("state").await.unwrap(),
                    3 => store.write_snapshot(end, "state").await.unwrap(),
                    4 => assert_eq!(store.purge_before(end).await.unwrap(), end),
                    _ => {}
                }
                store.close().await.unwrap();
            });
        }
    }
}

/// The open began an empty log, whose offsets the application had used before.
#[test]
fn a_store_that_has_vanished_begins_again_only_on_purpose() {
    for is_wal in [true, false] {
        let folder = tempfile::tempdir().unwrap();
        let (dir, part) = (folder.path(), folder.path().join("__cluster_metadata-0"));
        let open_and_close = || {
            block_on(async {
                if is_wal {
                    Wal::open(dir).await?.close().await
                } else {
                    RaftStore::open(dir).await?.close().await
                }
            })
        };
        open_and_close().unwrap();
        fs::remove_dir_all(&part).unwrap();

        for has_empty_folder in [false, true] {
            if has_empty_folder {
                fs::create_dir(&part).unwrap();
            }

            let error = open_and_close().unwrap_err();
            assert!(matches!(error.downcast_ref(), Some(OpenError::LogVanished { .. })), "{error}");
            assert!(error.to_string().contains("it had the vote"), "{error}");
            assert!(error.to_string().ends_with("on purpose, remove kraftlog.has-log"), "{error}");
            assert_eq!(fs::read_dir(&part).map(Iterator::count).ok(), has_empty_folder.then_some(0));
        }

        fs::remove_file(dir.join("kraftlog.has-log")).unwrap();
        open_and_close().unwrap();
    }
}

#[test]
fn a_damaged_store_is_refused_with_the_advice_for_its_kind() {
    for (kind, advice) in
        STORES.into_iter().zip(["`WalOptions::salvage`", "remove the node from the cluster"])
    {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(store.append("record")).unwrap();
        sim.block_on(store.close()).unwrap();
        sim.edit(&sim.last_file(".log"), |bytes| bytes[70] ^= 1);

        let error = sim.refusal(kind);
        assert!(matches!(error.downcast_ref(), Some(OpenError::DamagedStore { .. })), "{error}");
        assert!(error.to_string().contains(advice), "{error}");
        assert_eq!(error.kind(), ErrorKind::Corrupt);
    }
}

/// Open took the empty file for the first segment, and deleted the one with the records.
#[test]
fn an_empty_segment_that_a_failed_roll_left_at_the_log_start_costs_no_record() {
    for (kind, later) in STORES.into_iter().flat_map(|kind| [(kind, 0), (kind, 3)]) {
        let sim = Sim::new().with_small_segments();
        let store = sim.open(kind);
        sim.block_on(async {
            store.append("purged").await.unwrap();
            store.purge_before(1).await.unwrap();
            for _ in 0..=later {
                store.append("kept").await.unwrap();
            }
        });

        let restarted = sim.power_cut();
        restarted.disk().write(&part(&format!("{:020}.log", 1)), &[]).unwrap();
        let store = restarted.open(kind);
        assert_eq!(restarted.block_on(store.records()), vec!["kept"; 1 + later]);
    }
}

#[test]
fn a_zeroed_sector_among_purged_records_does_not_stop_a_full_scan() {
    for kind in STORES {
        let sim = Sim::new();
        let store = sim.open(kind);
        sim.block_on(async {
            for _ in 0..200 {
                store.append("x".repeat(100)).await.unwrap();
            }
            store.purge_before(150).await.unwrap();
            store.close().await.unwrap();
        });
        sim.edit(&sim.last_file(".log"), |bytes| bytes[..512].fill(0));
        sim.remove(&part("kraftlog.state"));

        let store = sim.open(kind);
        assert_eq!((store.range(), sim.block_on(store.records()).len()), (150..200, 50));
    }
}

/// Reads and the scan of open followed the headers from the index entry before the log start.
#[test]
fn nothing_needs_the_bytes_of_purged_records() {
    let cases = [3, 6].into_iter().flat_map(|start| [(start, false), (start, true)]);
    for (kind, (start, is_closed)) in cases.flat_map(|case| STORES.map(|kind| (kind, case))) {
        let sim = Sim::new().without_tail_cache();
        let store = sim.open(kind);
        (0..6).for_each(|_| sim.block_on(store.append("x")).unwrap());
        sim.block_on(store.purge_before(start)).unwrap();
        if is_closed {
            sim.block_on(store.close()).unwrap();
        }

        let sim = sim.power_cut();
        // Each batch has 69 bytes.
        sim.edit(&sim.last_file(".log"), |bytes| bytes[..69 * start as usize].fill(0xff));
        let store = sim.open(kind);
        sim.block_on(store.append("x")).unwrap();
        assert_eq!(sim.block_on(store.records()), vec!["x"; 7 - start as usize]);

        sim.block_on(store.purge_before(start + 1)).unwrap();
        let restarted = sim.power_cut();
        restarted.remove(&part("kraftlog.state"));
        assert_eq!(restarted.open(kind).range(), start + 1..7);
    }
}

/// No checksum covers the length of a batch, so a purge must not take the position of the next one from it alone.
#[test]
fn a_wrong_length_before_the_new_start_is_not_stored() {
    for kind in STORES {
        let sim = Sim::new().without_tail_cache();
        let store = sim.open(kind);
        (0..6).for_each(|_| sim.block_on(store.append("x")).unwrap());

        // Each batch has 69 bytes, and its length ends at byte 11.
        let flip = || sim.edit(&sim.last_file(".log"), |bytes| bytes[2 * 69 + 11] ^= 2);
        flip();
        sim.block_on(store.purge_before(3)).unwrap();
        flip();
        assert_eq!(sim.block_on(store.records()), ["x"; 3]);
    }
}

/// The file stayed until the next open.
#[test]
fn a_snapshot_whose_state_record_fails_is_deleted_after_the_next_record() {
    for (kind, is_repeated) in STORES.into_iter().flat_map(|kind| [(kind, false), (kind, true)]) {
        let sim = Sim::new();
        let store = sim.open(kind);
        (0..3).for_each(|_| sim.block_on(store.append("record")).unwrap());
        sim.block_on(store.write_snapshot(1, "old")).unwrap();

        sim.fail(Op::Write, "kraftlog.own-state", Errno::IO);
        sim.block_on(store.write_snapshot(2, "new")).unwrap_err();
        assert_eq!(sim.files(".checkpoint").len(), 2, "the failed record may name the new one");
        sim.disk().clear_hook();
        if is_repeated {
            sim.block_on(store.write_snapshot(2, "new")).unwrap();
        }
        sim.rest();

        assert_eq!(sim.files(".checkpoint").len(), 1);
        let restarted = sim.power_cut();
        let store = restarted.open(kind);
        assert_eq!(restarted.block_on(store.snapshot_bytes()), if is_repeated { b"new" } else { b"old" });
    }
}
