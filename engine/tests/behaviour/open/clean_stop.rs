//! A clean stop and the next open: with space reserved at the end of the files, with a power cut, and with a step that fails.

use crate::support::follower::id;
use crate::support::sim_node::{crashes, disks_during, machine, try_open};
use crate::support::snapshots::write_snapshot;
use crate::support::{NO_OP, chain, lead, wait};
use kraftlog::bare_log::{Isolation, Scanned};
use kraftlog::{Epoch, LogConfig, Offset};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};
use std::sync::{Arc, Mutex};

on_every_backend! {
    // "After a planned restart, the node deleted recent segments; the time index ended with zeros."
    fn recent_segments_were_deleted_after_a_clean_stop(place: &Place) {
        let mut config = LogConfig::default();
        (config.segment_bytes_max, config.retention_ms, config.clean_every_ms) = (9000, Some(3_600_000), 0);
        let (log, _) = place.open_with(config.clone());
        wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
        for _ in 0..4 {
            // Batches of this moment, with index entries.
            log.append_records(Epoch(1), [NO_OP; 350]).unwrap().durable_blocking().unwrap();
        }
        log.update_high_watermark(log.end_offset());
        write_snapshot(&log, id(350, 1)).unwrap();
        write_snapshot(&log, id(700, 1)).unwrap();
        let (start, end) = (log.start_offset(), log.end_offset());
        assert!(log.metrics().segments_rolled() > 0);
        log.close_blocking().unwrap();
        let segment = place.read_segment(0);
        for (suffix, bytes) in [("index", 10_485_760), ("timeindex", 10_485_756)] {
            let path = place.segment(0).with_extension(suffix);
            let mut index = place.read(&path);
            assert!(!index.is_empty());
            index.resize(bytes, 0);
            place.write(&path, index);
        }
        let (log, report) = place.open_with(config);
        assert!(report.set_aside.is_empty() && report.torn_tail.is_none(), "{report}");
        log.update_high_watermark(end);
        assert_eq!(wait(log.clean()).unwrap(), start);
        let last = wait(log.read(Offset(699), Isolation::Uncommitted, 1)).unwrap();
        assert_eq!((last.start, last.next), (Offset(350), Offset(700)));
        assert_eq!((log.end_offset(), place.read_segment(0)), (end, segment));
    }

    // "A cleanly stopped node does not start: it reads beyond the last record." Space that was reserved for records was
    // still there.
    fn a_cleanly_stopped_node_did_not_start_because_of_zeros_after_its_log(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 10);
        log.close_blocking().unwrap();
        let good = place.read_segment(0);
        let mut longer = good.clone();
        longer.resize(1 << 20, 0);
        place.write(&place.segment(0), longer);
        let (log, report) = place.open();
        assert_eq!((log.end_offset(), report.zero_tail_bytes), (Offset(10), (1 << 20) - good.len() as u64), "{report}");
        assert!(report.torn_tail.is_none(), "{report}");
        log.close_blocking().unwrap();
        assert_eq!(place.read_segment(0), good);
    }
}

/// "A cleanly stopped node did not start after the power was switched off": its files had been cut after the last sync.
#[test]
fn a_power_failure_during_a_clean_stop_damaged_the_end_of_the_log() {
    let machine = machine(Latency::None);
    let (log, _) = machine.block_on(try_open(&machine, LogConfig::default())).unwrap();
    lead(&log, 1, 10);
    let mut moments = disks_during(&machine, || drop(log.close_blocking().unwrap()));
    moments.push(machine.disk().fork(1));
    assert!(moments.len() > 4, "{} moments", moments.len());
    for moment in moments {
        for found in crashes(&Machine::with_disk(moment, Latency::None, 1)) {
            let opened = found.block_on(try_open(&found, LogConfig::default()));
            let (log, report) = opened.unwrap_or_else(|error| panic!("{}", chain(&error)));
            assert_eq!(log.end_offset(), Offset(10), "{report}");
            assert!(report.torn_tail.is_none(), "{report}");
        }
    }
}

/// "Long after a restart, segments could not be rolled": a failure while the files were closed had been hidden.
#[test]
fn a_failure_during_a_stop_was_hidden_and_the_stop_counted_as_clean() {
    for failing in 1.. {
        let machine = machine(Latency::None);
        let (log, _) = machine.block_on(try_open(&machine, LogConfig::default())).unwrap();
        lead(&log, 1, 10);
        let failed = Arc::new(Mutex::new(None));
        let (fails, mut steps) = (Arc::clone(&failed), 0);
        machine.disk().on_step(move |_, step| {
            steps += i32::from(step.changes());
            let is_it = step.changes() && steps == failing;
            is_it.then(|| {
                *fails.lock().unwrap() = Some(step.op);
                Fault::Fails(Errno::IO)
            })
        });
        let closed = log.close_blocking();
        machine.disk().clear_hook();
        let Some(op) = *failed.lock().unwrap() else {
            assert!(closed.unwrap().clean);
            assert!(failing > 4, "{failing} steps");
            return;
        };
        let why = match &closed {
            Ok(report) => {
                report.not_clean_because.clone().unwrap_or_else(|| panic!("step {failing} was hidden"))
            }
            Err(error) => chain(error),
        };
        assert!(why.contains("/node/"), "no path in: {why}");
        let (log, report) = machine.block_on(try_open(&machine, LogConfig::default())).unwrap();
        // The mark of a clean stop is written last. If only the sync of its name fails, it may be there, and it is right.
        assert!(report.scanned != Scanned::Tail || op == Op::SyncDir, "step {failing}, {op}: {report}");
        assert_eq!(log.end_offset(), Offset(10));
    }
}
