//! Where the loader may write a snapshot in a log with transactions. A Kafka controller fails on a
//! transaction that begins exactly at the end of its newest snapshot.

use super::images::{commit, topic};
use crate::observability::{Events, events_of};
use crate::support::records::{begin, end, version};
use crate::support::{Place, each_seed, lead};
use kraftlog::io::Op;
use kraftlog::io::sim::Latency;
use kraftlog::loader::{LoadError, Loader};
use kraftlog::snapshot::SnapshotError::InsideTransaction;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset};
use std::time::Duration;

/// The log checks no records, like that of an observer.
fn open(place: &Place, snapshot_every_bytes: u64) -> MetadataLog {
    let mut config = LogConfig::default();
    (config.check_records, config.snapshot_every_bytes) = (false, snapshot_every_bytes);
    place.open_with(config).0
}

/// The end of the newest snapshot, after the loader has done all that is due.
fn newest(place: &Place, log: &MetadataLog, loader: &Loader) -> Option<Offset> {
    place.run(loader.replayed(log.high_watermark())).unwrap();
    // The first call may only wait for an attempt with an older image.
    (0..2).for_each(|_| place.run(loader.finish_snapshots()));
    log.latest_snapshot().map(|id| id.end_offset)
}

fn has_warning(events: &Events) -> bool {
    events.0.iter().any(|event| event["level"] != "INFO")
}

// A sound node warned of a failed snapshot whenever a transaction had just begun.
#[test]
fn a_snapshot_that_waits_for_a_transaction_is_a_failure_only_if_the_caller_has_asked_for_it() {
    let place = Place::simulated(1, Latency::None);
    let log = open(&place, 1);
    lead(&log, 1, 0);
    log.append_records_and_wait(Epoch(1), [version(33)]).unwrap();

    // Below the log end, only whole steps of the index count for a snapshot.
    for number in 1..200 {
        log.append_records_and_wait(Epoch(1), [topic(number)]).unwrap();
    }
    let before = log.ends().end;
    log.append_records_and_wait(Epoch(1), [begin(), topic(200)]).unwrap();
    let loader = Loader::start_without_node(&log).unwrap();

    log.update_high_watermark(before);
    let (snapshot, events) = events_of(|| newest(&place, &log, &loader));
    assert_eq!((snapshot, log.snapshot_due()), (None, Some(before)));
    assert!(loader.snapshot_failure().is_none() && !has_warning(&events), "{events:?}");

    let (_, events) = events_of(|| place.run(loader.write_snapshot()).unwrap_err());
    assert!(loader.snapshot_failure().is_some() && has_warning(&events), "{events:?}");

    let after = commit(&log, &[end()]);
    place.wait_until(|| log.latest_snapshot().is_some_and(|id| id.end_offset == after));
    place.run(loader.finish_snapshots());
    assert!(loader.snapshot_failure().is_none());
}

#[test]
fn a_snapshot_that_another_one_overtakes_is_no_failure() {
    for seed in each_seed(0..8) {
        let place = Place::simulated(seed, Latency::Between(1, 20));
        let log = open(&place, 1);
        lead(&log, 1, 0);
        let loaders = [(); 2].map(|()| Loader::start_without_node(&log).unwrap());

        let ((), events) = events_of(|| {
            let first = commit(&log, &[version(33), topic(1)]);
            let ends = loaders.each_ref().map(|loader| newest(&place, &log, loader));
            assert_eq!(ends[1], Some(first));

            place.run(loaders[0].wait_for(commit(&log, &[topic(2)]))).unwrap();
            log.close_blocking().unwrap();
        });
        assert!(!has_warning(&events), "seed {seed}: {events:?}");
        assert!(loaders.iter().all(|loader| loader.snapshot_failure().is_none()), "seed {seed}");
    }
}

on_every_backend! {
    fn no_snapshot_ends_before_a_begin_marker_that_the_log_has(place: &Place) {
        let log = open(place, 1);
        lead(&log, 1, 0);
        let before = log.append_records_and_wait(Epoch(1), [version(33), topic(1)]).unwrap().end();
        let inside = log.append_records_and_wait(Epoch(1), [begin(), topic(2)]).unwrap().end();
        let loader = Loader::start_without_node(&log).unwrap();
        for committed in [before, inside] {
            log.update_high_watermark(committed);
            assert_eq!(newest(place, &log, &loader), None);
            assert!(matches!(place.run(loader.write_snapshot()), Err(LoadError::Snapshot(InsideTransaction { .. }))));
        }
        let after = commit(&log, &[end()]);
        assert_eq!(newest(place, &log, &loader), Some(after));
        log.close_blocking().unwrap();
    }

    fn a_snapshot_ends_between_two_transactions_if_a_record_is_before_the_marker(place: &Place) {
        for check_records in [false, true] {
            let mut config = LogConfig::default();
            (config.check_records, config.snapshot_every_bytes) = (check_records, 1);
            let log = place.another().open_with(config).0;
            lead(&log, 1, 0);
            let append = |records: &[Vec<u8>]| log.append_records_and_wait(Epoch(1), records).unwrap().end();

            append(&[version(33), begin()]);
            // Below the log end, only whole steps of the index count for a snapshot.
            (1..200).for_each(|number| _ = append(&[topic(number)]));
            let between = append(&[end()]);
            log.update_high_watermark(append(&[topic(200), begin()]));

            let loader = Loader::start_without_node(&log).unwrap();
            assert_eq!(newest(place, &log, &loader), Some(between));
            log.close_blocking().unwrap();
        }
    }

    fn a_snapshot_that_a_transaction_follows_gets_a_successor(place: &Place) {
        let log = open(place, u64::MAX);
        lead(&log, 1, 0);
        let loader = Loader::start_without_node(&log).unwrap();
        place.run(loader.wait_for(commit(&log, &[version(33), topic(1)]))).unwrap();
        let first = place.run(loader.write_snapshot()).unwrap().id.end_offset;
        commit(&log, &[begin(), topic(2)]);
        assert_eq!(newest(place, &log, &loader), Some(first));
        let second = commit(&log, &[end()]);
        assert_eq!(newest(place, &log, &loader), Some(second));

        // The next loader finds the same in the files, also behind a later transaction.
        drop(loader);
        log.append_records_and_wait(Epoch(1), [begin(), topic(3), end()]).unwrap();
        let third = log.append_records_and_wait(Epoch(1), [begin(), topic(4), end()]).unwrap().end();
        log.close_blocking().unwrap();
        let log = open(place, u64::MAX);
        log.update_high_watermark(third);
        let loader = Loader::start_without_node(&log).unwrap();
        assert_eq!(newest(place, &log, &loader), Some(third));
        log.close_blocking().unwrap();
    }

    fn a_transaction_elsewhere_makes_no_snapshot_due(place: &Place) {
        let log = open(place, u64::MAX);
        lead(&log, 1, 0);
        let loader = Loader::start_without_node(&log).unwrap();
        place.run(loader.wait_for(commit(&log, &[begin(), version(33), end()]))).unwrap();
        assert_eq!(newest(place, &log, &loader), None);
        let first = place.run(loader.write_snapshot()).unwrap().id.end_offset;
        commit(&log, &[topic(1)]);
        commit(&log, &[begin(), topic(2), end()]);
        assert_eq!(newest(place, &log, &loader), Some(first));
        log.close_blocking().unwrap();
    }
}

#[test]
fn the_pause_after_a_snapshot_does_not_delay_the_one_that_kafka_needs_after_a_transaction() {
    let place = Place::simulated(1, Latency::Of(Op::Rename, 100_000, 100_000));
    let log = open(&place, 1);
    lead(&log, 1, 0);
    let _loader = Loader::start_without_node(&log).unwrap();

    for records in [vec![version(33)], vec![begin(), topic(1), end()]] {
        commit(&log, &records);
        place.run(place.rt.sleep(Duration::from_millis(150)));
        assert_eq!(log.latest_snapshot().map(|id| id.end_offset), Some(log.ends().end));
    }
}
