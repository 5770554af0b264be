//! Allocations of appends and replays: their number does not depend on the number of records.
//!
//! All lanes run on the thread of the test, so that their allocations are counted too.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]

use allocation_counter::measure;
use kraftlog::bare_log::Replayed;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::{MetadataLog, SnapshotId};
use kraftlog_benches::bootstrap;
use kraftlog_benches::input::{Records, batch_of};
use kraftlog_benches::one_thread::{EPOCH, open_log};
use kraftlog_codecs::batch::Batch;
use kraftlog_codecs::metadata::MetadataRecord;
use kraftlog_io::sim::Machine;
use std::hint::black_box;
use tempfile::TempDir;

/// Allocations of an append that is a group alone: the answer and its list of tasks, the lists of batches and of buffers, the count of
/// owners of its bytes, the step that publishes it, a future for the call of the disk, and sometimes one for the preparation.
const ALONE: usize = 8;
/// Allocations of a large append in a group: the answer, the list of batches, and the count of owners. A small one has none.
const LARGE_IN_GROUP: usize = 3;
/// Allocations of a larger group: those of one append, the space for the small ones, and the list for the system call.
const PER_GROUP: usize = ALONE + 4;
/// Appends that are counted.
const APPENDS: usize = 256;
/// The log writes zeros ahead in steps of this size, and each one takes up to four calls of the disk.
const ZERO_BYTES: usize = 256 << 10;
const PER_STEP: usize = 4;
/// The log's lists of recent batches and index entries grow now and then.
const GROWTH_MAX: usize = APPENDS / 16;

/// Size of the smallest read in a replay. Each one may allocate a buffer and a future.
const READ_BYTES: u64 = 128 << 10;
/// Allocations at the begin and end of a replay.
const PER_REPLAY: u64 = 40;

/// A log that waits for nothing but its disk.
struct Node {
    machine: Machine,
    log: MetadataLog,
    _dir: TempDir,
}

impl Node {
    fn new() -> Node {
        let dir = TempDir::new().unwrap();
        let machine = Machine::new(1);
        let log = open_log(&machine, dir.path());
        Node { machine, log, _dir: dir }
    }

    /// Appends a batch [`APPENDS`] times, in groups of this size. Returns the number of allocations.
    fn append(&self, batch: &[u8], group: usize) -> usize {
        let mut batches = vec![batch.to_vec(); APPENDS];
        let mut tickets = Vec::with_capacity(group);
        let counted = measure(|| {
            self.machine.block_on(async {
                while !batches.is_empty() {
                    let queued = batches.drain(..group).map(|batch| self.log.append_as_leader(EPOCH, batch));
                    tickets.extend(queued.map(Result::unwrap));
                    for ticket in tickets.drain(..) {
                        ticket.durable().await.unwrap();
                    }
                }
            });
        });
        usize::try_from(counted.count_total).unwrap()
    }

    /// Writes a snapshot of everything that was appended.
    fn write_snapshot(&self, records: &Records) {
        let end_offset = self.log.end_offset();
        self.log.update_high_watermark(end_offset);
        self.machine.block_on(async {
            let id = SnapshotId { end_offset, epoch: EPOCH };
            let mut writer = self.log.create_snapshot(id).await.unwrap();
            for some in records.iter().collect::<Vec<_>>().chunks(1024) {
                writer.append(some).await.unwrap();
            }
            writer.freeze().await.unwrap();
        });
    }

    /// Replays everything, decodes each record, and checks the number of allocations. Returns the number of records.
    fn replay(&self) -> usize {
        let mut replay = self.log.replay(None);
        let (mut records, mut bytes) = (0, 0);
        let counted = measure(|| {
            self.machine.block_on(async {
                loop {
                    match replay.next().await.unwrap() {
                        Replayed::Batch(batch) => {
                            bytes += batch.bytes().len() as u64;
                            for record in batch.records().unwrap() {
                                black_box(&MetadataRecord::decode(record.unwrap().payload()).unwrap());
                                records += 1;
                            }
                        }
                        Replayed::CaughtUp(_) => break,
                        _ => {}
                    }
                }
            });
        });
        let (found, expected) = (counted.count_total, PER_REPLAY + 2 * bytes.div_ceil(READ_BYTES));
        println!("{records} records, {bytes} bytes: {found} allocations");
        assert!(found <= expected, "{found} allocations for {bytes} bytes, expected at most {expected}");
        records
    }
}

#[test]
fn an_append_makes_the_same_few_allocations_for_any_number_of_records() {
    for (bytes, records) in [(400, 2), (32_000, 114)] {
        let batch = batch_of(bytes);
        assert_eq!(Batch::check(&batch).unwrap().header().records_count, records);
        for group in [1, 64] {
            let node = Node::new();
            node.append(&batch, group);
            let found = node.append(&batch, group);
            // The first steps are smaller.
            let zeros = (2 + APPENDS * bytes / ZERO_BYTES) * PER_STEP;
            let each = if bytes > 4096 { LARGE_IN_GROUP } else { 0 };
            let appends =
                if group == 1 { APPENDS * ALONE } else { APPENDS * each + APPENDS / group * PER_GROUP };
            let expected = appends + zeros + GROWTH_MAX;
            println!("{records} records, groups of {group}: {found} allocations for {APPENDS} appends");
            assert!(found <= expected, "{found} allocations, expected at most {expected}");
        }
    }
}

#[test]
fn a_replay_of_a_snapshot_allocates_for_reads_and_not_for_records() {
    let node = Node::new();
    node.append(&batch_of(400), 1);
    let records = Records::topics(16 << 20);
    node.write_snapshot(&records);
    assert_eq!(node.replay(), records.len());
}

#[test]
fn a_replay_of_the_log_allocates_for_reads_and_not_for_records() {
    let node = Node::new();
    node.append(&batch_of(32_000), 64);
    node.log.update_high_watermark(node.log.end_offset());
    assert_eq!(node.replay(), APPENDS * 114);
}

// The leader kept four copies of the checkpoint, with an allocation for each record.
#[test]
fn a_bootstrap_needs_less_memory_than_its_checkpoint_has() {
    const USERS: usize = 400_000;
    let (input, dir) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let (checkpoint, bytes) = bootstrap::write_checkpoint(input.path(), USERS);
    bootstrap::link_checkpoint(&checkpoint, dir.path());

    let machine = Machine::new(1);
    let log = open_log(&machine, dir.path());
    let counted = measure(|| {
        machine.block_on(log.activate(EPOCH, &ReplayedState::new(), 1)).unwrap();
    });

    assert_eq!(log.durable_end().0, USERS as i64 + 3);
    assert!(counted.bytes_max < bytes, "{} bytes for {bytes}", counted.bytes_max);
    assert!(counted.count_total < USERS as u64 / 20, "{} allocations", counted.count_total);
}
