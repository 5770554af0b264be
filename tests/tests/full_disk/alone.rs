//! A log of `open_alone` on a full disk: it opens, reads, and frees, again and again.

use crate::support::loop_disk::{Mounted, NotRun, make_ext4, make_xfs};
use kraftlog::bare_log::{AppendError, MetadataLog, Replayed};
use kraftlog::io::rt::block_on;
use kraftlog::{LogConfig, Offset};
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

/// What the tests leave to the log.
const FREE_BYTES: u64 = 6 << 20;

fn open(disk: &Path) -> MetadataLog {
    let mut config = LogConfig::for_own_records();
    config.segment_bytes_max = 1 << 20;
    let opened = block_on(MetadataLog::open_alone(&disk.join("log"), config));
    opened.unwrap_or_else(|error| panic!("{error:#}")).0
}

fn append_until_full(log: &MetadataLog) {
    for bytes in [100_000, 3_000] {
        let error = loop {
            if let Err(error) = log.append_records_and_wait(log.last_epoch(), [vec![7; bytes]]) {
                break error;
            }
        };
        assert!(matches!(error, AppendError::NoSpace { .. }), "{error}");
    }
}

/// As another program, which takes each block that is free.
fn take_the_rest(mut other: &File) {
    for bytes in [1 << 16, 1 << 10] {
        while other.write_all(&vec![1; bytes]).is_ok() {}
    }
    other.sync_all().expect("a sync");
}

fn replayed(log: &MetadataLog) -> i64 {
    let (mut replay, mut records) = (log.replay(Some(log.start_offset())), 0);
    while let Replayed::Batch(batch) = replay.next_blocking().expect("a replay") {
        records += i64::from(batch.header().records_count);
    }
    records
}

fn free(log: &MetadataLog, offset: Offset) {
    let start = block_on(log.free_before(offset)).unwrap_or_else(|error| panic!("{offset}: {error:#}"));
    assert_eq!(start, offset);
}

/// "My consumer stalled, and the log filled its disk. Then it could neither free records nor open."
fn fill_and_drain(mounted: &Mounted) {
    let disk = mounted.at();
    let ballast = File::create(disk.join("ballast")).expect("a file");
    let space = rustix::fs::statvfs(disk).expect("the free space");
    let ballast_bytes = space.f_bavail * space.f_frsize - FREE_BYTES;
    rustix::fs::fallocate(&ballast, rustix::fs::FallocateFlags::empty(), 0, ballast_bytes).expect("ballast");

    let mut log = open(disk);
    for round in 0..3 {
        let other = File::create(disk.join("other")).expect("a file");
        append_until_full(&log);
        let end = log.end_offset();
        assert!(end.0 - log.start_offset().0 > 20, "round {round} ends at {end}");

        // These steps remove no segment, so they bring no space.
        for _ in 0..8 {
            let start = log.start_offset() + 1;
            take_the_rest(&other);
            free(&log, start);

            take_the_rest(&other);
            log.close_blocking().expect("a close");
            take_the_rest(&other);
            log = open(disk);
            assert_eq!((log.start_offset(), log.end_offset()), (start, end));
            assert_eq!(replayed(&log), end.0 - start.0);
        }

        free(&log, end);
        log.append_records_and_wait(log.last_epoch(), ["there is room again"]).expect("an append");
        drop(other);
        fs::remove_file(disk.join("other")).expect("a removal");
    }
    log.close_blocking().expect("a close");
}

fn run(mount: fn(&Path, &Path) -> Result<Mounted, NotRun>) {
    let place = tempfile::tempdir().expect("a temporary directory");
    match mount(&place.path().join("disk.img"), &place.path().join("disk")) {
        Ok(mounted) => fill_and_drain(&mounted),
        Err(reason) => kraftlog_not_run::not_run!("{reason}"),
    }
}

#[test]
fn a_log_that_is_alone_drains_on_a_full_tmpfs() {
    run(|_, at| Mounted::tmpfs(8 << 10, at));
}

#[test]
fn a_log_that_is_alone_drains_on_a_full_ext4() {
    run(|image, at| make_ext4(image, 16).and_then(|()| Mounted::ext4(image, at, "data=ordered")));
}

#[test]
fn a_log_that_is_alone_drains_on_a_full_xfs() {
    run(|image, at| make_xfs(image).and_then(|()| Mounted::xfs(image, at)));
}
