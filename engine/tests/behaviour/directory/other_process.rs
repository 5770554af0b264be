//! Another program changes the directory of an open log.

use crate::support::follower::follow;
use crate::support::sim_node::{machine, open, part, try_open};
use crate::support::{append_from_leader, batch, chain};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use std::path::PathBuf;

/// A Kafka that was started by mistake has begun a segment (`segment.ms`), because the active one was old.
fn with_segment_of_kafka(segment_bytes_max: u64) -> (Machine, MetadataLog, Vec<u8>) {
    let machine = machine(Latency::None);
    let of_kafka = batch(1, 2, 5);
    let log = machine.block_on(async {
        let log = open(&machine).await;
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_as_leader(Epoch(1), batch(0, 1, 1)).unwrap().durable().await.unwrap();
        log.close().await.unwrap();
        let mut config = LogConfig::default();
        config.segment_bytes_max = segment_bytes_max;
        let (log, _) = try_open(&machine, config).await.unwrap();
        log.initialize_leader_epoch(Epoch(3)).await.unwrap();
        machine.disk().write(&part("00000000000000000001.log"), &of_kafka).unwrap();
        log
    });
    (machine, log, of_kafka)
}

#[test]
fn a_roll_does_not_truncate_the_segment_of_another_process() {
    let (machine, log, of_kafka) = with_segment_of_kafka(100);
    machine.block_on(async {
        let appended = log.append_as_leader(Epoch(3), batch(0, 3, 1)).unwrap().durable().await;
        println!("{appended:?}");
        let found = machine.disk().read(&part("00000000000000000001.log")).unwrap();
        assert!(found.starts_with(&of_kafka), "the batches of the other process are gone");
    });
}

#[test]
fn what_was_acknowledged_beside_the_segment_of_another_process_can_be_opened() {
    let (machine, log, _) = with_segment_of_kafka(1 << 30);
    machine.block_on(async {
        let appended = log.append_as_leader(Epoch(3), batch(0, 3, 1)).unwrap().durable().await;
        let closed = log.close().await;
        println!("{closed:?}");
        if appended.is_ok() {
            let opened = try_open(&machine, LogConfig::default()).await;
            assert!(opened.is_ok(), "acknowledged, and then: {}", opened.unwrap_err());
        }
    });
}

/// An open never removes records that were recorded as committed. See `docs/durability.md`.
#[test]
fn a_snapshot_that_ends_below_the_committed_offset_does_not_replace_the_log() {
    let of_other = machine(Latency::None);
    let snapshot = of_other.block_on(async {
        let log = open(&of_other).await;
        append_from_leader(&log, 5, batch(0, 5, 50)).await;
        log.update_high_watermark(Offset(50));
        log.create_snapshot(SnapshotId::new(50, 5)).await.unwrap().freeze().await.unwrap();
        of_other.disk().read(&part("00000000000000000050-0000000005.checkpoint")).unwrap()
    });
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.append_as_follower(Epoch(4), batch(0, 4, 100))
            .unwrap()
            .ticket()
            .unwrap()
            .durable()
            .await
            .unwrap();
        log.update_high_watermark(Offset(100));
        assert!(log.close().await.unwrap().clean);
        machine.disk().write(&part("00000000000000000050-0000000005.checkpoint"), &snapshot).unwrap();
        machine.disk().write(&part("00000000000000000100.snapshot"), b"").unwrap();
        if let Ok((log, report)) = try_open(&machine, LogConfig::default()).await {
            assert!(
                log.end_offset() >= Offset(100),
                "100 committed records, the log ends at {}: {report}",
                log.end_offset()
            );
        }
    });
}

/// ext4 allocates space in steps. After an error between two steps, the file is longer, but not as long as the log asked for.
#[test]
fn a_reserve_that_was_allocated_in_part_does_not_look_like_another_process() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        machine.disk().on_step(|disk, step| {
            if step.op != Op::Allocate {
                return None;
            }
            let mut bytes = disk.read(&step.path).unwrap();
            bytes.resize(bytes.len() + 4096, 0);
            disk.write(&step.path, &bytes).unwrap();
            Some(Fault::Fails(Errno::IO))
        });
        log.append_as_leader(Epoch(1), batch(0, 1, 1)).unwrap().durable().await.unwrap();
        machine.disk().clear_hook();
        let second = log.append_as_leader(Epoch(1), batch(0, 1, 1)).unwrap().durable().await;
        assert!(second.is_ok(), "{}", chain(&second.unwrap_err()));
    });
}

// Kafka was started on the directory of a node that still ran. The node removed records that only Kafka's log had then, and
// replaced its epochs.
#[test]
fn a_cleaning_removes_nothing_from_the_log_of_another_process() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let mut config = LogConfig::default();
        (config.segment_bytes_max, config.clean_every_ms) = (300, 0);
        let log = try_open(&machine, config).await.unwrap().0;
        follow(&log, 1, 0..14).await;
        log.update_high_watermark(Offset(10));
        log.create_snapshot(SnapshotId::new(10, 1)).await.unwrap().freeze().await.unwrap();
        let of_log = |path: &PathBuf| path.extension().is_some_and(|name| name == "log");
        let active = machine.disk().files().into_keys().filter(of_log).max().unwrap();
        let ours = machine.disk().read(&active).unwrap();
        machine.disk().write(&active, &[ours.as_slice(), &batch(14, 7, 3)].concat()).unwrap();
        machine.disk().write(&part("leader-epoch-checkpoint"), b"0\n2\n1 0\n7 14\n").unwrap();
        let before = machine.disk().files();
        let error = log.delete_before(SnapshotId::new(10, 1)).await.unwrap_err();
        assert!(chain(&error).contains("another process"), "{}", chain(&error));
        assert!(machine.disk().files() == before, "a file has changed");
    });
}
