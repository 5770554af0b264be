//! The tests of Kafka's `KafkaRaftLogTest` and `MockLogTest` that cannot prepare their log on the engine.
//!
//! Limits, counts, and expected values are those of Kafka 4.3.1. But each snapshot here is complete and ends with a batch, and no test
//! reaches into the log. `tests/kafka-node/expected-failures.txt` says which test stands for which.

use crate::support::follower::{file, id, receive};
use crate::support::snapshots::{checkpoint_names, commit_and_snapshot};
use crate::support::{NO_OP, Place, append_from_leader, batch, batch_at, wait};
use kraftlog::bare_log::{Isolation, LogError, OpenError, Validity};
use kraftlog::snapshot::{SnapshotError, SnapshotRefusal};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, Preallocation, SnapshotId};

/// Older than any retention.
const LONG_AGO_MS: i64 = 1;

/// Only a call of `clean` removes something, and the length of a segment is that of its batches.
fn limits(segment_bytes_max: u64, retention_bytes: u64) -> LogConfig {
    let mut config = LogConfig::default();
    config.segment_bytes_max = segment_bytes_max;
    config.retention_bytes = Some(retention_bytes);
    config.retention_ms = Some(60_000);
    config.clean_every_ms = 0;
    config.preallocation = Preallocation::None;
    config
}

fn default_limits() -> LogConfig {
    limits(100 << 10, 100 << 10)
}

/// A leader of epoch 1, with one durable batch for each count of records. Nothing is committed.
fn leader_with(place: &Place, config: LogConfig, counts: &[usize]) -> MetadataLog {
    let (log, _) = place.open_with(config);
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();

    let append = |count: &usize| log.append_as_leader(Epoch(1), batch_at(0, 1, *count, LONG_AGO_MS)).unwrap();
    for ticket in Vec::from_iter(counts.iter().map(append)) {
        ticket.durable_blocking().unwrap();
    }
    log
}

fn snapshot_ids(log: &MetadataLog) -> Vec<SnapshotId> {
    log.snapshots().iter().map(|(id, _)| *id).collect()
}

fn segment_bases(place: &Place) -> Vec<i64> {
    let names = place.names(&place.part());
    names.iter().filter_map(|name| name.strip_suffix(".log")?.parse().ok()).collect()
}

/// As Kafka's `truncateFullyAndStartAt(100)` leaves it.
fn put_empty_log_at_100(place: &Place) {
    place.make_dir(&place.part());
    place.put_segment(100, &[]);
}

fn put_snapshot(place: &Place, id: SnapshotId, extension: &str) {
    place.write(&place.part().join(format!("{id}.{extension}")), file(id, 0));
}

/// Open must refuse the log at 100. Returns the snapshot that it names as marked for deletion.
#[track_caller]
fn missing_snapshot(place: &Place) -> Option<SnapshotId> {
    match place.refused() {
        OpenError::Snapshot(SnapshotRefusal::MissingSnapshot { log_start: Offset(100), deleted, .. }) => {
            deleted
        }
        other => panic!("{other}"),
    }
}

on_every_backend! {
    fn the_newest_snapshot_stays_although_the_log_is_above_its_limit(place: &Place) {
        let log = leader_with(place, limits(10_240, 10_240), &[1; 2000]);
        log.update_high_watermark(Offset(2000));

        for end in [1000, 2000] {
            let mut writer = log.create_snapshot_blocking(id(end, 1)).unwrap();
            writer.append_blocking(&[NO_OP; 1000]).unwrap();
            writer.freeze_blocking().unwrap();
        }

        assert_eq!(wait(log.clean()).unwrap(), Offset(2000));
        assert_eq!(snapshot_ids(&log), [id(2000, 1)]);

        let log_bytes: u64 = segment_bases(place).iter().map(|base| place.len(&place.segment(*base))).sum();
        assert!(log.snapshots()[0].1 + log_bytes > 10_240);
    }

    fn a_cleaning_needs_snapshots_and_moves_the_start_to_the_newest(place: &Place) {
        let log = leader_with(place, limits(1024, 256), &[47; 100]);
        assert_eq!(wait(log.clean()).unwrap(), Offset(0), "nothing is committed");

        log.update_high_watermark(Offset(85 * 47));
        assert_eq!(wait(log.clean()).unwrap(), Offset(0), "there is no snapshot");

        for batches in [21, 42] {
            place.run(commit_and_snapshot(&log, id(batches * 47, 1)));
        }
        assert_eq!(wait(log.clean()).unwrap(), Offset(42 * 47));
        assert_eq!(log.start_offset(), Offset(42 * 47));
    }

    fn old_segments_after_the_newest_snapshot_stay(place: &Place) {
        let log = leader_with(place, limits(10_240, 10_240), &[10; 2000]);
        log.update_high_watermark(log.end_offset());

        let bases = segment_bases(place);
        for end in [bases[1], bases[2]] {
            place.run(commit_and_snapshot(&log, id(end, 1)));
        }

        assert_eq!(wait(log.clean()).unwrap(), Offset(bases[2]));
        assert_eq!(snapshot_ids(&log), [id(bases[2], 1)]);
        assert_eq!(segment_bases(place), bases[2..]);
    }

    fn open_removes_each_partial_snapshot(place: &Place) {
        let log = leader_with(place, default_limits(), &[1, 9]);
        place.run(commit_and_snapshot(&log, id(1, 1)));
        log.close_blocking().unwrap();

        for partial in [id(0, 0), id(1, 1), id(2, 2)] {
            place.write(&place.part().join(format!("{partial}-4711.checkpoint.part")), b"");
        }
        let (log, _) = place.open_with(default_limits());

        assert_eq!(log.latest_snapshot(), Some(id(1, 1)));
        assert_eq!((log.start_offset(), log.end_offset(), log.last_epoch()), (Offset(0), Offset(10), Epoch(1)));
        assert_eq!(checkpoint_names(place), [format!("{}.checkpoint", id(1, 1))]);

        // Kafka has 0. This difference is in `docs/differences.md`.
        assert_eq!(log.high_watermark(), Offset(1));
    }

    fn no_snapshot_is_created_before_the_log_start(place: &Place) {
        let log = leader_with(place, default_limits(), &[1; 10]);
        log.update_high_watermark(Offset(10));

        // Only a snapshot can move the start to 5.
        for end in [5, 6] {
            place.run(commit_and_snapshot(&log, id(end, 1)));
        }
        assert_eq!(wait(log.delete_before(id(5, 1))).unwrap(), Offset(5));

        let refusal = log.create_snapshot_blocking(id(4, 1)).err().unwrap();
        assert!(matches!(refusal, SnapshotError::Outdated { .. }), "{refusal}");
        assert_eq!(checkpoint_names(place), [5, 6].map(|end| format!("{}.checkpoint", id(end, 1))));
    }

    fn an_offset_before_the_oldest_snapshot_gets_that_snapshot(place: &Place) {
        let log = leader_with(place, default_limits(), &[2]);
        place.run(commit_and_snapshot(&log, id(2, 1)));
        assert_eq!(wait(log.delete_before(id(2, 1))).unwrap(), Offset(2));

        assert_eq!(log.validate(Offset(1), Epoch(1)), Validity::Snapshot(id(2, 1)));
    }

    fn the_log_start_never_passes_the_high_watermark(place: &Place) {
        let (log, _) = place.open_with(default_limits());
        for base in [0, 10, 20] {
            place.run(append_from_leader(&log, 1, batch(base, 1, 10)));
        }
        log.update_high_watermark(Offset(10));

        let refusal = log.create_snapshot_blocking(id(20, 1)).err().unwrap();
        assert!(matches!(refusal, SnapshotError::AboveHighWatermark { .. }), "{refusal}");
        let refusal = wait(log.delete_before(id(20, 1))).unwrap_err();
        assert!(matches!(refusal, LogError::UnknownSnapshot { .. }), "{refusal}");
        assert_eq!(wait(log.read(Offset(0), Isolation::Committed, 1)).unwrap().start, Offset(0));

        // Kafka keeps its high watermark, and so refuses the removal. This difference is in `docs/differences.md`.
        place.run(receive(&log, id(20, 1), &file(id(20, 1), 0))).unwrap();
        assert_eq!(log.high_watermark(), Offset(20));
        assert_eq!(wait(log.delete_before(id(20, 1))).unwrap(), Offset(20));
    }

    fn a_snapshot_that_is_marked_as_deleted_opens_no_log_and_stays(place: &Place) {
        put_empty_log_at_100(place);
        put_snapshot(place, id(100, 1), "checkpoint.deleted");

        assert_eq!(missing_snapshot(place), Some(id(100, 1)));
        assert_eq!(checkpoint_names(place), [format!("{}.checkpoint.deleted", id(100, 1))]);
    }

    fn an_empty_log_opens_only_with_a_snapshot_that_reaches_its_start(place: &Place) {
        put_empty_log_at_100(place);
        assert_eq!(missing_snapshot(place), None);

        put_snapshot(place, id(50, 1), "checkpoint");
        assert_eq!(missing_snapshot(place), None);

        put_snapshot(place, id(100, 1), "checkpoint");
        let (log, _) = place.open();
        assert_eq!((log.start_offset(), log.end_offset()), (Offset(100), Offset(100)));
    }
}
