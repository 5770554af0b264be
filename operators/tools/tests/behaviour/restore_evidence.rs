//! Copies that kraftlog has written: their state file is evidence, but every byte is read.

use crate::restore::disk_of;
use crate::support::follower::{begin, follow, id};
use crate::support::sim_node::{DIR, disks_during, machine, open, part};
use crate::support::{append_from_leader, batch, chain};
use kraftlog_core::Offset;
use kraftlog_io::sim::{Latency, Machine, SimDisk};
use kraftlog_tools::restore::{CopyError, LogCopy};
use std::path::Path;
use std::sync::mpsc::channel;

const SEGMENT: &str = "00000000000000000000.log";

fn read(machine: &Machine) -> Result<LogCopy, CopyError> {
    machine.block_on(LogCopy::read(&*disk_of(machine), Path::new(DIR)))
}

/// The copy is complete, and ends where the node itself continues.
fn read_like_the_node(disk: SimDisk) -> LogCopy {
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let copy = read(&machine).unwrap_or_else(|error| panic!("{}", chain(&error)));
    assert_eq!((copy.end, copy.lost_end), (machine.block_on(open(&machine)).end_offset(), None));
    copy
}

/// The power failed, and `restore` called the directory corrupt, although its node started on it.
#[test]
fn a_group_with_a_lost_sector_is_a_torn_write() {
    let machine = machine(Latency::None);
    let log = machine.block_on(open(&machine));
    machine.block_on(follow(&log, 1, 0..5));
    let (copies, copied) = channel();
    machine.disk().on_sync_end(move |disk, step| {
        if step.path == part(SEGMENT) {
            copies.send(disk.fork(1)).unwrap();
        }
    });
    machine.block_on(append_from_leader(&log, 1, (5..45).flat_map(|base| batch(base, 1, 1)).collect()));
    machine.disk().clear_hook();
    let disk = copied.try_recv().unwrap();
    let torn = (0..40).filter(|seed| read_like_the_node(disk.crash(*seed)).torn.is_some()).count();
    assert!(torn > 10, "{torn} torn writes");
}

#[test]
fn a_snapshot_that_was_replacing_the_log_is_the_copy() {
    let snapshot = crate::support::snapshots::snapshot_file(id(20, 3), None, 1);
    // The old log is shorter than the snapshot, or longer and of an old leader.
    for end in [11, 30] {
        let machine = machine(Latency::None);
        let log = machine.block_on(open(&machine));
        machine.block_on(follow(&log, 2, 0..end));
        machine.block_on(log.close()).unwrap();
        let log = machine.block_on(open(&machine));
        let receiver = machine.block_on(begin(&log, id(20, 3), &snapshot)).unwrap();
        let disks = disks_during(&machine, || {
            machine.block_on(receiver.finish()).unwrap();
        });
        let mut ends: Vec<i64> = disks.into_iter().map(|disk| read_like_the_node(disk).end.0).collect();
        ends.dedup();
        assert_eq!(ends, [end, 20]);
        let copy = read(&machine).unwrap();
        assert_eq!(copy.newest_record_ms, Some(copy.snapshot().unwrap().last_contained_log_timestamp));
    }
}

/// A restore passes over an empty copy, but refuses the log of another program.
#[test]
fn a_new_log_without_identity_and_vote_is_an_empty_copy() {
    let machine = machine(Latency::None);
    machine.block_on(machine.block_on(open(&machine)).close()).unwrap();
    let refusal = read(&machine).unwrap_err();
    assert!(matches!(refusal, CopyError::Empty { .. }), "{refusal}");
}

/// Reads a closed log of ten batches after a change of its segment.
fn read_changed(change: impl FnOnce(&mut Vec<u8>)) -> Result<LogCopy, CopyError> {
    let machine = machine(Latency::None);
    let log = machine.block_on(open(&machine));
    machine.block_on(follow(&log, 2, 0..10));
    machine.block_on(log.close()).unwrap();
    let mut bytes = machine.disk().read(&part(SEGMENT)).unwrap();
    change(&mut bytes);
    machine.disk().write(&part(SEGMENT), &bytes).unwrap();
    read(&machine)
}

#[test]
fn a_copy_that_is_shorter_than_its_state_file_says_is_incomplete() {
    let copy = read_changed(|bytes| bytes.truncate(bytes.len() / 2)).unwrap();
    assert_eq!((copy.end, copy.lost_end), (Offset(5), Some(Offset(10))));
}

/// No CRC covers the epoch, and the node itself does not read this batch at its start.
#[test]
fn a_wrong_epoch_in_the_first_batch_is_found() {
    let error = read_changed(|bytes| bytes[15] = 1).unwrap_err();
    assert!(
        matches!(error, CopyError::Log(kraftlog_core::bare_log::OpenError::WrongEpoch { .. })),
        "{error}"
    );
}
