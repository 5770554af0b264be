//! Each key of the metadata log in `server.properties` changes what the log does.

use crate::support::snapshots::numbered;
use crate::support::{Place, batch, batch_at, big_batch, wait};
use kraftlog::bare_log::AppendError;
use kraftlog::node::NodeConfig;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::properties::Properties;
use std::time::Duration;

/// A key, a value, and a function that is true if the log uses this value. The background cleaning is off.
type Shown = (&'static str, &'static str, fn(&Place, &MetadataLog) -> bool);

const SHOWN: [Shown; 8] = [
    ("metadata.log.segment.bytes", "8388608", |_, log| {
        append(log, big_batch(0, 1, 5 << 20));
        append(log, big_batch(0, 1, 5 << 20));
        log.metrics().segments_rolled() == 1
    }),
    ("internal.metadata.log.segment.bytes", "200", |_, log| {
        append(log, batch(0, 1, 10));
        append(log, batch(0, 1, 10));
        log.metrics().segments_rolled() == 1
    }),
    ("metadata.log.segment.ms", "1000", |_, log| {
        append(log, batch_at(0, 1, 1, 5000));
        append(log, batch_at(0, 1, 1, 6001));
        log.metrics().segments_rolled() == 1
    }),
    ("metadata.log.max.record.bytes.between.snapshots", "500", |_, log| {
        append(log, batch(0, 1, 1));
        assert_eq!(log.snapshot_due(), None, "not enough");
        append(log, big_batch(0, 1, 500));
        log.snapshot_due() == Some(Offset(2))
    }),
    ("metadata.log.max.snapshot.interval.ms", "50", |place, log| {
        place.run(place.rt.sleep(Duration::from_millis(60)));
        assert_eq!(log.snapshot_due(), None, "there are no records");
        append(log, batch(0, 1, 1));
        log.snapshot_due() == Some(Offset(1))
    }),
    ("metadata.max.retention.bytes", "1", |place, log| {
        two_snapshots(log, now(place));
        wait(log.clean()).unwrap() == Offset(2)
    }),
    ("metadata.max.retention.ms", "3600000", |place, log| {
        two_snapshots(log, now(place) - 3_601_000);
        wait(log.clean()).unwrap() == Offset(2)
    }),
    ("internal.metadata.max.batch.size.in.bytes", "1000", |_, log| {
        matches!(
            log.append_as_leader(Epoch(1), big_batch(0, 1, 1000)),
            Err(AppendError::BatchTooLarge { .. })
        )
    }),
];

fn now(place: &Place) -> i64 {
    i64::try_from(place.rt.now().as_millis()).unwrap()
}

fn append(log: &MetadataLog, batch: Vec<u8>) {
    log.append_as_leader(Epoch(1), batch).unwrap().durable_blocking().unwrap();
    log.update_high_watermark(log.end_offset());
}

/// Snapshots at 1 and 2, of batches with this time.
fn two_snapshots(log: &MetadataLog, timestamp: i64) {
    for end in 1..3 {
        append(log, batch_at(0, 1, 1, timestamp));
        let mut writer = log.create_snapshot_blocking(SnapshotId::new(end, 1)).unwrap();
        writer.append_blocking(&[numbered(1)]).unwrap();
        writer.freeze_blocking().unwrap();
    }
}

fn open(place: &Place, properties: &Properties) -> MetadataLog {
    let (mut config, unknown) = LogConfig::from_properties(properties).unwrap();
    assert!(unknown.is_empty(), "{unknown:?}");
    config.clean_every_ms = 0;
    let (log, _) = place.open_with(config);
    wait(log.initialize_leader_epoch(Epoch(1))).unwrap();
    log
}

on_every_backend! {
    // "metadata.log.segment.ms has no effect: the old segment stays, and everything that it keeps."
    fn a_key_of_the_metadata_log_had_no_effect(place: &Place) {
        let keys = SHOWN.map(|(key, _, _)| key);
        assert_eq!(keys.len(), LogConfig::KEYS.len());
        assert!(LogConfig::KEYS.iter().all(|key| keys.contains(key)), "a key has no test");
        for (key, value, is_shown) in SHOWN {
            let place = place.another();
            let log = open(&place, &[(key, value)].into_iter().collect());
            assert!(is_shown(&place, &log), "{key}={value} has no effect");
            let place = place.another();
            let log = open(&place, &Properties::default());
            assert!(!is_shown(&place, &log), "without {key}, the log does the same");
        }
    }

    fn a_snapshot_is_due_once(place: &Place) {
        let properties = [("metadata.log.max.record.bytes.between.snapshots", "4500")].into_iter().collect();
        let log = open(place, &properties);
        append(&log, big_batch(0, 1, 5000));
        assert_eq!(log.snapshot_due(), Some(Offset(1)));
        let writer = log.create_snapshot_blocking(SnapshotId::new(1, 1)).unwrap();
        assert_eq!(log.snapshot_due(), None);
        append(&log, big_batch(0, 1, 5000));
        assert_eq!(log.snapshot_due(), None, "one is being written");
        // The snapshot fails. The next one is due after as many bytes as after a successful one.
        drop(writer);
        assert_eq!(log.snapshot_due(), Some(Offset(2)));
        let write = |end| {
            let mut writer = log.create_snapshot_blocking(SnapshotId::new(end, 1)).unwrap();
            writer.append_blocking(&[numbered(1)]).unwrap();
            writer.freeze_blocking().unwrap();
        };
        write(2);
        append(&log, batch(0, 1, 1));
        assert_eq!(log.snapshot_due(), None);
        write(3);
        log.close_blocking().unwrap();
        let (config, _) = LogConfig::from_properties(&properties).unwrap();
        let (log, _) = place.open_with(config);
        log.update_high_watermark(log.end_offset());
        assert_eq!(log.snapshot_due(), None, "the newest snapshot counts, also after a restart");
    }
}

#[test]
fn values_have_the_defaults_and_limits_of_kafka() {
    let read = |key: &str, value: &str| LogConfig::from_properties(&[(key, value)].into_iter().collect());
    let (config, _) = LogConfig::from_properties(&Properties::default()).unwrap();
    assert_eq!((config.segment_bytes_max, config.segment_ms), (1 << 30, 604_800_000));
    assert_eq!((config.retention_bytes, config.retention_ms), (Some(104_857_600), Some(604_800_000)));
    assert_eq!((config.snapshot_every_bytes, config.snapshot_every_ms), (20_971_520, 3_600_000));
    assert_eq!(config.batch_bytes_max, 8_388_608);

    assert_eq!(read("metadata.max.retention.bytes", "-1").unwrap().0.retention_bytes, None);
    assert_eq!(read("metadata.max.retention.ms", "-1").unwrap().0.retention_ms, None);
    assert_eq!(read("metadata.log.max.snapshot.interval.ms", " 0 ").unwrap().0.snapshot_every_ms, 0);
    for (key, value, reason) in [
        ("metadata.log.segment.bytes", "8388607", "Value must be at least 8388608"),
        ("metadata.log.segment.bytes", "2147483648", "Not a number of type INT"),
        ("metadata.log.segment.ms", "1h", "Not a number of type LONG"),
        ("metadata.log.max.record.bytes.between.snapshots", "0", "Value must be at least 1"),
        ("metadata.log.max.snapshot.interval.ms", "-1", "Value must be at least 0"),
    ] {
        let message = format!("Invalid value {value} for configuration {key}: {reason}");
        assert_eq!(read(key, value).unwrap_err().to_string(), message);
    }
}

#[test]
fn keys_that_no_kafka_has_are_reported_and_those_of_the_node_are_passed_on() {
    let properties: Properties = [
        ("process.roles", "controller"),
        ("node.id", "1"),
        ("listeners", "CONTROLLER://h:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.voters", "1@h:9093"),
        ("metadata.max.retention.byte", "5"),
        ("metadata.max.idle.interval.ms", "700"),
        ("metadata.log.dir", "/x"),
    ]
    .into_iter()
    .collect();
    let (_, unknown) = LogConfig::from_properties(&properties).unwrap();
    assert_eq!(unknown, ["metadata.max.retention.byte"]);
    let node = NodeConfig::from_properties(&properties).unwrap();
    assert_eq!(node.idle_interval_ms(), 700);
    assert_eq!(node.other_keys(), ["metadata.max.retention.byte"]);
}

#[test]
fn the_segment_size_for_tests_is_used_instead_of_the_other_one() {
    let keys = [("metadata.log.segment.bytes", "8388608"), ("internal.metadata.log.segment.bytes", "200")];
    let (config, _) = LogConfig::from_properties(&keys.into_iter().collect()).unwrap();
    assert_eq!(config.segment_bytes_max, 200);
}
