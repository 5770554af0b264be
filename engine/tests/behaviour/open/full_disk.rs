//! Opening a log on a disk without free space.

use crate::support::sim_node::{disks_during, machine, part, state, try_open, used_bytes};
use crate::support::{Place, append_from_leader, batch, big_batch, case, lead, wait};
use kraftlog::bare_log::{Isolation, OpenError};
use kraftlog::{Epoch, ErrorKind, LogConfig, Offset, Preallocation, SnapshotId};
use kraftlog_io::Op;
use kraftlog_io::sim::{Fault, Latency, Machine};
use rustix::io::Errno;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

fn count(place: &Place) -> usize {
    let (log, _) = place.open();
    let mut next = log.start_offset();
    while next < log.end_offset() {
        next = wait(log.read(next, Isolation::Uncommitted, 1000)).unwrap().next;
    }
    usize::try_from(next.0).unwrap()
}

on_every_backend! {
    // "The disk is full, and now the node does not even start, so I cannot look for what fills it."
    fn a_log_on_a_full_disk_can_be_read_and_says_how_much_space_is_needed(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 10);
        log.close_blocking().unwrap();
        faults.full.store(true, SeqCst);
        let (log, report) = place.open();
        let fetched = wait(log.read(Offset(0), Isolation::Uncommitted, 1 << 20)).unwrap();
        assert_eq!(fetched.next, Offset(10));
        let missing = report.no_space.as_ref().unwrap_or_else(|| panic!("{report}"));
        assert_eq!((missing.files.as_slice(), missing.bytes), (&[place.part().join("kraftlog.state")][..], 4096));
        assert!(report.to_string().contains("4096 bytes"), "{report}");
        // It can be written as soon as there is space.
        faults.full.store(false, SeqCst);
        lead(&log, 2, 1);
        drop(log);
        assert_eq!(count(&place), 11);
    }

    // Without index files and epoch checkpoint, the log is read all the same.
    fn derived_files_wait_for_space(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 10);
        log.close_blocking().unwrap();
        place.write(&place.part().join("leader-epoch-checkpoint"), "0\n1\n7 0\n");
        place.remove(&place.part().join("partition.metadata"));
        faults.full.store(true, SeqCst);
        let (log, report) = place.open();
        assert_eq!(log.end_offset(), Offset(10));
        assert_eq!(report.no_space.as_ref().map(|missing| missing.files.len()), Some(3), "{report}");
        drop(log);
        place.settle();
        faults.full.store(false, SeqCst);
        assert_eq!(count(&place), 10);
        assert_eq!(place.read_text(&place.part().join("leader-epoch-checkpoint")), "0\n1\n1 0\n");
    }

    // "The disk is full, the node was killed, and now I cannot remove old records, because the log is read-only."
    fn a_log_with_a_torn_end_can_be_cleaned_on_a_full_disk(place: &Place) {
        let (place, faults) = place.faulty();
        let mut config = LogConfig::default();
        config.segment_bytes_max = 300;
        let (log, _) = place.open_with(config.clone());
        lead(&log, 1, 10);
        log.update_high_watermark(Offset(10));
        log.create_snapshot_blocking(SnapshotId::new(8, 1)).unwrap().freeze_blocking().unwrap();
        log.close_blocking().unwrap();
        let segments = || place.names(&place.part()).into_iter().filter(|name| name.ends_with(".log")).collect::<Vec<_>>();
        let before = segments();
        let newest = place.part().join(&before[before.len() - 1]);
        let good = place.read(&newest);
        place.write(&newest, [good.clone(), batch(10, 1, 1)[..70].to_vec()].concat());
        faults.full.store(true, SeqCst);
        let (log, report) = place.open_with(config.clone());
        let torn = report.torn_tail.as_ref().unwrap_or_else(|| panic!("{report}"));
        assert_eq!((torn.bytes, torn.kept.len(), log.end_offset()), (70, 0, Offset(10)));
        assert!(report.to_string().contains("there is no copy"), "{report}");
        assert_eq!(place.read(&newest), good);
        assert_eq!(wait(log.delete_before(SnapshotId::new(8, 1))).unwrap(), Offset(8));
        assert!(segments().len() < before.len(), "{before:?}");
        // It can be written as soon as there is space, without another open.
        faults.full.store(false, SeqCst);
        lead(&log, 2, 1);
        log.close_blocking().unwrap();
        let (log, report) = place.open_with(config);
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(8), Offset(11)), "{report}");
    }

    fn a_new_log_on_a_full_disk_says_how_much_space_it_needs(place: &Place) {
        let (place, faults) = place.faulty();
        faults.full.store(true, SeqCst);
        let error = place.try_open(LogConfig::default()).err().unwrap();
        assert!(matches!(error, OpenError::NoSpace { bytes: 12_288, .. }), "{error}");
        assert_eq!(error.kind(), ErrorKind::Retry);
        faults.full.store(false, SeqCst);
        assert_eq!(count(&place), 0);
    }

    // Kafka's producer snapshots say that the state file is out of date. They stay until it is replaced.
    fn producer_snapshots_stay_until_the_state_file_is_written(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 1, 10);
        log.close_blocking().unwrap();
        let snapshot = place.part().join("00000000000000000010.snapshot");
        place.write(&snapshot, b"\0\x01\x48\x67\x4b\xc7\0\0\0\0");
        faults.full.store(true, SeqCst);
        let (log, report) = place.open();
        assert!(report.kafka_was_here, "{report}");
        drop(log);
        place.settle();
        assert!(place.exists(&snapshot));
        faults.full.store(false, SeqCst);
        assert_eq!(count(&place), 10);
        assert!(!place.exists(&snapshot));
    }

    // "The disk was full during a start. The node stopped cleanly, and the next start believed the mark of a clean stop."
    fn a_start_on_a_full_disk_left_a_mark_that_hid_a_torn_write(place: &Place) {
        let (place, faults) = place.faulty();
        let torn = &case("fx-log.hex")[..300];
        place.put_segment(0, torn);
        place.write(&place.path().join(".kafka_cleanshutdown"), "{\"version\":0,\"brokerEpoch\":1}");
        faults.full.store(true, SeqCst);
        // The torn write is removed, but there is no space for index files.
        let error = place.try_open(LogConfig::default()).err().unwrap();
        assert!(matches!(error, OpenError::NoSpace { .. }), "{error}");
        faults.full.store(false, SeqCst);
        let (log, _) = place.open();
        assert_eq!((log.end_offset(), place.read_segment(0)), (Offset(4), torn[..284].to_vec()));
    }
}

/// Copies of earlier truncations make space for the newest one. After a power cut at any step, nothing that was
/// acknowledged is missing.
#[test]
fn a_torn_end_replaces_the_copies_of_earlier_ones_on_a_full_disk() {
    let mut config = LogConfig::default();
    config.preallocation = Preallocation::None;
    let base = machine(Latency::None);
    base.block_on(async {
        let (log, _) = try_open(&base, config.clone()).await.unwrap();
        append_from_leader(&log, 1, batch(0, 1, 10)).await;
    });
    let segment = part("00000000000000000000.log");
    let good = base.disk().read(&segment).unwrap();
    base.disk().write(&segment, &[good.as_slice(), &batch(10, 1, 1)[..70]].concat()).unwrap();
    let old = part("kraftlog.cut/000000000000001-00000000000000000000-0.bytes");
    // With 20 bytes, there is space for the new copy only after the truncation.
    for old_bytes in [8000, 20] {
        let disk = base.disk().fork(1);
        disk.write(&old, &vec![1; old_bytes]).unwrap();
        disk.set_capacity(Some(used_bytes(&disk)));
        let full = Machine::with_disk(disk, Latency::None, 1);
        let disks = disks_during(&full, || {
            full.block_on(async {
                let (log, report) = try_open(&full, config.clone()).await.unwrap();
                let torn = report.torn_tail.as_ref().unwrap_or_else(|| panic!("{report}"));
                assert_eq!((torn.kept.len(), log.end_offset()), (1, Offset(10)), "{report}");
                for kept in &torn.kept {
                    assert_eq!(full.disk().read(kept).unwrap(), &batch(10, 1, 1)[..70]);
                }
                assert!(full.disk().read(&old).is_none());
            });
        });
        assert!(disks.len() > 5, "{} steps", disks.len());
        for (step, disk) in disks.iter().enumerate() {
            for seed in 0..8 {
                let found = Machine::with_disk(disk.crash(seed), Latency::None, seed);
                found.block_on(async {
                    let (log, report) = try_open(&found, config.clone()).await.unwrap();
                    assert_eq!(log.end_offset(), Offset(10), "step {step}, seed {seed}: {report}");
                    let read = log.read(Offset(0), Isolation::Uncommitted, 1 << 20).await.unwrap();
                    assert_eq!(read.bytes, batch(0, 1, 10), "step {step}, seed {seed}");
                });
            }
        }
    }
}

/// The log has prepared 4 MiB for its next appends, and something else fills the disk.
#[test]
fn on_a_full_disk_the_prepared_space_is_given_back_to_larger_batches_votes_and_epochs() {
    for preallocation in [Preallocation::Extend(4 << 20), Preallocation::Zeroed(4 << 20)] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.preallocation = preallocation;
            let (log, _) = try_open(&machine, config).await.unwrap();
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            for _ in 0..2200 {
                log.append_as_leader(Epoch(1), big_batch(0, 1, 1900)).unwrap().durable().await.unwrap();
            }
            // The log prepares space again as soon as there is some.
            let fill = async |epoch: i32| {
                machine.disk().set_capacity(None);
                log.append_as_leader(Epoch(epoch), batch(0, epoch, 1)).unwrap().durable().await.unwrap();
                machine.rt().sleep(Duration::from_secs(1)).await;
                machine.disk().set_capacity(Some(used_bytes(machine.disk())));
            };
            fill(1).await;
            // Before a group of a new size, the log must record that size in `kraftlog.state`. This needs space too.
            log.append_as_leader(Epoch(1), big_batch(0, 1, 5000)).unwrap().durable().await.unwrap();
            fill(1).await;
            log.initialize_leader_epoch(Epoch(2)).await.unwrap();
            fill(2).await;
            log.quorum_state().write(&state(3, None, Some(3))).await.unwrap();
        });
    }
}

/// After a kill, open writes the last appends again. On btrfs and zfs this takes new space, and the next sync frees the old one.
#[test]
fn on_a_full_disk_that_never_overwrites_the_log_opens_after_a_kill() {
    let killed = machine(Latency::None);
    killed.block_on(async {
        let (log, _) = try_open(&killed, LogConfig::default()).await.unwrap();
        append_from_leader(&log, 1, big_batch(0, 1, 3 << 20)).await;
    });
    let disk = killed.disk().crash(1);
    let mut free = 3 << 19;
    disk.on_step(move |_, step| {
        match step.op {
            Op::Sync => free = 3 << 19,
            Op::Write if step.path.extension().is_some_and(|name| name == "log") => {
                if step.len > free {
                    return Some(Fault::Fails(Errno::NOSPC));
                }
                free -= step.len;
            }
            _ => {}
        }
        None
    });
    let full = Machine::with_disk(disk, Latency::None, 1);
    full.block_on(async {
        let (log, report) = try_open(&full, LogConfig::default()).await.unwrap();
        assert!(report.rewritten_bytes > 3 << 20, "{report}");
        assert_eq!(log.end_offset(), Offset(1));
    });
}
