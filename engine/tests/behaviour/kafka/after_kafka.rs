//! Directories that Kafka has used after this log, with and without producer snapshots.

use crate::support::follower::{file, follow, id};
use crate::support::sim_node::{disks_during, machine, open, part, try_open, used_bytes};
use crate::support::{append_from_leader, batch, case};
use kraftlog::bare_log::{Evidence, OpenError};
use kraftlog::snapshot::SnapshotRefusal;
use kraftlog::{LogConfig, Offset};
use kraftlog_codecs::names::{checkpoint_name, offset_index_name, segment_name};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine, SimDisk};
use std::ops::Range;
use std::sync::mpsc::channel;

fn batches(offsets: Range<i64>, epoch: i32) -> Vec<u8> {
    offsets.flat_map(|offset| batch(offset, epoch, 1)).collect()
}

/// A closed log of 20 records in epoch 1, of which 10 are committed.
fn ours() -> Machine {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..20).await;
        log.update_high_watermark(Offset(10));
        log.close().await.unwrap();
    });
    machine
}

fn put(machine: &Machine, name: &str, bytes: &[u8]) {
    machine.disk().write(&part(name), bytes).unwrap();
}

/// Kafka has replaced our log by a snapshot of epoch 2.
fn replaced(base: i64, snapshot_end: i64, segment: &[u8]) -> Machine {
    let machine = ours();
    machine.disk().remove_file(&part(&segment_name(0))).unwrap();
    put(&machine, &checkpoint_name(snapshot_end, 2), &file(id(snapshot_end, 2), 1));
    put(&machine, &segment_name(base), segment);
    machine
}

fn end_after_power_cut(disk: &SimDisk, seed: u64) -> Offset {
    let machine = Machine::with_disk(disk.crash(seed), Latency::None, 1);
    machine.block_on(open(&machine)).end_offset()
}

/// Checks that the log opens and ends at `end`, also after a power cut at each step of the open.
fn assert_opens(machine: &Machine, end: i64) {
    let disks =
        disks_during(machine, || assert_eq!(machine.block_on(open(machine)).end_offset(), Offset(end)));
    for (seed, disk) in (0..).zip(disks) {
        assert_eq!(end_after_power_cut(&disk, seed), Offset(end), "step {seed}");
    }
}

/// A voter believed its old state file, and refused a torn write and the epochs of the new log.
#[test]
fn a_log_that_kafka_has_replaced_by_a_snapshot_opens() {
    let written = batches(100..110, 2);
    for snapshot_end in [100, 105] {
        assert_opens(&replaced(100, snapshot_end, &written[..written.len() - 20]), 109);
    }
    assert_opens(&replaced(15, 15, &batches(15..30, 2)), 30);
}

#[test]
fn a_replaced_log_must_reach_the_recorded_high_watermark() {
    let machine = replaced(5, 5, &batches(5..9, 2));
    let error = machine.block_on(try_open(&machine, LogConfig::default())).unwrap_err();
    assert!(matches!(error, OpenError::LostRecords { evidence: Evidence::HighWatermark, .. }), "{error}");
}

#[test]
fn the_first_snapshot_of_a_new_kafka_replaces_its_empty_log() {
    let machine = machine(Latency::None);
    put(&machine, &segment_name(0), &[]);
    put(&machine, &checkpoint_name(100, 1), &file(id(100, 1), 1));
    assert_opens(&machine, 100);
}

/// Kafka stops with "Inconsistent snapshot state". The records between the snapshot and the segment are lost.
#[test]
fn a_snapshot_before_an_empty_log_does_not_replace_it() {
    let machine = replaced(100, 40, &[]);
    put(&machine, "00000000000000000100.snapshot", &[0; 10]);
    let before = machine.disk().files();

    let error = machine.block_on(try_open(&machine, LogConfig::default())).unwrap_err();
    assert!(matches!(error, OpenError::Snapshot(SnapshotRefusal::MissingSnapshot { .. })), "{error}");
    assert!(machine.disk().files() == before);
}

/// The index has the same length as in the fixture `quorum-4.4.0/c4-observer-after-snapshot-fetch`.
#[test]
fn a_killed_kafka_is_known_by_its_preallocated_index() {
    let machine = ours();
    put(&machine, &segment_name(0), &[batches(0..12, 1), batches(12..15, 2)].concat());
    put(&machine, &offset_index_name(0), &vec![0; 10_485_760]);
    // The long index shows that Kafka has used the directory. An open that cannot write the state file must keep it.
    machine.disk().on_step(|_, step| {
        let is_state = step.op == Op::Write && step.path.to_string_lossy().contains("kraftlog.state");
        is_state.then_some(Fault::Fails(Errno::NOSPC))
    });
    drop(machine.block_on(try_open(&machine, LogConfig::default())));
    machine.run_until_idle();
    machine.disk().clear_hook();
    assert_opens(&machine, 15);
}

/// The producer snapshots stayed, so the next open ignored the state file and took a torn group for corruption.
#[test]
fn a_torn_group_is_truncated_after_a_start_on_a_full_disk() {
    let machine = ours();
    put(&machine, "00000000000000000020.snapshot", &[0; 10]);
    machine.disk().set_capacity(Some(used_bytes(machine.disk())));
    let (log, report) = machine.block_on(try_open(&machine, LogConfig::default())).unwrap();
    assert!(report.no_space.is_some(), "{report}");
    machine.disk().set_capacity(None);
    machine.block_on(follow(&log, 1, 20..21));
    let (copies, copied) = channel();
    machine.disk().on_sync_end(move |disk, _| copies.send(disk.fork(1)).unwrap());
    machine.block_on(append_from_leader(&log, 1, batches(21..60, 1)));
    machine.disk().clear_hook();
    for disk in copied.try_iter() {
        assert!((0..40).all(|seed| end_after_power_cut(&disk, seed) >= Offset(21)));
    }
}

/// A follower crashed between the records of a migration that had ended long ago, and did not start again.
#[test]
fn an_unfinished_migration_is_refused_only_in_a_log_of_kafka() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..7).await;
        append_from_leader(&log, 99, case("log-zkmig-1.hex")).await;
        log.close().await.unwrap();
    });
    assert_eq!(end_after_power_cut(machine.disk(), 1), Offset(8));
    put(&machine, "00000000000000000008.snapshot", &[0; 10]);
    let error = machine.block_on(try_open(&machine, LogConfig::default())).unwrap_err();
    assert!(matches!(error, OpenError::MigrationUnfinished { state: 1, .. }), "{error}");
}
