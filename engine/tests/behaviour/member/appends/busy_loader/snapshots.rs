//! The snapshots of a loader under load, and the pause between them.

use super::*;

/// A snapshot is due after each commit. It takes as long as its rename.
fn with_slow_snapshots(rename_ms: u64) -> Busy {
    with_slow_snapshots_and(rename_ms, |_| {})
}

fn with_slow_snapshots_and(rename_ms: u64, more: impl FnOnce(&mut LogConfig)) -> Busy {
    let place = Place::simulated(1, Latency::Of(Op::Rename, rename_ms * 1000, rename_ms * 1000));
    let (node, leadership) = only_leader(&place, |options| {
        options.snapshot_every_bytes = 1000;
        more(options);
    });
    Busy { place, node, leadership }
}

#[test]
fn a_snapshot_on_request_has_what_was_committed_during_the_rest() {
    let busy = Busy::new();
    let end = busy.commit_during_rest();

    assert_eq!(busy.place.run(busy.node.loader().write_snapshot()).unwrap().id.end_offset, end);
}

#[test]
fn the_last_snapshots_wait_for_what_was_committed_during_the_rest() {
    let busy = Busy::new();
    let end = busy.commit_during_rest();

    busy.place.run(busy.node.loader().finish_snapshots());
    assert_eq!(busy.loaded_end(), end);
}

#[test]
fn the_last_snapshots_do_not_wait_for_a_loader_that_repeats_a_read() {
    let (busy, reads) = with_reads();
    let end = busy.commit_during_rest();
    reads.fail_with(NO_MEMORY);
    busy.pause(500);

    assert!(busy.node.loader().finish_snapshots().now_or_never().is_some());
    assert!(busy.loaded_end() < end);
}

// During an import, the log only grew: each image came too late for the gap between two transactions.
#[test]
fn snapshots_are_written_between_transactions_although_nobody_asks_for_an_image() {
    for (latency, gap_ms) in
        [(SLOW_READS, 15), (Latency::Between(100, 200), 2), (Latency::Of(Op::Sync, 3_000, 5_000), 0)]
    {
        let (busy, mut snapshots) = (Busy::on(Place::simulated(1, latency)), BTreeSet::new());
        for _ in 0..200 {
            busy.commit_and_pause(60, gap_ms);
            snapshots.extend(busy.newest_snapshot());
        }
        assert!(snapshots.len() > 3, "{gap_ms} ms: {snapshots:?}");
    }
}

// It counted as a failed write, after which no snapshot began for a minute.
#[test]
fn a_snapshot_on_request_during_a_transaction_does_not_delay_the_next_one() {
    let busy = Busy::on(Place::simulated(1, Latency::Of(Op::Sync, 5_000, 5_000)));
    let (loader, begin) = (busy.node.loader(), queued_end(&busy.leadership));

    // These records need two syncs, and make a snapshot due.
    let record = config(0, "a", Some(&"x".repeat(20_000)));
    let commit = busy.leadership.append(vec![decode(&record); 6 * MANY]).unwrap();
    busy.place.run(loader.replayed(begin + 2)).unwrap();
    let refusal = busy.place.run(loader.write_snapshot()).unwrap_err();

    let end = busy.place.run(commit.committed()).unwrap();
    busy.pause(1_000);
    assert_eq!(busy.node.unchecked_log().latest_snapshot().unwrap().end_offset, end);
    assert_eq!(refusal.kind(), ErrorKind::Refused);
}

#[test]
fn a_transaction_directly_after_a_snapshot_needs_no_other_one() {
    let busy = Busy::new();
    busy.commit_and_pause(1, 200);
    let first = busy.place.run(busy.node.loader().write_snapshot()).unwrap().id;

    busy.commit_and_pause(MANY, 200);
    busy.place.run(busy.node.loader().finish_snapshots());
    assert_eq!(busy.node.unchecked_log().latest_snapshot(), Some(first));
}

#[test]
fn at_a_usual_rate_each_snapshot_is_written_when_it_is_due() {
    let busy = with_slow_snapshots(10);
    for _ in 0..20 {
        let end = busy.commit_and_pause(1, 11);
        assert_eq!(busy.newest_snapshot(), Some(end));
        busy.pause(100);
    }
}

#[test]
fn in_a_burst_snapshots_take_a_tenth_of_the_time_and_one_follows_its_end() {
    let (busy, mut snapshots) = (with_slow_snapshots(50), BTreeSet::new());
    for _ in 0..1000 {
        busy.commit_and_pause(1, 5);
        snapshots.extend(busy.newest_snapshot());
    }
    assert!((9..=12).contains(&snapshots.len()), "{snapshots:?}");

    busy.pause(600);
    assert_eq!(busy.newest_snapshot(), Some(queued_end(&busy.leadership)));
}

#[test]
fn the_last_snapshot_of_a_program_does_not_wait_for_the_pause() {
    let busy = with_slow_snapshots(50);
    let [first, last] = [(); 2].map(|()| busy.commit_and_pause(1, 100));
    assert_eq!(busy.newest_snapshot(), Some(first));

    busy.place.run(busy.node.loader().finish_snapshots());
    assert_eq!(busy.newest_snapshot(), Some(last));
}

#[test]
fn a_snapshot_that_is_due_by_its_age_does_not_wait_for_the_pause() {
    let busy = with_slow_snapshots_and(2_000, |options| options.snapshot_every_ms = 5_000);
    busy.commit_and_pause(1, 6_000);

    let end = busy.commit_and_pause(1, 3_000);
    assert_eq!(busy.newest_snapshot(), Some(end));
}

// The records of one pause filled the disk. No snapshot fitted any more, so it stayed full.
#[test]
fn the_pause_ends_before_its_records_fill_the_disk() {
    let busy = with_slow_snapshots_and(200, |options| {
        (options.segment_bytes_max, options.batch_bytes_max) = (200_000, 100_000);
        (options.retention_bytes, options.clean_every_ms) = (Some(100_000), 100);
        options.disk_free_bytes_min = 64_000;
    });
    busy.place.set_capacity(3_000_000);

    // Each append would fail on a full disk.
    let [.., end] = [(); 500].map(|()| busy.commit_and_pause(1, 10));
    busy.pause(5_000);
    assert_eq!(busy.newest_snapshot(), Some(end));
}

#[test]
fn a_snapshot_on_request_begins_no_pause() {
    let busy = with_slow_snapshots_and(50, |options| options.snapshot_every_bytes = 30_000);
    busy.commit_and_pause(1, 100);
    busy.place.run(busy.node.loader().write_snapshot()).unwrap();

    let end = busy.commit_and_pause(2, 60);
    assert_eq!(busy.newest_snapshot(), Some(end));
}

#[test]
fn a_very_slow_snapshot_delays_the_next_one_by_at_most_a_minute() {
    let busy = with_slow_snapshots(20_000);
    busy.commit_and_pause(1, 21_000);

    let end = busy.commit_and_pause(1, 81_000);
    assert_eq!(busy.newest_snapshot(), Some(end));
}
