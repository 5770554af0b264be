//! The last batches of a log that was not closed: open removes only what a crash can leave, and Kafka misreads nothing of that.

use crate::support::batch;
use crate::support::sim_node::{disks_during, machine, part, state, try_open};
use kraftlog::bare_log::{Evidence, OpenError};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, Preallocation};
use kraftlog_codecs::batch::{Batch, BatchBuilder, BatchHeader, BatchOptions};
use kraftlog_io::sim::{AllCrashes, Latency, Machine, SimDisk};
use std::ops::Range;
use std::time::Duration;

const SEGMENT: &str = "00000000000000000000.log";
const SECTOR: usize = 512;

fn config() -> LogConfig {
    let mut config = LogConfig::default();
    config.check_records = false;
    // A short reserve keeps the file small, which thousands of opens copy.
    config.preallocation = Preallocation::Extend(4096);
    config
}

/// A running log that has a vote, as that of a quorum does.
struct Node {
    machine: Machine,
    log: MetadataLog,
}

impl Node {
    fn with(config: LogConfig) -> Node {
        let machine = machine(Latency::None);
        let (log, _) = machine.block_on(try_open(&machine, config)).unwrap();
        let node = Node { machine, log };
        node.lead(1);
        node
    }

    fn new() -> Node {
        Node::with(config())
    }

    fn lead(&self, epoch: i32) {
        self.machine.block_on(async {
            self.log.quorum_state().write(&state(epoch, Some(1), None)).await.unwrap();
            self.log.initialize_leader_epoch(Epoch(epoch)).await.unwrap();
        });
    }

    /// Returns the place of the batch in the first segment.
    fn append(&self, batch: Vec<u8>) -> Range<usize> {
        let (start, len) = (self.data_end(), batch.len());
        let ticket = self.log.append_as_leader(self.log.last_epoch(), batch).unwrap();
        self.machine.block_on(ticket.durable()).unwrap();
        start..start + len
    }

    /// Appends a batch after which the sector has so many free bytes.
    fn leave_in_sector(&self, bytes: usize) {
        let end = self.data_end();
        let mut fillers = (200..).map(|len| record(&vec![7; len]));
        self.append(fillers.find(|filler| (end + filler.len() + bytes).is_multiple_of(SECTOR)).unwrap());
    }

    fn segment(&self) -> Vec<u8> {
        self.machine.disk().read(&part(SEGMENT)).unwrap()
    }

    fn data_end(&self) -> usize {
        let (bytes, mut end) = (self.segment(), 0);
        while let Ok(header) = BatchHeader::parse(&bytes[end..]) {
            end += header.size();
        }
        end
    }

    fn rest(&self, time: Duration) {
        self.machine.block_on(self.machine.rt().sleep(time));
    }

    /// The end of the log after a kill and this change of the segment.
    fn open_after(&self, change: impl FnOnce(&mut Vec<u8>)) -> Result<Offset, OpenError> {
        let (disk, mut bytes) = (self.machine.disk().fork(1), self.segment());
        change(&mut bytes);
        disk.write(&part(SEGMENT), &bytes).unwrap();
        open(disk)
    }
}

/// A refusal must change nothing.
fn open(disk: SimDisk) -> Result<Offset, OpenError> {
    let before = disk.files();
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let opened = machine.block_on(try_open(&machine, config())).map(|(log, _)| log.end_offset());
    assert!(opened.is_ok() || machine.disk().files() == before, "{opened:?} has changed a file");
    opened
}

fn record(value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(0, 1, 1_700_000_000_000));
    builder.append(None, value).unwrap();
    builder.finish();
    bytes
}

/// A value with batches that could continue the log.
fn batches() -> Vec<u8> {
    (0..40).flat_map(|number| batch(2 + number, 1, 1)).collect()
}

#[test]
fn no_wrong_bit_removes_the_last_batch() {
    let with_zeros = [vec![3; 40], vec![0; 1100]].concat();
    for value in [b"withdraw 70".to_vec(), with_zeros, batches()] {
        let node = Node::new();
        node.leave_in_sector(100);
        let last = node.append(record(&value));

        let of_header = 0..61 * 8;
        for bit in of_header.chain((61 * 8..last.len() * 8).rev().step_by(1 + last.len() / 16)) {
            let opened = node.open_after(|bytes| bytes[last.start + bit / 8] ^= 1 << (bit % 8));
            assert!(opened.is_err(), "bit {bit} of {} bytes: {opened:?}", last.len());
        }
    }
}

#[test]
fn a_wrong_byte_is_damage_also_if_the_last_sector_has_only_the_zero_that_ends_the_batch() {
    let (node, last) = (Node::new(), record(&[5; 100]));
    node.leave_in_sector(last.len() - 1);
    let last = node.append(last);

    let opened = node.open_after(|bytes| bytes[last.end - 20] = 0xfa);
    assert!(matches!(opened, Err(OpenError::CorruptBatch { offset: Offset(1), .. })), "{opened:?}");
}

#[test]
fn a_batch_without_its_last_sector_is_torn_however_few_bytes_it_has_there() {
    for lost in 2..8 {
        let (node, last) = (Node::new(), record(&[5; 100]));
        node.leave_in_sector(last.len() - lost);
        let last = node.append(last);

        assert_eq!(node.open_after(|bytes| bytes[last.end - lost..].fill(0)).unwrap(), Offset(1), "{lost}");
    }
}

#[test]
fn batches_inside_of_a_torn_record_prove_nothing() {
    let node = Node::new();
    node.leave_in_sector(300);
    let last = node.append(record(&batches()));

    for cut in (last.start + 1..last.end - 8).step_by(37) {
        assert_eq!(node.open_after(|bytes| bytes.truncate(cut)).unwrap(), Offset(1), "cut at {cut}");
        assert_eq!(node.open_after(|bytes| bytes[cut..].fill(0)).unwrap(), Offset(1), "zeros from {cut}");
    }
    for sector in last.start / SECTOR..last.end / SECTOR {
        let lost = last.start.max(sector * SECTOR)..(sector + 1) * SECTOR;
        assert_eq!(node.open_after(|bytes| bytes[lost].fill(0)).unwrap(), Offset(1), "sector {sector}");
    }
}

/// For each torn batch, some content of its lost sector has this effect.
#[test]
fn a_lost_sector_is_torn_also_if_one_bit_would_explain_the_crc() {
    let node = Node::new();
    node.leave_in_sector(SECTOR);
    let last = node.append(record(&[5; 2000]));

    let mut with_zeros = [5; 2000];
    with_zeros[300..1300].fill(0);
    let mut lookalike = record(&with_zeros);
    lookalike[100] ^= 1;
    let opened = node.open_after(|bytes| bytes[last.start + 16..last.end].copy_from_slice(&lookalike[16..]));
    assert_eq!(opened.unwrap(), Offset(1));
}

#[test]
fn a_sector_that_was_durable_for_two_seconds_is_noticed() {
    for is_idle in [true, false] {
        let node = Node::new();
        node.append(record(&[1; 10_000]));
        let old = node.append(record(&[2; 1500]));
        for _ in 0..5 {
            node.rest(Duration::from_millis(400));
            if !is_idle {
                node.append(record(b"more"));
            }
        }

        let sector = old.start.next_multiple_of(SECTOR);
        match node.open_after(|bytes| bytes[sector..sector + SECTOR].fill(0)) {
            // Open does not read so far back. A read finds the damage.
            Ok(end) => assert_eq!(end, node.log.end_offset()),
            Err(error) => assert_eq!(error.kind(), kraftlog::ErrorKind::Corrupt),
        }
    }
}

#[test]
fn an_idle_log_writes_nothing_and_its_next_append_only_the_segment() {
    let node = Node::new();
    node.append(record(b"first"));
    node.rest(Duration::from_millis(1100));

    let steps = node.machine.disk().steps();
    node.rest(Duration::from_secs(3600));
    assert_eq!(node.machine.disk().steps(), steps);

    let recorded = node.machine.disk().read(&part("kraftlog.state"));
    node.append(record(b"other"));
    assert_eq!(node.machine.disk().read(&part("kraftlog.state")), recorded);
}

#[test]
fn the_append_of_a_client_that_borrows_the_lane_is_recorded_too() {
    let node = Node::new();
    for end in 1..=3 {
        node.machine.block_on(node.log.append_and_wait_as_task(Epoch(1), record(b"blocking"))).unwrap();
        node.rest(Duration::from_millis(1100));

        let recorded = node.machine.disk().read(&part("kraftlog.state")).unwrap();
        assert!(String::from_utf8(recorded).unwrap().contains(&format!("\ndurable {end}\n")));
    }
}

#[test]
fn a_wrong_epoch_is_refused_also_if_the_vote_allows_it() {
    for (begins_epoch, wrong) in [(false, 4), (true, 2), (true, 4)] {
        let node = Node::new();
        node.append(record(b"first"));
        node.lead(3);
        if !begins_epoch {
            node.append(record(b"begin"));
        }
        let last = node.append(record(b"other"));
        node.machine.block_on(node.log.quorum_state().write(&state(9, None, None))).unwrap();

        let opened = node.open_after(|bytes| bytes[last.start + 15] = wrong);
        assert!(matches!(opened, Err(OpenError::WrongEpoch { expected: Epoch(3), .. })), "{opened:?}");
    }
}

#[test]
fn without_the_state_file_a_data_batch_cannot_raise_the_epoch_above_the_vote() {
    let node = Node::new();
    node.append(record(b"first"));
    let last = node.append(record(b"other"));
    node.machine.disk().remove_file(&part("kraftlog.state")).unwrap();

    assert_eq!(node.open_after(|_| {}).unwrap(), Offset(2));
    let opened = node.open_after(|bytes| bytes[last.start + 14] ^= 1);
    assert!(matches!(opened, Err(OpenError::WrongEpoch { found: Epoch(257), .. })), "{opened:?}");
}

/// The disk before each step of a truncation that removes epoch 3, as long as it has the one batch of that epoch.
fn disks_of_a_truncation(node: &Node) -> (Vec<SimDisk>, Range<usize>) {
    node.append(record(b"first"));
    node.lead(3);
    let last = node.append(record(b"other"));
    node.log.resign();

    let truncate = || _ = node.machine.block_on(node.log.truncate_to(Offset(1))).unwrap();
    let mut disks = disks_during(&node.machine, truncate);
    disks.retain(|disk| disk.read(&part(SEGMENT)).unwrap().len() >= last.end);

    let state = disks.last().unwrap().read(&part("kraftlog.state")).unwrap();
    assert!(String::from_utf8(state).unwrap().contains("\nshortened true\n"));
    (disks, last)
}

#[test]
fn an_interrupted_truncation_opens_with_older_copies_of_the_vote_and_the_epochs() {
    let node = Node::new();
    let paths = ["quorum-state", "leader-epoch-checkpoint"].map(part);
    let older = paths.clone().map(|path| node.machine.disk().read(&path).unwrap());

    for disk in disks_of_a_truncation(&node).0 {
        for (path, bytes) in paths.iter().zip(&older) {
            disk.write(path, bytes).unwrap();
        }
        assert_eq!(open(disk).unwrap(), Offset(2));
    }
}

#[test]
fn a_wrong_epoch_is_refused_also_after_an_interrupted_truncation() {
    let (disks, last) = disks_of_a_truncation(&Node::new());
    for disk in disks {
        let mut bytes = disk.read(&part(SEGMENT)).unwrap();
        bytes[last.start + 15] ^= 1;
        disk.write(&part(SEGMENT), &bytes).unwrap();

        let opened = open(disk);
        assert!(matches!(opened, Err(OpenError::WrongEpoch { expected: Epoch(3), .. })), "{opened:?}");
    }
}

#[test]
fn a_new_segment_that_has_vanished_is_noticed() {
    let mut config = config();
    (config.segment_bytes_max, config.batch_bytes_max) = (1000, 1000);
    let node = Node::with(config);
    node.append(record(&[1; 600]));
    node.append(record(&[2; 600]));

    let disk = node.machine.disk().fork(1);
    disk.remove_file(&part("00000000000000000001.log")).unwrap();
    let opened = open(disk);
    assert!(matches!(opened, Err(OpenError::LostRecords { evidence: Evidence::Segment, .. })), "{opened:?}");
}

/// No power cut during `work` may leave a valid batch at `position` whose base offset is not 1.
fn assert_no_wrong_base_offset(node: &Node, position: usize, work: impl FnOnce()) {
    let mut results = 0;
    for disk in disks_during(&node.machine, work) {
        let mut walk = AllCrashes::default();
        while let Some(after) = disk.next_crash(&mut walk, 1) {
            let bytes = after.read(&part(SEGMENT)).unwrap();
            let left = &bytes[position.min(bytes.len())..];
            let whole = BatchHeader::frame(left).ok().and_then(|size| left.get(..size));
            if let Some(batch) = whole.and_then(|bytes| Batch::check(bytes).ok()) {
                assert_eq!(batch.header().base_offset, 1, "at byte {position}");
            }
            open(after).unwrap();
            results += 1;
        }
    }
    assert!(results > 2, "{results} results");
}

#[test]
fn no_power_cut_in_an_append_or_a_truncation_leaves_a_valid_batch_with_a_wrong_base_offset() {
    for bytes in 7..=12 {
        let node = Node::new();
        node.leave_in_sector(bytes);
        let position = node.data_end();

        assert_no_wrong_base_offset(&node, position, || _ = node.append(record(b"orders")));
        node.log.resign();
        let truncate = || _ = node.machine.block_on(node.log.truncate_to(Offset(1))).unwrap();
        assert_no_wrong_base_offset(&node, position, truncate);
    }
}
