//! The loader on a simulated machine: reads that fail, and time that passes.

use super::images::{commit, topic};
use crate::support::records::{begin, value, version};
use crate::support::sim_node::{leader, machine, open};
use crate::support::voters_batch;
use kraftlog::loader::{LoadError, Loader};
use kraftlog::{Epoch, LogConfig, MetadataLog};
use kraftlog_codecs::metadata::{ConfigRecord, PartitionChangeRecord};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use std::time::Duration;

/// A log that was opened again, with one topic in its snapshot and one after it.
fn restarted() -> (Machine, MetadataLog) {
    let machine = machine(Latency::None);
    let log = machine.block_on(leader(&machine));
    let loader = Loader::start_without_node(&log).unwrap();
    // The snapshot is too large for one read.
    let text = "x".repeat(30_000);
    let config = |number: u8| {
        value(ConfigRecord {
            resource_type: 4,
            name: &number.to_string(),
            value: Some(&text),
            ..ConfigRecord::default()
        })
    };
    let records: Vec<_> = [version(33), topic(1)].into_iter().chain((0..100).map(config)).collect();
    machine.block_on(loader.wait_for(commit(&log, &records))).unwrap();
    machine.block_on(loader.write_snapshot()).unwrap();
    let end = commit(&log, &[topic(2)]);
    log.close_blocking().unwrap();
    let log = machine.block_on(open(&machine));
    log.update_high_watermark(end);
    (machine, log)
}

/// The first `after` reads of the snapshot succeed, and all later ones fail.
fn fail_reads(machine: &Machine, log: &MetadataLog, after: usize, errno: Errno) {
    let (path, mut reads) = (log.snapshot_path(log.latest_snapshot().unwrap()), 0..);
    machine.disk().on_step(move |_, step| {
        (step.op == Op::Read && step.path == path && reads.next() >= Some(after))
            .then_some(Fault::Fails(errno))
    });
}

#[test]
fn a_bad_sector_in_the_old_snapshot_does_not_prevent_a_new_one() {
    let (machine, log) = restarted();
    let loader = Loader::start_without_node(&log).unwrap();
    machine.block_on(loader.wait_for(log.end_offset())).unwrap();
    fail_reads(&machine, &log, 0, Errno::IO);
    assert_eq!(machine.block_on(loader.write_snapshot()).unwrap().id.end_offset, log.end_offset());
}

#[test]
fn the_log_is_not_applied_to_a_part_of_a_snapshot_that_was_removed() {
    for after in 0..3 {
        let (machine, log) = restarted();
        fail_reads(&machine, &log, after, Errno::NOMEM);
        let loader = Loader::start_without_node(&log).unwrap();
        machine.run_until_idle();
        machine.disk().remove_file(&log.snapshot_path(log.latest_snapshot().unwrap())).unwrap();
        assert_eq!(machine.block_on(loader.wait_for(log.end_offset())).unwrap().topics().len(), 2);
    }
}

#[test]
fn a_change_that_conflicts_during_a_catch_up_stops_the_loader_at_its_offset() {
    let machine = machine(Latency::None);
    let log = machine.block_on(leader(&machine));
    let wrong = commit(&log, &[version(33), topic(1)]);
    commit(&log, &[value(PartitionChangeRecord::default())]);
    let end = commit(&log, &[value(PartitionChangeRecord::default())]);
    let loader = Loader::start_without_node(&log).unwrap();
    let error = machine.block_on(loader.wait_for(end)).unwrap_err();
    assert!(
        matches!(&error, LoadError::Conflict { snapshot: None, cause } if cause.offset == wrong.0),
        "{error}"
    );
    assert_eq!(loader.image().topics().len(), 1);
}

#[test]
fn a_snapshot_becomes_due_without_a_new_record() {
    let (machine, log) = restarted();
    let _loader = Loader::start_without_node(&log).unwrap();
    machine
        .block_on(machine.rt().sleep(Duration::from_millis(LogConfig::default().snapshot_every_ms + 60_000)));
    assert_eq!(log.latest_snapshot().unwrap().end_offset, log.end_offset());
}

#[test]
fn an_image_ends_after_the_control_batch_before_a_transaction() {
    let machine = machine(Latency::None);
    let log = machine.block_on(leader(&machine));
    log.append_and_wait(Epoch(1), voters_batch(0, 1, 1)).unwrap();
    let before = log.end_offset();
    let end = commit(&log, &[begin()]);
    let loader = Loader::start_without_node(&log).unwrap();
    machine.block_on(loader.replayed(end)).unwrap();
    assert_eq!(loader.image().provenance().end_offset, before.0);
}
