//! A program that stores batches inside the records of a log of `open_alone`, as a mirror does, and the kills of that program.
//!
//! A write of 1 MB takes long enough that a kill can end it in the middle. The torn record then has valid batches that could
//! continue the log.

use super::chain;
use kraftlog::bare_log::Replayed;
use kraftlog::codecs::batch::patch_offset_and_epoch;
use kraftlog::io::rt::block_on;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, OpenReport};
use kraftlog_tests::support::big_batch;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

const WRITER_DIR: &str = "KRAFTLOG_NESTED_WRITER_DIR";
const RECORD_BYTES: usize = 1 << 20;

/// If this process is the writer, it appends until it is killed. Its test must have the name `nested_writer`.
pub(crate) fn write_if_asked() {
    let Some(dir) = std::env::var_os(WRITER_DIR) else { return };
    let (log, _) = open(Path::new(&dir), "the writer");

    // The test harness has begun a line.
    println!();
    loop {
        let (epoch, offset) = (log.last_epoch(), log.end_offset());
        let ticket = log.append_records(epoch, [record(offset, epoch)]).expect("the queue is empty");
        println!("queued");

        let appended = ticket.durable_blocking().expect("the disk is sound");
        println!("acknowledged {}", appended.end());
    }
}

/// Starts the writer, and kills it soon after it has queued a record. Returns the last end offset that it has acknowledged.
pub(crate) fn kill_writer(dir: &Path, random: &mut fastrand::Rng) -> Offset {
    let mut writer = Command::new(std::env::current_exe().expect("this test"))
        .args(["--exact", "nested_writer", "--nocapture", "--test-threads=1"])
        .env(WRITER_DIR, dir)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the writer starts");
    let output = BufReader::new(writer.stdout.take().expect("a pipe"));

    let (mut appends_left, mut end) = (random.i32(2..6), Offset::ZERO);
    for line in output.lines().map(|line| line.expect("the pipe can be read")) {
        if let Some(offset) = line.strip_prefix("acknowledged ") {
            end = Offset(offset.parse().expect("an offset"));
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

/// Opens the log, checks each record from `start` on, and frees them. Returns the next start, and the report of the open.
pub(crate) fn check_and_free(
    dir: &Path,
    start: Offset,
    acknowledged: Offset,
    context: &str,
) -> (Offset, OpenReport) {
    let (log, report) = open(dir, context);
    let (mut replay, mut next) = (log.replay(None), start);

    loop {
        match block_on(replay.next()).expect("the log is sound") {
            Replayed::Batch(batch) => {
                let expected = record(next, Epoch(batch.header().leader_epoch));
                for found in batch.records().expect("a plain batch").map(|found| found.expect("a record")) {
                    assert!(
                        found.offset == next.0 && found.payload() == expected,
                        "another record at offset {next}; {context}"
                    );
                    next = next + 1;
                }
            }
            Replayed::CaughtUp(_) => break,
            _ => {}
        }
    }
    assert!(next >= acknowledged, "the log ends at {next}, but {acknowledged} was acknowledged; {context}");

    assert_eq!(block_on(log.free_before(next)).expect("the disk has space"), next, "{context}");
    log.close_blocking().expect("the log closes");
    (next, report)
}

fn open(dir: &Path, context: &str) -> (MetadataLog, OpenReport) {
    block_on(MetadataLog::open_alone(dir, LogConfig::for_own_records()))
        .unwrap_or_else(|error| panic!("the log does not open: {}; {context}", chain(&error)))
}

/// Batches with the epoch of the log, and with offsets from that of this record on.
fn record(offset: Offset, epoch: Epoch) -> Vec<u8> {
    let batch = big_batch(0, 0, 1000);
    let mut record = batch.repeat(RECORD_BYTES / batch.len());

    for (inner, base) in record.chunks_mut(batch.len()).zip(offset.0..) {
        patch_offset_and_epoch(inner, base, epoch.0);
    }
    record
}
