//! A WAL on a full disk: it opens, reads, saves its state, and purges, again and again.

use crate::support::loop_disk::{Mounted, NotRun, make_ext4, make_xfs};
use kraftlog::bare_log::AppendError;
use kraftlog::io::rt::block_on;
use kraftlog::wal::WalOptions;
use kraftlog::{ErrorKind, Wal};
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

/// What the tests leave to the log.
const FREE_BYTES: u64 = 6 << 20;

fn open(disk: &Path) -> Wal {
    let mut options = WalOptions::default();
    options.segment_bytes_max = 1 << 20;
    block_on(options.open(disk.join("log"))).unwrap_or_else(|error| panic!("{error:#}"))
}

fn append_until_full(wal: &Wal) {
    for bytes in [100_000, 3_000] {
        let error = loop {
            if let Err(error) = wal.append_blocking([vec![7; bytes]]) {
                break error;
            }
        };
        assert!(matches!(error.downcast_ref(), Some(AppendError::NoSpace { .. })), "{error:#}");
        assert_eq!(error.kind(), ErrorKind::Retry);
    }
}

/// As another program, which takes each block that is free.
fn take_the_rest(mut other: &File) {
    for bytes in [1 << 16, 1 << 10] {
        while other.write_all(&vec![1; bytes]).is_ok() {}
    }
    other.sync_all().expect("a sync");
}

fn replayed(wal: &Wal) -> u64 {
    let (offsets, mut count) = (wal.offsets(), 0);
    let mut records = wal.records_from(offsets.start).until(offsets.end);
    while block_on(records.next()).transpose().expect("a record").is_some() {
        count += 1;
    }
    count
}

fn purge(wal: &Wal, offset: u64) {
    let start = block_on(wal.purge_before(offset)).unwrap_or_else(|error| panic!("{offset}: {error:#}"));
    assert_eq!(start, offset);
}

/// "My consumer stalled, and the log filled its disk. Then it could neither free records nor open."
fn fill_and_drain(mounted: &Mounted) {
    let disk = mounted.at();
    let ballast = File::create(disk.join("ballast")).expect("a file");
    let space = rustix::fs::statvfs(disk).expect("the free space");
    let ballast_bytes = space.f_bavail * space.f_frsize - FREE_BYTES;
    rustix::fs::fallocate(&ballast, rustix::fs::FallocateFlags::empty(), 0, ballast_bytes).expect("ballast");

    let mut wal = open(disk);
    for round in 0..3 {
        let other = File::create(disk.join("other")).expect("a file");
        append_until_full(&wal);
        let end = wal.offsets().end;
        assert!(end - wal.offsets().start > 20, "round {round} ends at {end}");

        // These steps remove no segment, so they bring no space.
        for _ in 0..8 {
            let start = wal.offsets().start + 1;
            take_the_rest(&other);
            block_on(wal.save_state(start.to_be_bytes())).expect("the state is saved");
            take_the_rest(&other);
            purge(&wal, start);

            take_the_rest(&other);
            block_on(wal.close()).expect("a close");
            take_the_rest(&other);
            wal = open(disk);
            assert_eq!(wal.offsets(), start..end);
            assert_eq!(wal.state().as_deref(), Some(&start.to_be_bytes()[..]));
            assert_eq!(replayed(&wal), end - start);
        }

        purge(&wal, end);
        wal.append_blocking(["there is room again"]).expect("an append");
        drop(other);
        fs::remove_file(disk.join("other")).expect("a removal");
    }
    block_on(wal.close()).expect("a close");
}

fn run(mount: fn(&Path, &Path) -> Result<Mounted, NotRun>) {
    let place = tempfile::tempdir().expect("a temporary directory");
    match mount(&place.path().join("disk.img"), &place.path().join("disk")) {
        Ok(mounted) => fill_and_drain(&mounted),
        Err(reason) => kraftlog_not_run::not_run!("{reason}"),
    }
}

#[test]
fn a_wal_drains_on_a_full_tmpfs() {
    run(|_, at| Mounted::tmpfs(8 << 10, at));
}

#[test]
fn a_wal_drains_on_a_full_ext4() {
    run(|image, at| make_ext4(image, 16).and_then(|()| Mounted::ext4(image, at, "data=ordered")));
}

#[test]
fn a_wal_drains_on_a_full_xfs() {
    run(|image, at| make_xfs(image).and_then(|()| Mounted::xfs(image, at)));
}
