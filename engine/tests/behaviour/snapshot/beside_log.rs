//! The write of a snapshot leaves enough disk space and disk time for the appends of the log.

use crate::support::follower::{file, id, receive};
use crate::support::sim_node::{machine, state, try_open, used_bytes};
use crate::support::{append_from_leader, batch, big_batch, chain};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{Latency, Machine};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const RESERVED: u64 = 64 << 20;

async fn append(log: &MetadataLog, offset: i64) {
    append_from_leader(log, 2, batch(offset, 1, 1)).await;
}

async fn started(machine: &Machine) -> MetadataLog {
    let log = try_open(machine, LogConfig::default()).await.unwrap().0;
    for offset in 0..4 {
        append(&log, offset).await;
    }
    log.update_high_watermark(Offset(4));
    log
}

/// Writes a snapshot of the first 4 records.
async fn write(log: &MetadataLog, records: usize) -> Result<(), SnapshotError> {
    let mut writer = log.create_snapshot(id(4, 1)).await?;
    for _ in 0..records {
        writer.append(&[[7u8; 1000]]).await?;
    }
    writer.freeze().await.map(drop)
}

// "The snapshot filled the disk, and then the controller could not append any more."
#[test]
fn snapshots_fail_while_the_log_still_has_space() {
    let machine = machine(Latency::None);
    let log = machine.block_on(async {
        let log = started(&machine).await;
        let before = used_bytes(machine.disk());
        machine.disk().set_capacity(Some(before + RESERVED + 6_000_000));
        let error = write(&log, 7000).await.unwrap_err();
        let SnapshotError::NoSpace { free, reserved, .. } = &error else { panic!("{}", chain(&error)) };
        assert_eq!((error.kind(), *reserved), (ErrorKind::Retry, RESERVED));
        assert!((RESERVED..RESERVED + 300_000).contains(free), "{free} bytes are free");
        // The file of the refused snapshot is removed.
        assert_eq!((used_bytes(machine.disk()), log.snapshots().len()), (before, 0));
        log
    });
    machine.run_until_idle();
    machine.block_on(async {
        // The simulated disk uses the space of a removed file again after the next sync of the directory.
        log.quorum_state().write(&state(2, None, Some(3))).await.unwrap();
        write(&log, 5000).await.unwrap();
        append(&log, 4).await;

        machine.disk().set_capacity(Some(used_bytes(machine.disk()) + (1 << 20) + 100));
        let error = receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap_err();
        assert!(matches!(error, SnapshotError::NoSpace { .. }), "{}", chain(&error));
        assert_eq!(log.end_offset(), Offset(5));
        append(&log, 5).await;

        // A follower with 60 MiB free could not store the small snapshot that it needed to continue.
        machine.disk().set_capacity(Some(used_bytes(machine.disk()) + (60 << 20)));
        assert!(receive(&log, id(20, 3), &file(id(20, 3), 50)).await.unwrap().has_replaced_log);
    });
}

/// For each sync of the snapshot, the simulated time from its begin to the next write.
fn rests(is_log_used: bool) -> Vec<Duration> {
    let machine = machine(Latency::Of(Op::Sync, 1000, 1000));
    let log = machine.block_on(started(&machine));
    let steps: Arc<Mutex<Vec<(Op, Duration)>>> = Arc::default();
    let (seen, rt) = (Arc::clone(&steps), machine.rt());
    machine.disk().on_step(move |_, step| {
        if step.path.extension().is_some_and(|name| name == "part") {
            seen.lock().unwrap().push((step.op, rt.monotonic()));
        }
        None
    });
    if is_log_used {
        let appending = log.clone();
        machine.spawn(async move {
            for offset in 4.. {
                let Ok(queued) = appending.append_as_follower(Epoch(1), batch(offset, 1, 1)) else { return };
                let _ = queued.ticket().unwrap().durable().await;
            }
        });
    }
    machine.block_on(async { write(&log, 5000).await.unwrap() });
    machine.disk().clear_hook();
    let steps = steps.lock().unwrap();
    let pairs = steps.windows(2).filter(|pair| pair[0].0 == Op::Sync && pair[1].0 == Op::Write);
    pairs.map(|pair| pair[1].1 - pair[0].1).collect()
}

// "While the controller writes a snapshot, votes and appends take a hundred times as long."
#[test]
fn after_each_piece_the_disk_belongs_to_a_log_that_is_used() {
    let sync = Duration::from_millis(1);
    let alone = rests(false);
    assert!(alone.len() > 10 && alone.iter().all(|rest| *rest < sync * 3 / 2), "{alone:?}");
    let beside = rests(true);
    assert!(beside.len() > 10, "{beside:?}");
    // The first piece may be synced before the lane has seen an append.
    assert!(beside[1..].iter().all(|rest| *rest >= sync * 2), "{beside:?}");
}

/// "The disk was almost full, so no snapshot was written, and without a snapshot nothing was removed."
#[test]
fn a_snapshot_that_is_smaller_than_the_log_before_it_is_written_on_an_almost_full_disk() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        for offset in 0..100 {
            append(&log, offset).await;
        }
        log.update_high_watermark(Offset(100));
        machine.disk().set_capacity(Some(used_bytes(machine.disk()) + RESERVED / 2));
        let mut writer = log.create_snapshot(id(100, 1)).await.unwrap();
        writer.append(&[[7u8; 1000]]).await.unwrap();
        writer.freeze().await.unwrap();
        assert_eq!(log.delete_before(id(100, 1)).await.unwrap(), Offset(100));
        append(&log, 100).await;
    });
}

/// "Each snapshot was smaller than the log, so it was written. Nothing removed the log, and after some hours the disk was full."
#[test]
fn small_snapshots_do_not_use_the_space_of_the_log_one_after_the_other() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.clean_every_ms = 0;
        let log = try_open(&machine, config).await.unwrap().0;
        for offset in 0..8 {
            append_from_leader(&log, 1, big_batch(offset, 1, 1 << 20)).await;
        }
        let capacity = used_bytes(machine.disk()) + RESERVED + (2 << 20);
        machine.disk().set_capacity(Some(capacity));
        let error = loop {
            append(&log, log.end_offset().0).await;
            log.update_high_watermark(log.end_offset());
            let mut writer = log.create_snapshot(id(log.end_offset().0, 1)).await.unwrap();
            if let Err(error) = writer.append(&vec![[7u8; 1000]; 1000]).await {
                break error;
            }
            if let Err(error) = writer.freeze().await {
                break error;
            }
        };
        assert!(matches!(error, SnapshotError::NoSpace { .. }), "{}", chain(&error));
        let free = capacity - used_bytes(machine.disk());
        assert!(
            free > RESERVED - (2 << 20),
            "{free} bytes are free after {} snapshots",
            log.snapshots().len()
        );
    });
}

/// The lane that writes snapshots stopped with a panic.
#[test]
fn a_slow_snapshot_may_end_before_the_log_start_of_a_newer_one() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = try_open(&machine, LogConfig::default()).await.unwrap().0;
        for offset in 0..20 {
            append_from_leader(&log, 1, big_batch(offset, 1, 5000)).await;
        }
        log.update_high_watermark(Offset(20));
        let mut slow = log.create_snapshot(id(5, 1)).await.unwrap();
        log.create_snapshot(id(18, 1)).await.unwrap().freeze().await.unwrap();
        assert_eq!(log.delete_before(id(18, 1)).await.unwrap(), Offset(18));
        // The lane asks for the free space again after 4 MiB.
        for _ in 0..6 {
            slow.append(&vec![[7u8; 1000]; 1000]).await.unwrap();
        }
        let outdated = slow.freeze().await.unwrap_err();
        assert!(matches!(outdated, SnapshotError::Outdated { .. }), "{}", chain(&outdated));
        log.create_snapshot(id(20, 1)).await.unwrap().freeze().await.unwrap();
    });
}
