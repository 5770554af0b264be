//! A record has the right checksum, but the program cannot apply it. The log must then keep all records and write no snapshot.

use crate::support::follower::id;
use crate::support::sim_node::{machine, try_open};
use crate::support::snapshots::write_snapshot;
use crate::support::{batch, big_batch, case, chain, lead, wait};
use kraftlog::bare_log::{LogError, ReplayConflict, Replayed};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, LogConfig, Offset};
use kraftlog_codecs::index::OffsetIndex;
use kraftlog_io::Op;
use kraftlog_io::sim::Latency;

fn conflict(offset: i64) -> ReplayConflict {
    let (record, reason) = ("UnregisterBrokerRecord".into(), "the broker has epoch 7".into());
    ReplayConflict { offset: Offset(offset), record, reason }
}

on_every_backend! {
    // "The node restarts for ever: the record at offset 9930471116 cannot be applied, but all checksums are right."
    fn a_node_restarted_for_ever_at_a_record_that_it_could_not_apply(place: &Place) {
        let base = 5_000_000_000;
        let bytes = case("log-big-offset.hex");
        place.put_segment(base, &bytes);
        place.write(&place.part().join("00000000005000000000-0000000002.checkpoint"), case("fx-snapshot-4-2.hex"));
        let (log, report) = place.open();
        assert!(report.torn_tail.is_none() && report.set_aside.is_empty(), "the bytes are fine: {report}");
        log.update_high_watermark(log.end_offset());
        let mut replay = log.replay(None);
        let mut offsets = Vec::new();
        loop {
            match replay.next_blocking().unwrap() {
                Replayed::Batch(batch) if batch.snapshot().is_none() => {
                    offsets.extend(batch.records().unwrap().map(|record| record.unwrap().offset));
                }
                Replayed::CaughtUp(_) => break,
                _ => {}
            }
        }
        assert_eq!(offsets.last(), Some(&(base + 2)), "the program learns complete offsets");
        log.report_conflict(conflict(base + 1));
        let text = log.conflict().unwrap().to_string();
        for part in ["5000000001", "UnregisterBrokerRecord", "the broker has epoch 7"] {
            assert!(text.contains(part), "`{part}` is not in: {text}");
        }
        drop(replay);
        log.close_blocking().unwrap();
        assert_eq!(place.read_segment(base), bytes);
        // Index entries count from the first offset of the segment.
        let (log, _) = place.open();
        lead(&log, 9, 0);
        for _ in 0..3 {
            log.append_as_leader(Epoch(9), big_batch(0, 9, 5000)).unwrap().durable_blocking().unwrap();
        }
        log.close_blocking().unwrap();
        let index = place.read(&place.segment(base).with_extension("index"));
        let entries: Vec<i32> = OffsetIndex::check(&index).unwrap().entries().map(|entry| entry.relative_offset).collect();
        assert!(!entries.is_empty() && entries.iter().all(|entry| (0..6).contains(entry)), "{entries:?}");
    }

    // "After an error in the metadata, the node wrote snapshots of its wrong state, and then removed the log."
    fn a_node_with_a_wrong_state_replaced_the_log_by_a_snapshot_of_it(place: &Place) {
        let mut config = LogConfig::default();
        (config.segment_bytes_max, config.retention_bytes, config.clean_every_ms) = (200, Some(1), 0);
        let (log, _) = place.open_with(config.clone());
        lead(&log, 1, 8);
        log.update_high_watermark(Offset(8));
        write_snapshot(&log, id(3, 1)).unwrap();
        write_snapshot(&log, id(5, 1)).unwrap();
        log.report_conflict(conflict(5));
        log.report_conflict(conflict(6));
        let before = place.names(&place.part());
        let refused = write_snapshot(&log, id(7, 1)).unwrap_err();
        assert!(matches!(refused, SnapshotError::Conflict { .. }) && chain(&refused).contains("offset 5 "), "{}", chain(&refused));
        for refused in [wait(log.clean()), wait(log.delete_before(id(5, 1)))] {
            let refused = refused.unwrap_err();
            assert!(matches!(refused, LogError::Conflict(_)) && chain(&refused).contains("offset 5 "), "{}", chain(&refused));
        }
        assert_eq!(log.metrics().cleanings_failed(), 2);
        assert_eq!(place.names(&place.part()), before);
        log.close_blocking().unwrap();
        // After a restart, the records are replayed again.
        let (log, _) = place.open_with(config);
        log.update_high_watermark(Offset(8));
        write_snapshot(&log, id(7, 1)).unwrap();
        assert_eq!(wait(log.clean()).unwrap(), Offset(7));
    }
}

// The program found the record while the node was already writing a snapshot, or checking one to remove the log before it.
#[test]
fn a_conflict_stops_a_snapshot_and_a_cleaning_that_have_begun() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.clean_every_ms = 0;
        let log = try_open(&machine, config.clone()).await.unwrap().0;
        for offset in 0..8 {
            let queued = log.append_as_follower(Epoch(1), batch(offset, 1, 1)).unwrap();
            queued.ticket().unwrap().durable().await.unwrap();
        }
        log.update_high_watermark(Offset(8));
        log.create_snapshot(id(5, 1)).await.unwrap().freeze().await.unwrap();
        let writer = log.create_snapshot(id(7, 1)).await.unwrap();
        log.report_conflict(conflict(6));
        let refused = writer.freeze().await.unwrap_err();
        assert!(matches!(refused, SnapshotError::Conflict { .. }), "{refused}");
        assert_eq!(log.latest_snapshot(), Some(id(5, 1)));
        log.close().await.unwrap();

        // After a restart, the checksums of the snapshot are read before records are removed.
        let log = try_open(&machine, config).await.unwrap().0;
        log.update_high_watermark(Offset(8));
        let reporting = log.clone();
        machine.disk().on_step(move |_, step| {
            if step.op == Op::Read && step.path.extension().is_some_and(|name| name == "checkpoint") {
                reporting.report_conflict(conflict(6));
            }
            None
        });
        let refused = log.delete_before(id(5, 1)).await;
        machine.disk().clear_hook();
        assert!(matches!(refused, Err(LogError::Conflict(_))), "{refused:?}");
        assert_eq!(log.start_offset(), Offset(0));
    });
}
