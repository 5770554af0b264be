//! What open does after a disk lost a sector: it truncates an interrupted write, and refuses a log whose
//! acknowledged batches are damaged.

use kraftlog::bare_log::{Isolation, LogError, MetadataDir, OpenError};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, OpenReport, Preallocation};
use kraftlog_codecs::batch::{BatchHeader, CRC_FROM, patch_offset_and_epoch};
use kraftlog_codecs::crc::crc32c;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::ops::Range;
use std::path::Path;

use crate::faults::failed_writes::{machine, open, segment};
use crate::support::{batch, big_batch};

const DIR: &str = "/node";
const SEGMENT: &str = "/node/__cluster_metadata-0/00000000000000000000.log";
const SECTOR: usize = 512;

fn config() -> LogConfig {
    let mut config = LogConfig::default();
    // A short reserve keeps the file small, which thousands of opens copy.
    config.preallocation = Preallocation::Extend(4096);
    config
}

fn try_open(machine: &Machine) -> Result<(MetadataLog, OpenReport), OpenError> {
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
        MetadataLog::open(dir, config()).await
    })
}

fn start(disk: SimDisk) -> Machine {
    Machine::with_disk(disk, Latency::None, 1)
}

fn append(machine: &Machine, log: &MetadataLog, bytes: Vec<u8>) {
    machine.block_on(async { log.append_as_leader(Epoch(1), bytes).unwrap().durable().await }).unwrap();
}

/// A log that leads epoch 1 on an empty disk.
fn new_log() -> (Machine, MetadataLog) {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new(DIR)).unwrap();
    let machine = start(disk);
    let (log, _) = try_open(&machine).unwrap();
    machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
    (machine, log)
}

/// The position of each batch, and the end of the last one.
fn positions(bytes: &[u8]) -> Vec<usize> {
    let mut positions = vec![0];
    let mut end = 0;
    while let Ok(header) = BatchHeader::parse(&bytes[end..]) {
        end += header.size();
        positions.push(end);
    }
    positions
}

/// "The power failed while one small batch was written, and now the node does not start." The batch began
/// a few bytes before the end of a sector, and only that sector was lost: a part of the base offset, which
/// has no checksum, reads as zeros, and the rest of the batch is complete.
#[test]
fn a_batch_whose_base_offset_was_lost_with_its_sector_is_a_torn_write() {
    for records in [1, 300, 70_000] {
        for lost in 1..=17 {
            let (machine, log) = new_log();
            for first in (0..records).step_by(10_000) {
                append(&machine, &log, batch(0, 1, (records - first).min(10_000)));
            }
            let written = positions(&machine.disk().read(Path::new(SEGMENT)).unwrap());
            let end = *written.last().unwrap();
            let mut fillers = (20..2000).map(|len| big_batch(0, 1, len));
            let filler = fillers.find(|filler| (end + filler.len() + lost).is_multiple_of(SECTOR)).unwrap();
            let begin = end + filler.len();
            append(&machine, &log, filler);
            let base = i64::try_from(records).unwrap() + 1;

            let found = machine.disk().fork(1);
            let mut bytes = found.read(Path::new(SEGMENT)).unwrap();
            let mut torn = big_batch(0, 1, 200);
            patch_offset_and_epoch(&mut torn, base, 1);
            bytes.resize(bytes.len().max((begin + 1024).next_multiple_of(4096)), 0);
            bytes[begin + lost..begin + torn.len()].copy_from_slice(&torn[lost..]);
            let is_complete = bytes[begin..begin + torn.len()] == torn;
            found.write(Path::new(SEGMENT), &bytes).unwrap();

            let context = format!("base offset {base}, {lost} bytes lost");
            let (log, report) = try_open(&start(found)).unwrap_or_else(|error| panic!("{context}: {error}"));
            assert_eq!(log.end_offset(), Offset(base + i64::from(is_complete)), "{context}: {report}");
            assert_eq!(report.torn_tail.is_some(), !is_complete, "{context}: {report}");
        }
    }
}

/// The largest group of the log below, as `kraftlog.state` has it: a power of two.
const GROUP_BYTES_MAX: usize = 128;

/// 2,000 groups of one small batch each, all acknowledged; and the same log closed.
fn small_groups() -> (SimDisk, SimDisk) {
    let (machine, log) = new_log();
    for _ in 0..2000 {
        append(&machine, &log, batch(0, 1, 1));
    }
    let running = machine.disk().fork(1);
    machine.block_on(log.close()).unwrap();
    let closed = machine.disk().fork(1);
    (running, closed)
}

/// The damage of each run: every sector all zeros, and every sector without the last write to it.
fn damages(positions: &[usize]) -> impl Iterator<Item = Range<usize>> {
    let end = *positions.last().unwrap();
    let last_write_to = move |sector: &Range<usize>| {
        let last = positions.partition_point(|position| *position < sector.end.min(end)) - 1;
        positions[last].max(sector.start)..sector.end
    };
    let sectors = (0..end).step_by(SECTOR).map(|at| at..at + SECTOR);
    sectors.flat_map(move |sector| [sector.clone(), last_write_to(&sector)])
}

/// Which batch is the first that `damage` changed, if any.
fn first_damaged(good: &[u8], bad: &[u8], positions: &[usize]) -> Option<usize> {
    let changed = good.iter().zip(bad).position(|(good, bad)| good != bad)?;
    Some(positions.partition_point(|position| *position <= changed) - 1)
}

/// Where an error says that the log is damaged.
fn place(error: &OpenError) -> Option<u64> {
    match error {
        OpenError::CorruptBatch { position, .. }
        | OpenError::MisplacedBatch { position, .. }
        | OpenError::LostRecords { position, .. } => Some(*position),
        _ => None,
    }
}

/// "One sector of the disk went bad. The node started without a word, and of 2,000 acknowledged changes
/// four were left."
#[test]
fn a_lost_sector_never_silently_removes_acknowledged_groups() {
    let (running, _) = small_groups();
    let good = running.read(Path::new(SEGMENT)).unwrap();
    let positions = positions(&good);
    let end = *positions.last().unwrap();
    let (mut opened, mut truncated, mut refused) = (0, 0, 0);
    for damage in damages(&positions) {
        let mut bad = good.clone();
        bad[damage.clone()].fill(0);
        let first = first_damaged(&good, &bad, &positions);
        let disk = running.fork(1);
        disk.write(Path::new(SEGMENT), &bad).unwrap();
        match (try_open(&start(disk)), first) {
            (Ok((log, report)), None) => {
                assert_eq!(log.end_offset(), Offset(2000), "{damage:?}: {report}");
                opened += 1;
            }
            (Ok((log, report)), Some(first)) => {
                // Damage that reaches into the last group looks like an interrupted write.
                assert!(damage.end > end - GROUP_BYTES_MAX, "{damage:?}: {report}");
                assert_eq!(log.end_offset(), Offset(i64::try_from(first).unwrap()), "{damage:?}: {report}");
                truncated += 1;
            }
            (Err(error), Some(first)) => {
                assert_eq!(place(&error), Some(positions[first] as u64), "{damage:?}: {error}");
                refused += 1;
            }
            (Err(error), None) => panic!("{damage:?} changed nothing: {error}"),
        }
    }
    println!("{opened} opened, {truncated} truncated, {refused} refused");
    assert!(refused > 500 && truncated <= 4);
}

/// After a clean close, open does not read the complete log. A read of the damaged batch returns its position.
#[test]
fn after_a_clean_close_a_lost_sector_is_named_by_open_or_by_the_first_read() {
    let (_, closed) = small_groups();
    let good = closed.read(Path::new(SEGMENT)).unwrap();
    let positions = positions(&good);
    for damage in damages(&positions) {
        let mut bad = good.clone();
        bad[damage.start..damage.end.min(good.len())].fill(0);
        let Some(first) = first_damaged(&good, &bad, &positions) else { continue };
        let disk = closed.fork(1);
        disk.write(Path::new(SEGMENT), &bad).unwrap();
        let machine = start(disk);
        let log = match try_open(&machine) {
            Ok((log, _)) => log,
            Err(error) => {
                assert_eq!(place(&error), Some(positions[first] as u64), "{damage:?}: {error}");
                continue;
            }
        };
        assert_eq!(log.end_offset(), Offset(2000), "{damage:?}");
        let offset = Offset(i64::try_from(first).unwrap());
        let read = machine.block_on(log.read(offset, Isolation::Uncommitted, 1000));
        let Err(LogError::CorruptBatch { position, .. }) = read else { panic!("{damage:?}: {read:?}") };
        assert_eq!(position, positions[first] as u64, "{damage:?}");
    }
}

/// "Ten changes at the end of the log were damaged by a bad cable. The node removed them, and all had been
/// acknowledged." One interrupted write has no more bytes than the largest group.
#[test]
fn wrong_bits_in_the_last_batches_are_corruption() {
    let (running, _) = small_groups();
    let good = running.read(Path::new(SEGMENT)).unwrap();
    let positions = positions(&good);
    for damaged in [1, 10] {
        let mut bad = good.clone();
        for position in &positions[2000 - damaged..2000] {
            bad[position + 30] ^= 1;
        }
        let disk = running.fork(1);
        disk.write(Path::new(SEGMENT), &bad).unwrap();
        let error = try_open(&start(disk)).map(|(_, report)| report.to_string()).unwrap_err();
        assert_eq!(place(&error), Some(positions[2000 - damaged] as u64), "{error}");
    }
}

/// "The power failed just after the log had begun a new segment, and the last changes before were gone." The
/// old segment was durable before the new one was created, so damage in it is no interrupted write.
#[test]
fn a_segment_that_another_one_follows_has_no_torn_write() {
    let (machine, log) = new_log();
    for _ in 0..10 {
        append(&machine, &log, batch(0, 1, 1));
    }
    let found = machine.disk().fork(1);
    let bytes = found.read(Path::new(SEGMENT)).unwrap();
    let positions = positions(&bytes);
    let mut damaged = bytes[..positions[10]].to_vec();
    damaged[positions[9] + 30] ^= 1;
    found.write(Path::new(SEGMENT), &damaged).unwrap();
    let next = "/node/__cluster_metadata-0/00000000000000000010.log";
    found.write(Path::new(next), &[0; 4096]).unwrap();
    let error = try_open(&start(found)).map(|(_, report)| report.to_string()).unwrap_err();
    assert_eq!(place(&error), Some(positions[9] as u64), "{error}");
}

/// Appends one batch that ends at `begin`, and then `first` and two more in one group. Returns the disk as a kill leaves it.
fn killed_after_a_group(begin: usize, first: Vec<u8>) -> SimDisk {
    let (machine, log) = new_log();
    let filler = (20..2000).map(|len| big_batch(0, 1, len)).find(|filler| filler.len() == begin);
    append(&machine, &log, filler.unwrap());
    machine.block_on(async {
        let group = [first, batch(0, 1, 1), batch(0, 1, 1)];
        for ticket in group.map(|batch| log.append_as_leader(Epoch(1), batch).unwrap()) {
            ticket.durable().await.unwrap();
        }
    });
    machine.disk().fork(1)
}

/// Open must refuse each changed bit in these bytes of the batch at `begin`.
fn assert_each_bit_is_refused(killed: &SimDisk, begin: usize, bytes: Range<usize>) {
    let good = killed.read(Path::new(SEGMENT)).unwrap();
    for bit in (begin + bytes.start) * 8..(begin + bytes.end) * 8 {
        let (disk, mut bad) = (killed.fork(1), good.clone());
        bad[bit / 8] ^= 1 << (bit % 8);
        disk.write(Path::new(SEGMENT), &bad).unwrap();
        let opened = try_open(&start(disk)).map(|(_, report)| report.to_string());
        assert!(
            matches!(opened, Err(OpenError::CorruptBatch { offset: Offset(1), valid_after: Some(_), .. })),
            "batch at byte {begin}, bit {bit}: {opened:?}"
        );
    }
}

/// "One bit changed in the length of a batch, and the node removed it with 80 valid batches after it." The batch began in the
/// last bytes of a sector, which were zero.
#[test]
fn zeros_with_which_the_base_offset_begins_prove_no_lost_sector() {
    for begin in SECTOR - 8..SECTOR {
        assert_each_bit_is_refused(&killed_after_a_group(begin, batch(0, 1, 1)), begin, 8..12);
    }
}

#[test]
fn zeros_in_records_with_the_right_crc_prove_no_lost_sector() {
    let mut first = big_batch(0, 1, 2000);
    first[100..1900].fill(0);
    let crc = crc32c(&first[CRC_FROM..]);
    first[CRC_FROM - 4..CRC_FROM].copy_from_slice(&crc.to_be_bytes());
    assert_each_bit_is_refused(&killed_after_a_group(300, first), 300, 8..12);
}

/// "The power failed, and now the node does not start: it says that its log is corrupt at byte 301 and that a
/// valid batch follows." A group of three batches was being written, and its first sector was lost. The third
/// batch was complete all the same: it began three bytes before the end of the lost sector, and a base offset
/// begins with zeros.
#[test]
fn a_lost_sector_in_which_a_complete_batch_begins_is_a_torn_write() {
    use crate::faults::failed_writes::batch;

    let machine = machine(SimDisk::new(FileSystem::Weak, 1));
    let (log, _) = open(&machine);
    machine.block_on(async {
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_as_leader(Epoch(1), batch(301)).unwrap().durable().await.unwrap();
        let group = [batch(104), batch(104), batch(200)];
        let tickets = group.map(|batch| log.append_as_leader(Epoch(1), batch).unwrap());
        for ticket in tickets {
            ticket.durable().await.unwrap();
        }
    });
    let found = machine.disk().fork(1);
    let mut bytes = found.read(&segment(0)).unwrap();
    assert_eq!(bytes[509..517], 3_i64.to_be_bytes(), "the last batch begins at byte 509");
    bytes[301..512].fill(0);
    found.write(&segment(0), &bytes).unwrap();
    let (log, report) = open(&self::machine(found));
    assert_eq!(log.end_offset(), Offset(1), "{report}");
    assert!(report.torn_tail.is_some(), "{report}");
}
