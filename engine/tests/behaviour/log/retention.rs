//! Old records are removed when a snapshot contains them.

use crate::support::sim_node::{disks_during, in_lane, machine, part, try_open, used_bytes};
use crate::support::snapshots::{checkpoint_names, numbered};
use crate::support::{
    Place, append, append_from_leader, batch_at, big_batch, chain, voters, voters_batch, wait,
};
use kraftlog::bare_log::{Isolation, LogError};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset, Preallocation, SnapshotId};
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use kraftlog_io::{Op, OpenHow};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Three batches of 2,000 bytes fit into a segment. The log does not clean itself, and the age does not matter.
fn small_segments() -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = 8000;
    config.clean_every_ms = 0;
    config.retention_ms = None;
    config
}

fn id(end_offset: i64) -> SnapshotId {
    SnapshotId::new(end_offset, 1)
}

async fn append_until(log: &MetadataLog, end: i64) {
    while log.end_offset() < Offset(end) {
        let batch = big_batch(0, 1, 2000);
        log.append_as_leader(Epoch(1), batch).unwrap().durable().await.unwrap();
    }
    log.update_high_watermark(log.end_offset());
}

async fn write_snapshot(log: &MetadataLog, end: i64, records: u16) {
    append_until(log, end).await;
    let mut writer = log.create_snapshot(id(end)).await.unwrap();
    for number in 0..records {
        writer.append(&[numbered(number)]).await.unwrap();
    }
    writer.freeze().await.unwrap();
}

/// A log of 12 records in segments 0, 3, 6, and 9, with snapshots at these offsets.
fn lived(place: &Place, config: LogConfig, snapshots: &[i64]) -> MetadataLog {
    let (log, _) = place.open_with(config);
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    place.run(async {
        for end in snapshots {
            write_snapshot(&log, *end, 1).await;
        }
        append_until(&log, 12).await;
    });
    log
}

/// The last digits of the base offsets.
fn segments(place: &Place) -> Vec<String> {
    let mut names = place.names(&place.part());
    names.retain(|name| name.ends_with(".log"));
    names.iter().map(|name| name[18..20].to_string()).collect()
}

fn flip_a_bit(place: &Place, path: &Path) {
    let mut bytes = place.read(path);
    let at = bytes.len() / 2;
    bytes[at] ^= 1;
    place.write(path, &bytes);
}

on_every_backend! {
    fn the_log_starts_at_the_snapshot_and_older_files_are_gone(place: &Place) {
        let log = lived(place, small_segments(), &[4, 7]);
        assert_eq!(wait(log.delete_before(id(7))).unwrap(), Offset(7));
        assert_eq!(segments(place), ["06", "09"], "segment 6 contains the log start");
        assert_eq!(log.metrics().segments_removed(), 2);
        assert_eq!(checkpoint_names(place), [format!("{}.checkpoint", id(7))]);
        assert!(matches!(
            wait(log.read(Offset(6), Isolation::Committed, 1)),
            Err(LogError::OutOfRange { start: Offset(7), .. })
        ));
        assert_eq!(wait(log.read(Offset(7), Isolation::Committed, 1)).unwrap().start, Offset(7));
        let generation = log.ends().generation;
        assert_eq!(wait(log.delete_before(id(7))).unwrap(), Offset(7), "again");
        assert_eq!(log.ends().generation, generation, "nothing was removed");
        append(&log, 1, 1).durable_blocking().unwrap();
        log.close_blocking().unwrap();
        let (log, report) = place.open_with(small_segments());
        assert_eq!((log.start_offset(), log.end_offset(), log.last_epoch()), (Offset(7), Offset(13), Epoch(1)));
        assert_eq!(report.batches, 1, "closed cleanly: {report}");
        assert!(report.epochs_rebuilt.is_none(), "{report}");
    }

    fn the_log_start_inside_of_the_first_segment_survives_a_restart(place: &Place) {
        let log = lived(place, small_segments(), &[2]);
        assert_eq!(wait(log.delete_before(id(2))).unwrap(), Offset(2));
        assert_eq!(segments(place).len(), 4);
        // At once, not only at close.
        assert!(place.read_text(&place.part().join("kraftlog.state")).contains("\nstart 2\n"));
        log.close_blocking().unwrap();
        let (log, _) = place.open_with(small_segments());
        assert_eq!(log.start_offset(), Offset(2));
        drop(log);
        place.settle();
        // Without the state file, the log starts at the first record, as in Kafka.
        place.remove(&place.part().join("kraftlog.state"));
        let (log, _) = place.open_with(small_segments());
        assert_eq!(log.start_offset(), Offset(0));
    }

    fn a_snapshot_that_cannot_replace_the_records_removes_nothing(place: &Place) {
        let log = lived(place, small_segments(), &[4]);
        let unknown = wait(log.delete_before(id(7))).unwrap_err();
        assert!(matches!(unknown, LogError::UnknownSnapshot { .. }), "{unknown}");
        log.close_blocking().unwrap();
        // After a restart, its checksums must be checked again.
        flip_a_bit(place, &place.part().join(format!("{}.checkpoint", id(4))));
        let (log, _) = place.open_with(small_segments());
        let error = wait(log.delete_before(id(4))).unwrap_err();
        assert!(matches!(error, LogError::UnusableSnapshot(SnapshotError::Invalid { .. })), "{}", chain(&error));
        assert_eq!(error.kind(), ErrorKind::Corrupt);
        assert_eq!((log.start_offset(), segments(place).len()), (Offset(0), 4));
        assert_eq!(log.metrics().cleanings_failed(), 1);
    }

    fn a_snapshot_of_another_history_removes_nothing(place: &Place) {
        let log = lived(place, small_segments(), &[4]);
        log.close_blocking().unwrap();
        let other = SnapshotId::new(7, 9);
        let bytes = place.read(&place.part().join(format!("{}.checkpoint", id(4))));
        place.write(&place.part().join(format!("{other}.checkpoint")), bytes);
        let mut config = small_segments();
        config.retention_bytes = Some(1);
        let (log, _) = place.open_with(config);
        let error = wait(log.delete_before(other)).unwrap_err();
        assert!(matches!(error, LogError::ForeignSnapshot { epoch: Epoch(1), .. }), "{error}");
        assert_eq!(wait(log.clean()).unwrap(), Offset(0));
        assert_eq!(segments(place).len(), 4);
    }

    fn the_size_decides_as_in_kafka(place: &Place) {
        let mut config = small_segments();
        config.retention_bytes = Some(12_000);
        let log = lived(place, config, &[4, 7, 10]);
        assert_eq!(wait(log.clean()).unwrap(), Offset(10));
        assert_eq!(segments(place), ["09"]);
        assert_eq!(wait(log.clean()).unwrap(), Offset(10), "the newest snapshot stays");

        let place = &place.another();
        let batch = big_batch(0, 1, 2000).len() as u64;
        let mut config = small_segments();
        // Without the first two segments and the first snapshot, the rest fits.
        config.retention_bytes = Some(6 * batch + 1000);
        let log = lived(place, config, &[4, 7, 10]);
        assert_eq!(wait(log.clean()).unwrap(), Offset(7));
        assert_eq!(segments(place), ["06", "09"]);

        let place = &place.another();
        let log = lived(place, small_segments(), &[4, 7]);
        assert_eq!(wait(log.clean()).unwrap(), Offset(0), "nothing is too large");
    }

    fn the_age_decides_as_in_kafka(place: &Place) {
        // The batches of these tests are from November 2023.
        let age = u64::try_from(place.rt.now().as_millis()).unwrap().saturating_sub(1_700_000_000_000);
        for (retention_ms, start) in [(Some(age / 2), 7), (Some(2 * age + 60_000), 0), (None, 0)] {
            let place = &place.another();
            let mut config = small_segments();
            config.retention_ms = retention_ms;
            let log = lived(place, config, &[4, 7]);
            place.run(place.rt.sleep(Duration::from_millis(2)));
            assert_eq!(wait(log.clean()).unwrap(), Offset(start), "{retention_ms:?}");
        }
    }

    fn a_snapshot_that_a_follower_fetches_stays(place: &Place) {
        let mut config = small_segments();
        config.retention_bytes = Some(1);
        let log = lived(place, config, &[4, 7, 10]);
        wait(log.snapshot_bytes(id(7), 0, 10)).unwrap();
        assert_eq!(wait(log.clean()).unwrap(), Offset(7), "the follower continues there");
        let error = wait(log.delete_before(id(10))).unwrap_err();
        assert!(matches!(error, LogError::Fetched { .. }), "{error}");
        assert!(wait(log.snapshot_bytes(id(7), 10, 10)).is_ok());
    }

    fn a_reader_that_has_begun_can_finish(place: &Place) {
        let (log, _) = place.open_with(small_segments());
        wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
        place.run(async {
            append_until(&log, 4).await;
            let mut writer = log.create_snapshot(id(4)).await.unwrap();
            // More batches than a reader reads in advance: each record needs one.
            for _ in 0..10 {
                writer.append(&[vec![1; 5 << 20]]).await.unwrap();
            }
            writer.freeze().await.unwrap();
            write_snapshot(&log, 10, 1).await;
            let mut reader = log.open_snapshot(id(4)).await.unwrap();
            assert_eq!(log.delete_before(id(10)).await.unwrap(), Offset(10));
            let mut batches = 0;
            while reader.next_batch().await.unwrap().is_some() {
                batches += 1;
            }
            assert_eq!(batches, 12, "with header and footer");
            assert!(matches!(log.open_snapshot(id(4)).await, Err(SnapshotError::Unknown { .. })));
        });
    }

    #[not_on_sim = "a simulated machine has no list of open files"]
    fn no_lane_keeps_a_removed_file_open(place: &Place) {
        let mut config = small_segments();
        config.tail_cache_bytes_max = 0;
        let log = lived(place, config, &[4, 10]);
        wait(log.read(Offset(1), Isolation::Committed, 1)).unwrap();
        assert_eq!(wait(log.delete_before(id(10))).unwrap(), Offset(10));
        let dir = place.part().to_string_lossy().into_owned();
        if !cfg!(target_os = "linux") {
            return kraftlog_not_run::not_run!("only Linux lists the open files in /proc");
        }
        let keeps_a_file = || {
            let open = std::fs::read_dir("/proc/self/fd").unwrap();
            let mut names = open.filter_map(|entry| std::fs::read_link(entry.unwrap().path()).ok());
            names.any(|path| path.to_string_lossy().starts_with(&dir) && path.to_string_lossy().ends_with("(deleted)"))
        };
        place.wait_until(|| !keeps_a_file());
    }

    fn the_log_cleans_itself(place: &Place) {
        let mut config = small_segments();
        config.retention_bytes = Some(1);
        config.clean_every_ms = 5;
        let log = lived(place, config.clone(), &[4, 10]);
        place.wait_until(|| log.start_offset() == Offset(10) && segments(place).len() == 1);
        log.close_blocking().unwrap();

        // Also after a restart, without a new snapshot.
        let place = &place.another();
        lived(place, small_segments(), &[4, 10]).close_blocking().unwrap();
        let (log, _) = place.open_with(config.clone());
        place.wait_until(|| log.start_offset() == Offset(10));
        drop(log);

        let place = &place.another();
        config.clean_every_ms = 0;
        let log = lived(place, config, &[4, 10]);
        place.run(place.rt.sleep(Duration::from_millis(50)));
        assert_eq!(log.start_offset(), Offset(0), "it is switched off");
    }

    fn failures_of_the_background_task_are_counted_until_it_succeeds(place: &Place) {
        lived(place, small_segments(), &[4, 7]).close_blocking().unwrap();
        flip_a_bit(place, &place.part().join(format!("{}.checkpoint", id(7))));
        let mut config = small_segments();
        config.retention_bytes = Some(1);
        config.clean_every_ms = 2;
        let (log, _) = place.open_with(config);
        place.wait_until(|| log.metrics().cleanings_failed() > 6);
        let cause = wait(log.clean()).unwrap_err();
        assert!(matches!(cause, LogError::UnusableSnapshot(SnapshotError::Invalid { .. })), "{}", chain(&cause));
        assert_eq!((log.start_offset(), segments(place).len()), (Offset(0), 4));
        // A newer snapshot replaces the damaged one.
        wait(log.initialize_leader_epoch(Epoch(2))).unwrap();
        append(&log, 2, 1).durable_blocking().unwrap();
        log.update_high_watermark(log.end_offset());
        let mut writer = log.create_snapshot_blocking(SnapshotId::new(13, 2)).unwrap();
        writer.append_blocking(&[numbered(1)]).unwrap();
        writer.freeze_blocking().unwrap();
        place.wait_until(|| log.start_offset() == Offset(13));
    }
}

/// A simulated node with 12 records, and snapshots at 4 and 10.
fn node() -> (Machine, MetadataLog) {
    node_with(small_segments(), &[4, 10])
}

fn node_with(config: LogConfig, snapshots: &[i64]) -> (Machine, MetadataLog) {
    let machine = machine(Latency::None);
    let log = machine.block_on(async {
        let log = try_open(&machine, config).await.unwrap().0;
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        for end in snapshots {
            write_snapshot(&log, *end, 1).await;
        }
        append_until(&log, 12).await;
        log
    });
    (machine, log)
}

fn checkpoint(end: i64) -> PathBuf {
    part(&format!("{}.checkpoint", id(end)))
}

fn exists(machine: &Machine, base: i64) -> bool {
    machine.disk().read(&part(&format!("{base:020}.log"))).is_some()
}

#[test]
fn the_epochs_are_written_later_if_the_disk_was_full() {
    let (machine, log) = node();
    machine.disk().on_step(|_, step| {
        let is_of_epochs = step.path.to_string_lossy().contains("leader-epoch-checkpoint");
        (is_of_epochs && step.op == Op::Write).then_some(Fault::Fails(Errno::NOSPC))
    });
    machine.block_on(log.delete_before(id(10))).unwrap();
    machine.disk().clear_hook();
    machine.block_on(async {
        append_until(&log, 13).await;
        machine.rt().sleep(Duration::from_millis(1)).await;
    });
    // The log is still open: close would write them too.
    let epochs = machine.disk().read(&part("leader-epoch-checkpoint")).unwrap();
    assert_eq!(String::from_utf8(epochs).unwrap(), "0\n1\n1 10\n");
    machine.block_on(log.close()).unwrap();
}

#[test]
fn a_power_cut_while_records_are_removed_loses_nothing_else() {
    let (machine, log) = node();
    let mut copies = disks_during(&machine, || {
        machine.block_on(async {
            assert_eq!(log.delete_before(id(10)).await.unwrap(), Offset(10));
        });
    });
    copies.push(machine.disk().fork(1));
    assert!(copies.len() > 15, "{} steps", copies.len());
    for (step, copy) in copies.into_iter().enumerate() {
        for seed in 0..12 {
            let found = Machine::with_disk(copy.crash(seed), Latency::None, seed);
            found.block_on(async {
                let opened = try_open(&found, small_segments()).await;
                let log =
                    opened.unwrap_or_else(|error| panic!("step {step}, seed {seed}: {}", chain(&error))).0;
                let ends = log.ends();
                assert!(
                    ends.start <= Offset(10) && ends.end == Offset(12),
                    "step {step}, seed {seed}: {ends:?}"
                );
                assert_eq!(log.latest_snapshot(), Some(id(10)));
                let mut next = log.start_offset();
                while next < log.end_offset() {
                    next = log.read(next, Isolation::Uncommitted, 1).await.unwrap().next;
                }
                log.update_high_watermark(log.end_offset());
                // The next call finishes what was interrupted.
                assert_eq!(log.delete_before(id(10)).await.unwrap(), Offset(10));
                assert!([0, 3, 6].iter().all(|base| !exists(&found, *base)), "step {step}, seed {seed}");
                assert!(exists(&found, 9) && log.snapshots().len() == 1);
            });
        }
    }
}

#[test]
fn an_interrupted_removal_is_finished_by_the_next_cleaning() {
    let (machine, log) = node();
    machine.disk().on_step(|_, step| (step.op == Op::Remove).then_some(Fault::Fails(Errno::IO)));
    machine.block_on(async {
        let error = log.delete_before(id(10)).await.unwrap_err();
        assert!(matches!(error, LogError::NotCleaned(_)), "{error}");
        assert_eq!(log.start_offset(), Offset(10), "the records are not in the log any more");
        machine.disk().clear_hook();
        assert!(exists(&machine, 0));
        // The retention itself would keep everything.
        assert_eq!(log.clean().await.unwrap(), Offset(10));
        assert!(!exists(&machine, 0) && !exists(&machine, 6) && exists(&machine, 9));
    });

    // The same after a restart.
    let (machine, log) = node();
    machine.disk().on_step(|_, step| (step.op == Op::Remove).then_some(Fault::Fails(Errno::IO)));
    machine.block_on(async {
        log.delete_before(id(10)).await.unwrap_err();
        machine.disk().clear_hook();
        log.close().await.unwrap();
        let log = try_open(&machine, small_segments()).await.unwrap().0;
        assert!(exists(&machine, 0));
        assert_eq!((log.start_offset(), log.snapshots().len()), (Offset(10), 1));
        assert_eq!(log.clean().await.unwrap(), Offset(10));
        assert!(!exists(&machine, 0) && !exists(&machine, 6) && exists(&machine, 9));
    });
}

#[test]
fn a_full_disk_can_be_cleaned() {
    // What can be given back: the reserve of the active segment, or copies of what was truncated.
    for has_reserve in [true, false] {
        let mut config = small_segments();
        let (machine, log) = node();
        let copy = part("kraftlog.cut/000000000000001-00000000000000000000-0.bytes");
        let log = machine.block_on(async {
            if has_reserve {
                return log;
            }
            log.close().await.unwrap();
            config.preallocation = Preallocation::None;
            machine.disk().make_dir(copy.parent().unwrap()).unwrap();
            machine.disk().write(&copy, &[1; 10_000]).unwrap();
            try_open(&machine, config.clone()).await.unwrap().0
        });
        machine.disk().set_capacity(Some(used_bytes(machine.disk())));
        machine.block_on(async {
            assert_eq!(log.delete_before(id(10)).await.unwrap(), Offset(10));
            let state = machine.disk().read(&part("kraftlog.state")).unwrap();
            assert!(String::from_utf8(state).unwrap().contains("\nstart 10\n"), "reserve: {has_reserve}");
            log.close().await.unwrap();
            let (log, report) = try_open(&machine, config).await.unwrap();
            assert_eq!((log.start_offset(), report.batches), (Offset(10), 1), "{report}");
        });
    }
}

#[test]
fn the_voters_are_known_after_the_snapshot_at_the_log_start_was_lost() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, small_segments()).await.unwrap().0;
        append_from_leader(&log, 1, voters_batch(0, 1, 7)).await;
        for offset in 2..5 {
            append_from_leader(&log, 1, big_batch(offset, 1, 2000)).await;
        }
        write_snapshot(&log, 4, 1).await;
        assert_eq!(log.delete_before(id(4)).await.unwrap(), Offset(4));
        log.close().await.unwrap();
        machine.disk().remove_file(&checkpoint(4)).unwrap();
        // The first segment still has all records.
        let log = try_open(&machine, small_segments()).await.unwrap().0;
        assert_eq!((log.start_offset(), log.kraft_version(), log.voters()), (Offset(0), 1, Some(voters(7))));
        assert_eq!(log.epoch_at(Offset(0)), Some(Epoch(1)));
    });
}

#[test]
fn records_stay_if_the_file_of_the_snapshot_is_gone() {
    let (machine, log) = node();
    machine.disk().remove_file(&checkpoint(10)).unwrap();
    machine.block_on(async {
        let error = log.delete_before(id(10)).await.unwrap_err();
        assert!(matches!(error, LogError::UnusableSnapshot(SnapshotError::Unknown { .. })), "{error}");
        log.close().await.unwrap();
        let log = try_open(&machine, small_segments()).await.unwrap().0;
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(0), Offset(12)));
    });
}

#[test]
fn records_whose_removal_failed_stay_if_the_snapshot_is_gone_later() {
    let (machine, log) = node();
    machine.disk().on_step(|_, step| (step.op == Op::Remove).then_some(Fault::Fails(Errno::IO)));
    machine.block_on(async {
        log.delete_before(id(10)).await.unwrap_err();
        machine.disk().clear_hook();
        machine.disk().remove_file(&checkpoint(10)).unwrap();
        for _ in 0..3 {
            let _ = log.clean().await;
        }
        assert!(exists(&machine, 0) && exists(&machine, 6));
    });
}

#[test]
fn records_stay_if_a_reader_has_found_the_snapshot_damaged() {
    let (machine, log) = node();
    let mut bytes = machine.disk().read(&checkpoint(10)).unwrap();
    let at = bytes.len() / 2;
    bytes[at] ^= 1;
    machine.disk().write(&checkpoint(10), &bytes).unwrap();
    machine.block_on(async {
        let mut reader = log.open_snapshot(id(10)).await.unwrap();
        while reader.next_batch().await.is_ok_and(|batch| batch.is_some()) {}
        let error = log.delete_before(id(10)).await.unwrap_err();
        assert_eq!((error.kind(), log.start_offset()), (ErrorKind::Corrupt, Offset(0)));
    });
}

#[test]
fn a_snapshot_that_was_copied_back_is_durable_before_records_are_removed() {
    let (machine, log) = node();
    machine.block_on(async {
        log.close().await.unwrap();
        let bytes = machine.disk().read(&checkpoint(10)).unwrap();
        machine.disk().remove_file(&checkpoint(10)).unwrap();
        in_lane(&machine, move |disk| async move {
            let file = disk.open(&checkpoint(10), OpenHow::CreateNew { mode: 0o400 }).await.unwrap();
            file.write_at(0, vec![bytes.into()]).await.unwrap();
        })
        .await;
        let log = try_open(&machine, small_segments()).await.unwrap().0;
        log.update_high_watermark(Offset(12));
        assert_eq!(log.delete_before(id(10)).await.unwrap(), Offset(10));
    });
    for seed in 0..20 {
        let found = Machine::with_disk(machine.disk().crash(seed), Latency::None, seed);
        found.block_on(async {
            let opened = try_open(&found, small_segments()).await;
            assert!(opened.is_ok(), "seed {seed}: {}", chain(&opened.unwrap_err()));
        });
    }
}

#[test]
fn the_log_finishes_an_interrupted_removal_itself_after_a_restart() {
    let (machine, log) = node();
    machine.disk().on_step(|_, step| (step.op == Op::Remove).then_some(Fault::Fails(Errno::IO)));
    machine.block_on(async {
        log.delete_before(id(10)).await.unwrap_err();
        machine.disk().clear_hook();
        log.close().await.unwrap();
        let mut config = small_segments();
        config.clean_every_ms = 1000;
        let log = try_open(&machine, config).await.unwrap().0;
        log.update_high_watermark(Offset(12));
        log.rt().sleep(Duration::from_secs(3)).await;
        assert!(!exists(&machine, 0) && !exists(&machine, 6) && exists(&machine, 9));
    });
}

#[test]
fn a_missing_old_snapshot_does_not_stop_the_retention_by_age() {
    let mut config = small_segments();
    config.retention_bytes = None;
    config.retention_ms = Some(1);
    let (machine, log) = node_with(config, &[4, 7, 10]);
    machine.disk().remove_file(&checkpoint(4)).unwrap();
    machine.block_on(async {
        log.rt().sleep(Duration::from_secs(3600)).await;
        assert_eq!(log.clean().await.unwrap(), Offset(10));
    });
}

const DAY_MS: i64 = 86_400_000;

fn days_from_now(log: &MetadataLog, days: i64) -> i64 {
    i64::try_from(log.rt().now().as_millis()).unwrap() + days * DAY_MS
}

async fn append_dated(log: &MetadataLog, days: i64) {
    let batch = batch_at(0, 1, 1, days_from_now(log, days));
    log.append_as_leader(Epoch(1), batch).unwrap().durable().await.unwrap();
}

#[test]
fn a_wrong_time_neither_stops_the_retention_by_age_nor_removes_young_snapshots() {
    for (days, start) in [
        (&[-30, 3650, 3650, -20, -5, -1][..], 5),
        (&[-30, -3650, -20, -5, -1], 4),
        (&[-30, 3650, -5, -1], 2),
        (&[-5, -3650, -1], 0),
        (&[3650, 3650, 3650], 0),
    ] {
        let mut config = LogConfig::default();
        config.clean_every_ms = 0;
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = try_open(&machine, config).await.unwrap().0;
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            for day in days {
                append_dated(&log, *day).await;
                write_snapshot(&log, log.end_offset().0, 1).await;
            }
            assert_eq!(log.clean().await.unwrap(), Offset(start), "{days:?}");
        });
    }
}

#[test]
fn segments_roll_by_time_after_a_clock_was_ahead_and_while_the_leaders_is_behind() {
    // The first batch has one error of the clock, and all later ones have the other.
    for (first, later, rolled) in [(0, 0, 2), (3650, 0, 3), (0, -3650, 2)] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            append_dated(&log, first).await;

            for _ in 0..10 {
                append_dated(&log, later).await;
                log.rt().sleep(Duration::from_secs(2 * 86_400)).await;
            }
            assert_eq!(log.metrics().segments_rolled(), rolled, "{first} and {later} days");
        });
    }
}

#[test]
fn the_log_cleans_itself_on_time_although_it_is_called() {
    let mut config = small_segments();
    config.retention_bytes = Some(1);
    config.clean_every_ms = 60_000;
    let (machine, log) = node_with(config, &[4, 10]);
    machine.block_on(async {
        for _ in 0..3 {
            let _ = log.delete_before(id(5)).await;
            log.rt().sleep(Duration::from_secs(50)).await;
        }
        assert_eq!(log.start_offset(), Offset(10));
    });
}

#[test]
fn a_follower_that_never_finishes_does_not_fill_the_disk() {
    let mut config = small_segments();
    config.retention_bytes = Some(1);
    config.clean_every_ms = 10_000;
    let (machine, log) = node_with(config, &[4, 10]);
    machine.block_on(async {
        let mut fetches = 0;
        while log.snapshot_bytes(id(4), 0, 10).await.is_ok() {
            assert_eq!(log.start_offset(), Offset(0), "it can continue");
            log.rt().sleep(Duration::from_secs(50)).await;
            fetches += 1;
        }
        assert_eq!((fetches, log.start_offset()), (73, Offset(10)), "after an hour");
    });
}
