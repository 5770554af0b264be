//! A write, a roll, or a truncation fails. What it leaves must not harm the log after a later restart or power cut.

use crate::support::sim_node::DIR;
use kraftlog::bare_log::{AppendError, MetadataDir, OpenError};
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, OpenReport, Preallocation};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use std::path::{Path, PathBuf};

pub(crate) fn segment(base: i64) -> PathBuf {
    Path::new(DIR).join(format!("__cluster_metadata-0/{base:020}.log"))
}

pub(crate) fn machine(disk: SimDisk) -> Machine {
    disk.make_dir(Path::new(DIR)).unwrap();
    Machine::with_disk(disk, Latency::None, 1)
}

fn try_open(machine: &Machine, config: LogConfig) -> Result<(MetadataLog, OpenReport), OpenError> {
    machine.block_on(async {
        let dir = MetadataDir::with_rt(Path::new(DIR), machine.rt(), machine.backend()).await.unwrap();
        MetadataLog::open(dir, config).await
    })
}

pub(crate) fn open(machine: &Machine) -> (MetadataLog, OpenReport) {
    try_open(machine, config()).unwrap_or_else(|error| panic!("{error}"))
}

/// The records of these tests are not metadata records.
fn config() -> LogConfig {
    let mut config = LogConfig::default();
    config.check_records = false;
    config
}

/// A batch of this many bytes with one record.
pub(crate) fn batch(bytes: usize) -> Vec<u8> {
    let sizes = 4..bytes;
    let batches = sizes.map(|value| {
        let mut batch = Vec::new();
        let mut builder = BatchBuilder::new(&mut batch, BatchOptions::data(0, 1, 1_700_000_000_000));
        builder.append(None, &[&[1, 20, 0, 0][..], &vec![0x5a; value - 4]].concat()).unwrap();
        builder.finish();
        batch
    });
    batches.into_iter().find(|batch| batch.len() == bytes).expect("there is a record of that size")
}

/// "My append failed with an I/O error, so I wrote the record to another log. After the next power failure it
/// was in this log as well." The failed write was truncated, but not durably.
#[test]
fn a_refused_append_does_not_return_after_a_power_failure() {
    let mut left_bytes = 0;
    for seed in 0..40 {
        let machine = machine(SimDisk::new(FileSystem::Weak, seed));
        let (log, _) = open(&machine);
        machine.block_on(async {
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            machine.disk().on_step(|_, step| {
                let is_log = step.path.extension().is_some_and(|extension| extension == "log");
                (step.op == Op::Write && is_log).then_some(Fault::Fails(Errno::IO))
            });
            let tickets = [100, 100, 300].map(|len| log.append_as_leader(Epoch(1), batch(len)).unwrap());
            for ticket in tickets {
                let error = ticket.durable().await.unwrap_err();
                assert!(matches!(error, AppendError::Io(_)), "{error}");
            }
        });
        for keep in [0, usize::MAX] {
            let found = machine.disk().crash_choosing(seed, &mut |of| keep.min(of - 1));
            let length = found.read(&segment(0)).map_or(0, |bytes| bytes.len());
            left_bytes += usize::from(length > 0);
            let (log, report) = open(&self::machine(found));
            assert_eq!(log.end_offset(), Offset(0), "seed {seed}: {report}");
        }
    }
    println!("{left_bytes} crashes left bytes of the failed write");
}

/// "The disk was full for one batch. The next one began a new segment, and after a power failure the node did
/// not start: corrupt, and valid batches follow." The bytes of the failed write were truncated, but not
/// durably, and were there again before the new segment.
#[test]
fn bytes_of_a_failed_write_do_not_return_before_a_new_segment() {
    for preallocation in [Preallocation::Extend(512), Preallocation::KeepSize(512), Preallocation::None] {
        let machine = machine(SimDisk::new(FileSystem::Weak, 1));
        let mut config = config();
        config.segment_bytes_max = 1000;
        config.preallocation = preallocation;
        let (log, _) = try_open(&machine, config.clone()).unwrap();
        machine.block_on(async {
            log.initialize_leader_epoch(Epoch(1)).await.unwrap();
            let append = async |len| log.append_as_leader(Epoch(1), batch(len)).unwrap().durable().await;
            append(600).await.unwrap();
            machine.disk().on_step(|_, step| {
                let is_log = step.path.extension().is_some_and(|extension| extension == "log");
                (step.op == Op::Write && is_log).then_some(Fault::Fails(Errno::NOSPC))
            });
            let refused = append(350).await.unwrap_err();
            assert!(matches!(refused, AppendError::NoSpace { .. }), "{refused}");
            machine.disk().clear_hook();
            append(600).await.unwrap();
        });
        for seed in 0..50 {
            let found = self::machine(machine.disk().crash(seed));
            let (log, report) = try_open(&found, config.clone()).unwrap_or_else(|error| panic!("{error}"));
            assert_eq!(log.end_offset(), Offset(2), "{preallocation:?}, seed {seed}: {report}");
        }
    }
}

/// "The disk was full for a moment. Then everything worked again, but after a restart the node refuses to
/// open: both segments contain the same offsets." The segment that could not be created was left, empty, and
/// the log continued in the old one.
#[test]
fn the_next_open_removes_what_a_failed_roll_left() {
    let machine = machine(SimDisk::new(FileSystem::Weak, 1));
    let mut config = config();
    config.segment_bytes_max = 1000;
    config.preallocation = Preallocation::None;
    let (log, _) = try_open(&machine, config.clone()).unwrap();
    machine.block_on(async {
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        let append = async |len| log.append_as_leader(Epoch(1), batch(len)).unwrap().durable().await;
        append(700).await.unwrap();
        machine.disk().on_step(|_, step| {
            let is_index = step.path.extension().is_some_and(|extension| extension == "timeindex");
            (step.op == Op::Create && is_index).then_some(Fault::Fails(Errno::NOSPC))
        });
        append(700).await.unwrap_err();
        machine.disk().clear_hook();
        assert_eq!(machine.disk().read(&segment(1)), None, "an empty segment was left");
        append(100).await.unwrap();
        append(700).await.unwrap();
        log.close().await.unwrap();
    });
    // An earlier build left it there.
    machine.disk().write(&segment(1), b"").unwrap();
    let (log, report) = try_open(&machine, config).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(log.end_offset(), Offset(3), "{report}");
    assert_eq!(machine.disk().read(&segment(1)), None);
}

/// "A sync failed, so I restarted the node, and it ran for weeks. Then the power failed, and now it says that
/// the log is corrupt at the end of a segment." The failed sync belonged to the truncation of reserved space.
/// After the restart, open saw the right length in the page cache, and did not truncate again.
#[test]
fn the_next_open_repeats_a_truncation_whose_sync_failed() {
    let machine = machine(SimDisk::new(FileSystem::Weak, 1));
    let mut config = config();
    config.segment_bytes_max = 1024;
    config.preallocation = Preallocation::Extend(4096);
    let (log, _) = try_open(&machine, config.clone()).unwrap();
    machine.block_on(async {
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        let append = async |len| log.append_as_leader(Epoch(1), batch(len)).unwrap().durable().await;
        append(700).await.unwrap();
        let mut is_truncated = false;
        machine.disk().on_step(move |_, step| {
            is_truncated |= step.op == Op::SetLen;
            (is_truncated && step.op == Op::Sync).then_some(Fault::LostSync { cache_keeps: true })
        });
        // This batch needs a new segment, and the old one is truncated first.
        append(700).await.unwrap_err();
        machine.disk().clear_hook();
        drop(log);
    });
    let again = Machine::with_disk(machine.disk().fork(2), Latency::None, 2);
    let (log, _) = try_open(&again, config.clone()).unwrap();
    again.block_on(async {
        log.initialize_leader_epoch(Epoch(2)).await.unwrap();
        log.append_as_leader(Epoch(2), batch(700)).unwrap().durable().await.unwrap();
    });
    for seed in 0..50 {
        let found = self::machine(again.disk().crash(seed));
        let (log, report) = try_open(&found, config.clone()).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(log.end_offset(), Offset(2), "seed {seed}: {report}");
    }
}
