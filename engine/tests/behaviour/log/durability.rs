//! An acknowledged append survives a power cut, also in a new segment, and in a group whose other callers do not wait.

use crate::support::follower::id;
use crate::support::sim_node::{crashes, machine, try_open};
use crate::support::snapshots::write_snapshot;
use crate::support::{append, chain};
use kraftlog::{Epoch, LogConfig, Offset};
use kraftlog_io::sim::Latency;

/// "After a power failure, a segment was gone, although its records had been acknowledged": its name was not durable.
#[test]
fn files_were_gone_after_a_power_failure_although_their_records_were_acknowledged() {
    let machine = machine(Latency::None);
    let mut config = LogConfig::default();
    config.segment_bytes_max = 200;
    let check = |end: i64, snapshots: usize| {
        for found in crashes(&machine) {
            let (log, _) = found
                .block_on(try_open(&found, LogConfig::default()))
                .unwrap_or_else(|error| panic!("{}", chain(&error)));
            assert_eq!((log.end_offset(), log.snapshots().len()), (Offset(end), snapshots));
        }
    };
    let (log, _) = machine.block_on(try_open(&machine, config)).unwrap();
    machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
    for end in 1..8 {
        append(&log, 1, 1).durable_blocking().unwrap();
        check(end, 0);
    }
    assert!(log.metrics().segments_rolled() > 1);
    log.update_high_watermark(Offset(7));
    write_snapshot(&log, id(5, 1)).unwrap();
    check(7, 1);
}

/// "A commit that asked for durability was lost": it shared a group with one that did not ask.
#[test]
fn a_durable_commit_was_lost_because_another_one_did_not_wait() {
    for (waits_for, is_one_step) in [(0, false), (1, false), (0, true), (1, true)] {
        let machine = machine(Latency::Between(10, 100));
        let (log, _) = machine.block_on(try_open(&machine, LogConfig::default())).unwrap();
        machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
        machine.disk().set_prefers_one_step(is_one_step);
        let mut tickets = vec![append(&log, 1, 3), append(&log, 1, 3)];
        let durable = tickets.remove(waits_for);
        drop(tickets);
        let end = durable.durable_blocking().unwrap().end();
        for found in crashes(&machine) {
            let (log, _) = found.block_on(try_open(&found, LogConfig::default())).unwrap();
            assert!(log.end_offset() >= end, "{} < {end}", log.end_offset());
        }
    }
}
