//! Power cuts and races. `open_alone` uses the real disk, so these tests run its two steps on a simulated one.

use super::*;
use crate::log::replay::Replayed;
use crate::values::ids::{Offset, SnapshotId};
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

const DIR: &str = "/program/log";

/// What the program has been told, and what it has asked for.
#[derive(Default)]
struct Promises {
    acknowledged_end: AtomicI64,
    free_asked: AtomicI64,
    free_done: AtomicI64,
}

async fn open(machine: &Machine) -> MetadataLog {
    let (rt, path) = (machine.rt(), Path::new(DIR));
    create_dir(&*rt, path).await.unwrap();

    // Two appends fit into a segment.
    let config = LogConfig { segment_bytes_max: 200, ..LogConfig::for_own_records() };
    let dir = MetadataDir::with_rt(path, rt, machine.backend()).await.unwrap();
    open_locked(dir, config).await.unwrap().0
}

/// The value of each record is its offset.
async fn append(log: &MetadataLog) -> Offset {
    let value = log.end_offset().0.to_be_bytes();
    log.append_records(log.last_epoch(), [value]).unwrap().durable().await.unwrap().end()
}

async fn replayed(log: &MetadataLog) -> Vec<i64> {
    let (mut replay, mut values) = (log.replay(Some(log.start_offset())), Vec::new());
    while let Replayed::Batch(batch) = replay.next().await.unwrap() {
        for record in batch.records().unwrap() {
            values.push(i64::from_be_bytes(record.unwrap().payload().try_into().unwrap()));
        }
    }
    values
}

async fn work(machine: &Machine, promises: &Promises) {
    for keep in [2, 0] {
        let log = open(machine).await;
        for _ in 0..5 {
            promises.acknowledged_end.store(append(&log).await.0, Ordering::SeqCst);
        }

        let offset = log.end_offset() - keep;
        promises.free_asked.store(offset.0, Ordering::SeqCst);
        assert_eq!(log.free_before(offset).await.unwrap(), offset);
        promises.free_done.store(offset.0, Ordering::SeqCst);
        log.close().await.unwrap();
    }
}

#[test]
fn a_power_cut_at_any_step_keeps_each_acknowledged_record_that_was_not_freed() {
    let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, 1), Latency::None, 1);
    let promises = Arc::new(Promises::default());

    let (seen, (keep, crashes)) = (Arc::clone(&promises), mpsc::channel());
    machine.disk().on_step(move |disk, step| {
        let offsets = [&seen.acknowledged_end, &seen.free_asked, &seen.free_done];
        let offsets = offsets.map(|offset| Offset(offset.load(Ordering::SeqCst)));
        for seed in (0..4).filter(|_| step.changes()) {
            keep.send((step.to_string(), disk.crash(seed), offsets)).unwrap();
        }
        None
    });
    machine.block_on(work(&machine, &promises));
    machine.disk().clear_hook();

    let mut count = 0;
    for (step, disk, [acknowledged_end, free_asked, free_done]) in crashes.try_iter() {
        let restarted = Machine::with_disk(disk, Latency::None, 1);
        restarted.block_on(async {
            let log = open(&restarted).await;
            let (start, end) = (log.start_offset(), log.end_offset());
            assert!((free_done..=free_asked).contains(&start), "before {step}: the log starts at {start}");
            assert!(end >= acknowledged_end, "before {step}: the log ends at {end}");
            assert_eq!(replayed(&log).await, Vec::from_iter(start.0..end.0), "before {step}");

            // The program repeats its call, and continues.
            assert_eq!(log.free_before(free_asked).await.unwrap(), free_asked, "before {step}");
            assert_eq!(append(&log).await, end + 1, "before {step}");
        });
        count += 1;
    }
    assert!(count > 400, "{count} power cuts");
}

#[test]
fn calls_that_free_at_the_same_time_all_succeed() {
    for seed in 0..20 {
        let disk = SimDisk::new(FileSystem::Weak, seed);
        let machine = Machine::with_disk(disk, Latency::Between(10, 100), seed);

        machine.block_on(async {
            let log = open(&machine).await;
            for _ in 0..12 {
                append(&log).await;
            }

            // The calls begin at random times, so each step of one meets each step of another.
            let free = async |offset| {
                log.rt().sleep(Duration::from_micros(log.rt().random() % 5000)).await;
                log.free_before(Offset(offset)).await.unwrap_or_else(|error| panic!("seed {seed}: {error}"))
            };
            futures_util::future::join_all((1..=10).map(free)).await;
            assert_eq!(log.start_offset(), Offset(10), "seed {seed}");
        });
    }
}

/// The snapshot of the removal was refused, because it left less than 64 MiB to the log.
#[test]
fn records_are_freed_on_a_disk_that_is_almost_full() {
    let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, 1), Latency::None, 1);
    machine.block_on(async {
        let log = open(&machine).await;
        for _ in 0..10 {
            append(&log).await;
        }

        machine.disk().set_capacity(Some(1 << 20));
        assert_eq!(log.free_before(Offset(10)).await.unwrap(), Offset(10));
    });
}

#[test]
fn a_snapshot_that_is_written_while_others_free_stays_the_newest_one() {
    let mut written = 0;
    for seed in 0..30 {
        let machine =
            Machine::with_disk(SimDisk::new(FileSystem::Weak, seed), Latency::Between(10, 100), seed);

        machine.block_on(async {
            let log = open(&machine).await;
            for _ in 0..8 {
                append(&log).await;
            }

            let pause = || log.rt().sleep(Duration::from_micros(log.rt().random() % 3000));
            let free = async |offset| {
                pause().await;
                log.free_before(Offset(offset)).await.unwrap_or_else(|error| panic!("seed {seed}: {error}"))
            };
            let write = async {
                pause().await;
                // It may come too late, and is refused before it begins.
                let mut writer = log.create_snapshot(SnapshotId::new(5, 1)).await.ok()?;
                writer.append(&["state"]).await.unwrap();
                pause().await;
                Some(writer.freeze().await.unwrap_or_else(|error| panic!("seed {seed}: {error}")).id)
            };

            let frees = futures_util::future::join_all([2, 5, 8].map(free));
            if let (Some(id), _) = futures_util::future::join(write, frees).await {
                assert_eq!(log.latest_snapshot(), Some(id), "seed {seed}");
                written += 1;
            }
        });
    }
    assert!(written >= 5, "{written} snapshots");
}

/// Another program takes the last free byte.
fn fill_disk(machine: &Machine) {
    let capacity = machine.disk().files().values().map(|bytes| bytes.len() as u64).sum();
    machine.disk().set_capacity(Some(capacity));
}

#[test]
fn a_removal_that_is_dropped_on_a_full_disk_continues_and_gives_the_spare_back() {
    for seed in 0..40 {
        let machine =
            Machine::with_disk(SimDisk::new(FileSystem::Weak, seed), Latency::Between(10, 100), seed);
        machine.block_on(async {
            let log = open(&machine).await;
            for _ in 0..6 {
                append(&log).await;
            }
            fill_disk(&machine);

            let timeout = log.rt().sleep(Duration::from_micros(seed * 100));
            drop(futures_util::future::select(Box::pin(log.free_before(Offset(1))), timeout).await);
            assert_eq!(log.free_before(Offset(2)).await.unwrap(), Offset(2), "seed {seed}");

            let timeout = log.rt().sleep(Duration::from_micros(seed * 100));
            drop(futures_util::future::select(Box::pin(log.free_before(Offset(3))), timeout).await);
            machine.disk().set_capacity(None);
            log.rt().sleep(Duration::from_secs(1)).await;
            assert_eq!(log.start_offset(), Offset(3), "seed {seed}");
            assert_eq!(append(&log).await, Offset(7), "seed {seed}");
        });
    }
}

#[test]
fn a_program_with_its_own_snapshots_frees_records_on_a_full_disk() {
    let machine = Machine::with_disk(SimDisk::new(FileSystem::Weak, 1), Latency::Between(10, 100), 1);
    machine.block_on(async {
        let log = open(&machine).await;
        for _ in 0..6 {
            append(&log).await;
        }
        fill_disk(&machine);

        for end in [2, 4] {
            let mut writer = log.create_snapshot(SnapshotId::new(end, 1)).await.unwrap();
            // Its end must not take the space from the writer.
            log.free_before(Offset(end)).await.unwrap();
            writer.append(&["state"]).await.unwrap();
            writer.freeze().await.unwrap();

            assert_eq!(log.free_before(Offset(6)).await.unwrap(), Offset(end));
        }

        machine.disk().set_capacity(None);
        assert_eq!(append(&log).await, Offset(7));
    });
}
