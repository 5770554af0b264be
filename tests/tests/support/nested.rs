//! A program that stores batches inside the records of a WAL, as a mirror does, and the kills of that program.
//!
//! A write of 1 MB takes long enough that a kill can end it in the middle. The torn record then has valid batches that could
//! continue the log.

use super::chain;
use kraftlog::bare_log::MetadataDir;
use kraftlog::codecs::batch::patch_offset_and_epoch;
use kraftlog::io::{BackendChoice, rt::block_on};
use kraftlog::wal::WalOptions;
use kraftlog::{OpenReport, Wal};
use kraftlog_tests::support::big_batch;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

const WRITER_DIR: &str = "KRAFTLOG_NESTED_WRITER_DIR";
const RECORD_BYTES: usize = 1 << 20;
/// The epoch of each batch of a new WAL.
const EPOCH: i32 = 1;

/// If this process is the writer, it appends until it is killed. Its test must have the name `nested_writer`.
pub(crate) fn write_if_asked() {
    let Some(dir) = std::env::var_os(WRITER_DIR) else { return };
    let (wal, _) = open(Path::new(&dir), "the writer");

    // The test harness has begun a line.
    println!();
    loop {
        let ticket = block_on(wal.submit([record(wal.offsets().end)])).expect("the queue is empty");
        println!("queued");

        block_on(ticket.durable()).expect("the disk is sound");
        println!("acknowledged {}", ticket.range().end);
    }
}

/// Starts the writer, and kills it soon after it has queued a record. Returns the last end offset that it has acknowledged.
pub(crate) fn kill_writer(dir: &Path, random: &mut fastrand::Rng) -> u64 {
    let mut writer = Command::new(std::env::current_exe().expect("this test"))
        .args(["--exact", "nested_writer", "--nocapture", "--test-threads=1"])
        .env(WRITER_DIR, dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the writer starts");
    let output = BufReader::new(writer.stdout.take().expect("a pipe"));

    let (mut appends_left, mut end) = (random.i32(2..6), 0);
    for line in output.lines().map(|line| line.expect("the pipe can be read")) {
        if let Some(offset) = line.strip_prefix("acknowledged ") {
            end = offset.parse().expect("an offset");
        } else if line == "queued" {
            appends_left -= 1;
            if appends_left == 0 {
                std::thread::sleep(Duration::from_micros(random.u64(..600)));
                writer.kill().expect("SIGKILL");
            }
        }
    }

    let status = writer.wait().expect("it has ended");
    assert!(appends_left <= 0, "the writer has ended by itself: {status}");
    end
}

/// Opens the WAL, checks each record from `start` on, and purges them. Returns the next start, and the report of the open.
pub(crate) fn check_and_purge(dir: &Path, start: u64, acknowledged: u64, context: &str) -> (u64, OpenReport) {
    let (wal, report) = open(dir, context);
    let end = wal.offsets().end;
    assert_eq!(wal.offsets().start, start, "{context}");
    assert!(end >= acknowledged, "the log ends at {end}, but {acknowledged} was acknowledged; {context}");

    let mut records = wal.records_from(start);
    for offset in start..end {
        let found = block_on(records.next()).expect("the WAL is open").expect("the log is sound");
        let is_right = found.offset == offset && found.bytes == record(offset);
        assert!(is_right, "another record at offset {offset}; {context}");
    }

    assert_eq!(block_on(wal.purge_before(end)).expect("the disk has space"), end, "{context}");
    block_on(wal.close()).expect("the log closes");
    (end, report)
}

fn open(dir: &Path, context: &str) -> (Wal, OpenReport) {
    let locked = block_on(MetadataDir::open(dir, BackendChoice::Auto)).expect("the directory is free");
    block_on(WalOptions::default().open_in(locked))
        .unwrap_or_else(|error| panic!("the log does not open: {}; {context}", chain(&error)))
}

/// Batches with the epoch of the log, and with offsets from that of this record on.
fn record(offset: u64) -> Vec<u8> {
    let batch = big_batch(0, 0, 1000);
    let mut record = batch.repeat(RECORD_BYTES / batch.len());

    for (inner, base) in record.chunks_mut(batch.len()).zip(offset.cast_signed()..) {
        patch_offset_and_epoch(inner, base, EPOCH);
    }
    record
}
