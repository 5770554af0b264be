//! What does not grow with the age of a node, the size of its log, or the number of its clients: files, open files, memory,
//! disk space, and the work of a restart.
//!
//! Everything runs on a simulated machine, with all its lanes on the thread of the test. So the memory that is counted is that
//! of the engine and of the simulated disk, which stores sectors of zeros without memory.

#![allow(clippy::unwrap_used, reason = "a test stops at the first surprise")]

use allocation_counter::measure;
use kraftlog::bare_log::{Isolation, MetadataDir, Replayed, Ticket};
use kraftlog::codecs::metadata::{BeginTransactionRecord, EndTransactionRecord, MetadataRecord};
use kraftlog::io::Op;
use kraftlog::io::sim::{FileSystem, Latency, Machine, SimDisk};
use kraftlog::node::{NodeConfig, StartOptions};
use kraftlog::quorum::{Event, Member};
use kraftlog::{Epoch, LogConfig, MetadataLog, NodeId, Offset, OpenReport, SnapshotId};
use kraftlog_tests::support::start_node;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

const DIR: &str = "/node";
const MIB: usize = 1 << 20;

fn machine(latency: Latency) -> Machine {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new(DIR)).unwrap();
    Machine::with_disk(disk, latency, 1)
}

async fn open(machine: &Machine, config: LogConfig) -> (MetadataLog, OpenReport) {
    let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
    MetadataLog::open(dir, config).await.unwrap()
}

/// A NoOpRecord with a tagged field of zeros.
fn record(zeros: usize) -> Vec<u8> {
    let mut record = vec![1, 20, 0, 1, 100];
    let mut left = zeros;
    while left > 0x7f {
        record.push((left & 0x7f) as u8 | 0x80);
        left >>= 7;
    }
    record.push(left as u8);
    record.resize(record.len() + zeros, 0);
    record
}

async fn append(log: &MetadataLog, bytes: usize) -> Ticket {
    log.append_records_when_possible(log.last_epoch(), [record(bytes)]).await.unwrap()
}

/// The highest values in a part of a node's life.
#[derive(Debug, Default, Clone, Copy)]
struct Peak {
    files: usize,
    open_files: usize,
    disk_bytes: usize,
    memory_bytes: i64,
}

/// Appends and reads; writes snapshots when they are due, which a follower fetches. The log cleans itself.
async fn live(machine: &Machine, log: &MetadataLog, appends: usize) {
    for _ in 0..appends {
        let appended = append(log, 100).await.durable().await.unwrap();
        log.update_high_watermark(appended.end());
        machine.rt().sleep(Duration::from_millis(72)).await;
        if let Some(end_offset) = log.snapshot_due() {
            let id = SnapshotId { end_offset, epoch: Epoch(1) };
            let mut writer = log.create_snapshot(id).await.unwrap();
            writer.append(&[record(1000)]).await.unwrap();
            writer.freeze().await.unwrap();
            log.snapshot_bytes(id, 0, 500).await.unwrap();
            log.read(log.start_offset(), Isolation::Committed, 1).await.unwrap();
        }
    }
}

#[test]
fn two_hours_and_100_000_appends_leave_files_memory_and_disk_space_level() {
    let machine = machine(Latency::None);
    let mut config = LogConfig::default();
    config.segment_bytes_max = 4096;
    config.tail_cache_bytes_max = 64 << 10;
    config.snapshot_every_bytes = 32 << 10;
    config.retention_bytes = Some(128 << 10);
    let log = machine.block_on(open(&machine, config)).0;
    machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
    let mut memory_bytes = 0;
    let mut peaks = Vec::new();
    for _ in 0..10 {
        let mut peak = Peak::default();
        for _ in 0..20 {
            memory_bytes += measure(|| machine.block_on(live(&machine, &log, 500))).bytes_current;
            let files = machine.disk().files();
            peak.files = peak.files.max(files.len());
            peak.open_files = peak.open_files.max(machine.disk().open_files());
            peak.disk_bytes = peak.disk_bytes.max(files.values().map(Vec::len).sum());
            peak.memory_bytes = peak.memory_bytes.max(memory_bytes);
        }
        println!("{peak:?}");
        peaks.push(peak);
    }
    assert!(log.end_offset() == Offset(100_000) && log.start_offset() > Offset(90_000), "{:?}", log.ends());
    let (early, late) = (peaks[1], peaks[9]);
    let is_level = |early: usize, late: usize| late <= early + early / 10;
    assert!(is_level(early.files, late.files), "files: {early:?}, {late:?}");
    assert!(is_level(early.open_files, late.open_files), "open files: {early:?}, {late:?}");
    assert!(is_level(early.disk_bytes, late.disk_bytes), "disk space: {early:?}, {late:?}");
    assert!(late.memory_bytes <= early.memory_bytes + early.memory_bytes / 10, "memory: {early:?}, {late:?}");
}

/// Opens the log of a disk, and counts the bytes that this reads.
fn bytes_read_by_open(disk: &SimDisk) -> (Machine, MetadataLog, u64) {
    let machine = Machine::with_disk(disk.fork(1), Latency::None, 1);
    let read = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&read);
    machine.disk().on_step(move |_, step| {
        if step.op == Op::Read {
            counted.fetch_add(step.len, Ordering::Relaxed);
        }
        None
    });
    let (log, report) = machine.block_on(open(&machine, LogConfig::default()));
    machine.disk().clear_hook();
    let read = read.load(Ordering::Relaxed);
    println!("{read} bytes read: {report}");
    (machine, log, read)
}

#[test]
fn a_log_of_one_gib_opens_by_reading_what_follows_the_recovery_point() {
    let first = machine(Latency::None);
    let log = first.block_on(open(&first, LogConfig::default())).0;
    first.block_on(async {
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        for _ in 0..1024 {
            append(&log, MIB).await.durable().await.unwrap();
        }
        log.close().await.unwrap();
    });
    let (second, log, read) = bytes_read_by_open(first.disk());
    assert!(read < 8 * MIB as u64, "{read} bytes read after a clean close");
    drop(first);
    // The process is killed: nothing is closed, and the page cache stays.
    second.block_on(async {
        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
        for _ in 0..20 {
            append(&log, MIB).await.durable().await.unwrap();
        }
    });
    let (third, log, read) = bytes_read_by_open(second.disk());
    assert_eq!(log.end_offset(), Offset(1044));
    assert!(read >= 20 * MIB as u64, "{read} bytes read, but 20 MiB were appended after the recovery point");
    // Once to check it, and once to write it again.
    assert!(read < 60 * MIB as u64, "{read} bytes read after a kill");
    drop(second);
    // The recovery point follows the appends, so a long life before the kill changes nothing.
    third.block_on(async {
        log.initialize_leader_epoch(Epoch(3)).await.unwrap();
        for _ in 0..300 {
            append(&log, MIB).await.durable().await.unwrap();
        }
    });
    let (_, log, read) = bytes_read_by_open(third.disk());
    assert_eq!(log.end_offset(), Offset(1344));
    assert!(read < 150 * MIB as u64, "{read} bytes read after a kill, and 300 MiB were appended");
}

/// Reads everything that a metadata loader reads. Returns the number of bytes.
async fn replay(log: &MetadataLog) -> usize {
    let (mut replay, mut bytes) = (log.replay(None), 0);
    loop {
        match replay.next().await.unwrap() {
            Replayed::Batch(batch) => bytes += batch.bytes().len(),
            Replayed::CaughtUp(_) => return bytes,
            _ => {}
        }
    }
}

#[test]
fn logs_and_snapshots_of_any_size_are_written_and_replayed_with_the_same_memory() {
    let machine = machine(Latency::None);
    let log = machine.block_on(open(&machine, LogConfig::default())).0;
    machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
    machine.block_on(async {
        for _ in 0..256 {
            append(&log, MIB).await.durable().await.unwrap();
        }
    });
    log.update_high_watermark(log.end_offset());
    let from_log = measure(|| assert!(machine.block_on(replay(&log)) > 256 * MIB));
    let written = measure(|| {
        machine.block_on(async {
            let id = SnapshotId { end_offset: log.end_offset(), epoch: Epoch(1) };
            let mut writer = log.create_snapshot(id).await.unwrap();
            for _ in 0..256 {
                writer.append(&[record(MIB)]).await.unwrap();
            }
            writer.freeze().await.unwrap();
        });
    });
    let from_snapshot = measure(|| assert!(machine.block_on(replay(&log)) > 256 * MIB));
    println!("{from_log:?}\n{written:?}\n{from_snapshot:?}");
    for (what, used) in [("log", from_log), ("write", written), ("snapshot", from_snapshot)] {
        assert!(used.bytes_max < 64 * MIB as u64, "{what}: {} bytes of memory for 256 MiB", used.bytes_max);
    }
}

/// Appends a record and writes a snapshot of it.
async fn append_and_snapshot(log: &MetadataLog) {
    let end_offset = append(log, 100).await.durable().await.unwrap().end();
    log.update_high_watermark(end_offset);
    let id = SnapshotId { end_offset, epoch: Epoch(1) };
    let mut writer = log.create_snapshot(id).await.unwrap();
    writer.append(&[record(1000)]).await.unwrap();
    writer.freeze().await.unwrap();
}

/// Number of operations of the disk during `work`.
fn operations<T>(machine: &Machine, work: impl Future<Output = T>) -> (T, u64) {
    let count = Arc::new(AtomicU64::new(0));
    let counted = Arc::clone(&count);
    machine.disk().on_step(move |_, _| {
        counted.fetch_add(1, Ordering::Relaxed);
        None
    });
    let result = machine.block_on(work);
    machine.disk().clear_hook();
    (result, count.load(Ordering::Relaxed))
}

#[test]
fn one_more_snapshot_costs_the_same_beside_1000_others_and_open_makes_few_reads_for_each() {
    let [few, many] = [10, 1000].map(|snapshots| {
        let machine = machine(Latency::None);
        let mut config = LogConfig::default();
        config.clean_every_ms = 0;
        let log = machine.block_on(open(&machine, config.clone())).0;
        machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
        machine.block_on(async {
            for _ in 0..snapshots {
                append_and_snapshot(&log).await;
            }
        });
        // Now and then, an append also looks for the changes of other processes.
        let one_more = (0..2).map(|_| operations(&machine, append_and_snapshot(&log)).1).min().unwrap();
        machine.block_on(log.close()).unwrap();
        let ((log, _), opened) = operations(&machine, open(&machine, config));
        assert_eq!(log.snapshots().len(), snapshots + 2);
        println!("{snapshots} snapshots: {one_more} operations for one more, {opened} for open");
        (one_more, opened)
    });
    assert_eq!(few.0, many.0, "one more snapshot");
    // The file is opened, and its first and last batch are read.
    assert!(many.1 <= few.1 + 3 * 990, "open: {} and {} operations", few.1, many.1);
}

#[test]
fn clients_of_a_slow_disk_wait_and_use_no_more_memory_than_the_queue() {
    let machine = machine(Latency::Of(Op::Sync, 200_000, 200_000));
    let mut config = LogConfig::default();
    config.queue_bytes_max = 16 * MIB;
    // The simulated disk needs memory for what is being written.
    config.group_bytes_max = MIB;
    let log = machine.block_on(open(&machine, config)).0;
    machine.block_on(log.initialize_leader_epoch(Epoch(1))).unwrap();
    let used = measure(|| {
        for _ in 0..64 {
            let log = log.clone();
            machine.spawn(async move {
                let mut tickets = Vec::new();
                for _ in 0..128 {
                    tickets.push(append(&log, 16 << 10).await);
                }
                for ticket in tickets {
                    ticket.durable().await.unwrap();
                }
            });
        }
        let mut watch = log.watch();
        machine.block_on(async { while watch.changed().await.unwrap().durable_end < Offset(64 * 128) {} });
    });
    println!("{used:?}");
    let peak = used.bytes_max;
    assert!(peak > 16 * MIB as u64, "{peak} bytes: the queue was not full");
    assert!(peak < 48 * MIB as u64, "{peak} bytes for 128 MiB of appends");
}

#[test]
fn a_subscription_does_not_keep_a_transaction_in_memory() {
    const RECORDS: usize = 64;
    let machine = machine(Latency::None);
    let marker = |record: MetadataRecord<'_>| {
        let mut value = Vec::new();
        record.encode(0, &mut value).unwrap();
        [value]
    };

    let member = machine.block_on(async {
        let config =
            NodeConfig::builder(NodeId(1), DIR).broker().bootstrap_server("host", 9093).build().unwrap();
        let mut options = StartOptions::default();
        options.cluster_id = Some("cluster".to_owned());
        let node = start_node(config.clone(), options, machine.rt(), machine.backend()).await.unwrap();

        let (log, _) = MetadataLog::open(node.metadata_dir(), LogConfig::default()).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        let _ = log.append_records(Epoch(1), marker(BeginTransactionRecord::default().into())).unwrap();
        for _ in 0..RECORDS {
            append(&log, MIB / 2).await.durable().await.unwrap();
        }
        let _ = log.append_records(Epoch(1), marker(EndTransactionRecord::default().into())).unwrap();
        log.close().await.unwrap();

        drop(node);

        let member = Member::builder(config).runtime(machine.rt(), machine.backend()).start().await.unwrap();
        member
            .loader()
            .wait_for(member.unchecked_log().update_high_watermark(member.ends().end))
            .await
            .unwrap();
        member
    });

    let (mut subscription, mut delivered) = (member.subscribe(Offset::ZERO), 0);
    let memory = measure(|| {
        while let Event::Records(records) = machine.block_on(subscription.next()).unwrap() {
            delivered += records.iter().len();
        }
    });
    assert_eq!(delivered, RECORDS);
    assert!(memory.bytes_max < 8 * MIB as u64, "{} bytes for a transaction of 32 MiB", memory.bytes_max);
}
