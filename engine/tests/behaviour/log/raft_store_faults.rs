//! The store of a Raft library on a simulated machine, with failed steps, dropped futures, and a full disk.

use super::raft_store::append;
use crate::support::sim_node::{begin_and_drop, machine, try_open, used_bytes};
use futures_util::future::select;
use kraftlog::snapshot::{SnapshotBytes, SnapshotError, SnapshotWriter};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_io::Op;
use kraftlog_io::sim::{Fault, Latency, Machine, SimDisk};
use rustix::io::Errno;
use std::pin::pin;
use std::sync::mpsc::channel;
use std::time::Duration;

const SLOW: Latency = Latency::Between(50, 200);

/// A machine whose log has entries of these epochs, from offset 0 on.
fn with_entries(epochs: &[u8]) -> (Machine, MetadataLog) {
    let machine = machine(SLOW);
    let log = open(&machine);
    if !epochs.is_empty() {
        machine.block_on(append(&log, 0, epochs)).unwrap();
    }
    (machine, log)
}

fn open(machine: &Machine) -> MetadataLog {
    machine.block_on(try_open(machine, LogConfig::for_own_records())).unwrap().0
}

/// Nothing survives that was not synced.
fn power_cut(disk: &SimDisk) -> Machine {
    Machine::with_disk(disk.crash_choosing(0, &mut |_| 0), Latency::None, 1)
}

fn fill(disk: &SimDisk) {
    disk.set_capacity(Some(used_bytes(disk)));
}

async fn begin_snapshot(log: &MetadataLog, end: i64, bytes: &[u8]) -> SnapshotWriter {
    let mut writer = log.create_snapshot(log.update_high_watermark(Offset(end))).await.unwrap();
    writer.write_all(bytes).await.unwrap();
    writer
}

async fn receive(log: &MetadataLog, file: SnapshotBytes) -> Result<(), SnapshotError> {
    let mut receiver = log.store_snapshot(file.id, None).await?;
    receiver.write(None, file).await?;
    receiver.finish().await.map(drop)
}

#[test]
fn the_log_does_not_begin_after_entries_that_have_failed() {
    let (machine, log) = with_entries(&[]);
    machine.disk().on_step(|_, step| {
        let is_append = step.op == Op::Write && step.path.extension().is_some_and(|name| name == "log");
        is_append.then_some(Fault::Fails(Errno::NOSPC))
    });
    machine.block_on(append(&log, 0, &[1, 1, 1])).unwrap_err();
    machine.disk().clear_hook();

    machine.block_on(append(&log, 3, &[1])).unwrap_err();
    machine.block_on(append(&log, 0, &[1, 1, 1, 1])).unwrap();
}

#[test]
fn start_at_can_be_called_again_after_a_drop_at_any_time() {
    for id in [SnapshotId::new(9, 2), SnapshotId::new(2, 1)] {
        for micros in (0..20_000).step_by(500) {
            let (machine, log) = with_entries(&[1, 1, 1]);
            machine.block_on(async {
                select(pin!(log.start_at(id)), machine.rt().sleep(Duration::from_micros(micros))).await;
                assert_eq!(log.start_at(id).await.unwrap(), id.end_offset);
            });

            let restarted = power_cut(machine.disk());
            machine.block_on(append(&log, log.end_offset().0, &[2])).unwrap();
            assert_eq!(open(&restarted).start_offset(), id.end_offset, "dropped after {micros} us");
        }
    }
}

#[test]
fn the_epoch_before_the_start_is_known_although_that_start_was_not_stored() {
    let (machine, log) = with_entries(&[3; 6]);
    machine.block_on(log.start_at(SnapshotId::new(2, 3))).unwrap();
    let fails = Fault::Fails(Errno::MFILE);
    machine.disk().on_step(move |_, step| step.path.ends_with("kraftlog.state.tmp").then_some(fails));
    machine.block_on(log.start_at(SnapshotId::new(4, 3))).unwrap();

    let restarted = power_cut(machine.disk());
    let log = open(&restarted);
    assert_eq!((log.start_offset(), log.epoch_at(Offset(3))), (Offset(4), Some(Epoch(3))));
}

#[test]
fn a_late_commit_is_stored_after_a_second_or_before_the_next_state() {
    let (machine, log) = with_entries(&[1, 1, 1]);
    let rest = || machine.block_on(machine.rt().sleep(Duration::from_secs(2)));
    let committed_after_cut = || open(&power_cut(machine.disk())).high_watermark();
    machine.block_on(log.store_own_state(b"members 1")).unwrap();
    rest();

    log.update_high_watermark(Offset(1));
    rest();
    assert_eq!(committed_after_cut(), Offset(1));

    log.update_high_watermark(Offset(3));
    machine.block_on(log.store_own_state(b"members 2")).unwrap();
    assert_eq!(committed_after_cut(), Offset(3));
}

#[test]
fn a_state_of_no_bytes_is_a_snapshot_but_an_interrupted_one_is_not() {
    let (machine, log) = with_entries(&[1, 1, 1]);
    machine.block_on(async {
        begin_snapshot(&log, 1, b"x = 1").await.freeze().await.unwrap();
        begin_snapshot(&log, 2, b"").await.freeze().await.unwrap();

        let mut writer = begin_snapshot(&log, 3, b"x").await;
        begin_and_drop(writer.write_all(&vec![7; 5 << 20])).await;
        assert!(matches!(writer.freeze().await, Err(SnapshotError::Interrupted { .. })));
    });
}

#[test]
fn a_follower_with_a_state_takes_a_snapshot_of_an_older_epoch_but_no_empty_one() {
    let (machine, leader) = with_entries(&[1, 1, 2, 2, 2, 2, 4]);
    let (empty, with_state) = machine.block_on(async {
        leader.start_at(SnapshotId::new(2, 1)).await.unwrap();
        leader.start_at(SnapshotId::new(5, 2)).await.unwrap();
        let empty = leader.snapshot_bytes(SnapshotId::new(5, 2), 0, usize::MAX).await.unwrap();
        let id = begin_snapshot(&leader, 6, b"state").await.freeze().await.unwrap().id;
        (empty, leader.snapshot_bytes(id, 0, usize::MAX).await.unwrap())
    });

    for (file, is_taken) in [(empty, false), (with_state, true)] {
        let (machine, log) = with_entries(&[1, 1, 3]);
        machine.block_on(async {
            begin_snapshot(&log, 2, b"old").await.freeze().await.unwrap();
            match receive(&log, file).await {
                Ok(()) => assert!(is_taken && log.start_offset() == Offset(6)),
                Err(error) => {
                    assert!(!is_taken && matches!(error, SnapshotError::WouldLoseState { .. }), "{error}")
                }
            }
        });
    }
}

#[test]
fn on_a_disk_that_another_program_keeps_full_the_log_votes_truncates_and_begins_again() {
    let (machine, log) = with_entries(&[1, 1, 3, 3]);
    machine.block_on(async {
        for vote in [b"term 3", b"term 4", b"term 5"] {
            fill(machine.disk());
            log.store_own_state(vote).await.unwrap();
        }
        fill(machine.disk());
        log.truncate_to(Offset(3)).await.unwrap();
        fill(machine.disk());
        log.start_at(SnapshotId::new(9, 2)).await.unwrap();
    });
}

#[test]
fn after_a_power_cut_in_start_at_the_log_opens_on_a_full_disk() {
    let (machine, log) = with_entries(&[1, 1, 1]);
    let (keep, images) = channel();
    machine.disk().on_step(move |disk, _| {
        let _ = keep.send(disk.crash_choosing(0, &mut |_| 0));
        None
    });
    machine.block_on(log.start_at(SnapshotId::new(9, 2))).unwrap();

    let starts = images.try_iter().map(|image| {
        fill(&image);
        open(&Machine::with_disk(image, Latency::None, 1)).start_offset().0
    });
    assert_eq!(std::collections::BTreeSet::from_iter(starts), [0, 9].into());
}
