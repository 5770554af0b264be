//! Checks the open of any directory: it ends; a refusal changes no byte and is repeated by the next open;
//! if the log opens, it can be read, appended to, and opened again with every acknowledged record.

use crate::dir::Dir;
use kraftlog_codecs::batch::Batches;
use kraftlog_core::bare_log::{Isolation, MetadataDir, OpenError, Role};
use kraftlog_core::{Epoch, ErrorKind, LogConfig, MetadataLog, Offset, Preallocation};
use kraftlog_io::BackendReport;
use kraftlog_io::sim::{FileSystem, Latency, Machine, SimDisk};
use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};

const NODE: &str = "/node";
/// NoOpRecord: frame version, type, version, no tagged fields.
const NO_OP: [u8; 4] = [1, 20, 0, 0];

/// Opens the directory on a simulated machine and makes all these checks.
pub fn check(dir: &Dir) {
    let disk = SimDisk::new(FileSystem::Weak, 1);
    disk.make_dir(Path::new(NODE)).expect("the disk is empty");
    for (name, content) in &dir.files {
        disk.write(&Path::new(NODE).join(name), content).expect("no file is a directory");
    }
    let found = files(&disk);
    let machine = Machine::with_disk(disk, Latency::None, 1);
    let opened = machine.block_on(open(&machine, dir));
    let log = match opened {
        Ok(log) => log,
        Err(refusal) => {
            machine.run_until_idle();
            assert_eq!(files(machine.disk()), found, "a refusal changed the directory: {refusal}");
            let again =
                machine.block_on(open(&machine, dir)).expect_err("the second open must be refused too");
            assert_eq!(refusal, again, "the second error is different");
            return;
        }
    };
    machine.block_on(read_all(&log));
    let acknowledged = machine.block_on(append(&log));
    let last_epoch = log.last_epoch();
    let disk = if dir.choices.crashes() {
        machine.disk().crash(u64::from(dir.choices.0))
    } else {
        machine.block_on(log.clone().close()).expect("the disk has no faults");
        machine.disk().fork(1)
    };
    drop(log);
    drop(machine);

    let machine = Machine::with_disk(disk, Latency::None, 2);
    let log = match machine.block_on(open(&machine, dir)) {
        Ok(log) => log,
        Err(refusal) => panic!("the second open was refused: {refusal}"),
    };
    if let Some(end) = acknowledged {
        assert!(
            log.end_offset() >= end,
            "records up to {end} were acknowledged, but the log ends at {}",
            log.end_offset()
        );
        assert_eq!(log.last_epoch(), last_epoch);
    }
    machine.block_on(read_all(&log));
}

/// Opens the log. Returns the error with all its causes as text.
async fn open(machine: &Machine, dir: &Dir) -> Result<MetadataLog, String> {
    let mut config = LogConfig::default();
    config.role = if dir.choices.observes() { Role::Observer } else { Role::Voter };
    config.check_records = !dir.choices.unchecked();
    // A large preallocation would need most of the time of the simulated disk.
    config.preallocation =
        if dir.choices.reserves() { Preallocation::Extend(4096) } else { Preallocation::None };
    let backend: BackendReport = machine.backend();
    let locked = MetadataDir::with_rt(Path::new(NODE), machine.rt(), backend).await;
    let locked = locked.map_err(|error: OpenError| text(&error))?;
    match MetadataLog::open(locked, config).await {
        Ok((log, report)) => {
            // The report must be printable.
            let _ = report.to_string();
            Ok(log)
        }
        Err(error) => {
            let _: ErrorKind = OpenError::kind(&error);
            Err(text(&error))
        }
    }
}

fn text(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        text.push_str(": ");
        text.push_str(&error.to_string());
        cause = error.source();
    }
    text
}

/// All files except the lock file.
fn files(disk: &SimDisk) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = disk.files();
    files.retain(|path, _| !path.ends_with(".lock"));
    files
}

/// Checks that the offsets are in order and consecutive batches have consecutive offsets. Damage must be
/// reported as an error.
async fn read_all(log: &MetadataLog) {
    let ends = log.ends();
    assert!(ends.start <= ends.end, "{ends:?}");
    assert_eq!(ends.durable_end, ends.end, "everything is durable after open");
    assert!(
        (ends.start..=ends.end).contains(&ends.high_watermark),
        "the high watermark is outside of the log"
    );
    let mut next = ends.start;
    while next < ends.end {
        let fetched = match log.read(next, Isolation::Uncommitted, 1 << 20).await {
            Ok(fetched) => fetched,
            // Open does not check the bytes below the durable end.
            Err(error) => {
                assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
                break;
            }
        };
        let mut batches = Batches::new(&fetched.bytes);
        let mut at = fetched.start;
        for (_, batch) in batches.by_ref() {
            let batch = batch.expect("read checks the batches");
            assert_eq!(Offset(batch.header().base_offset), at, "a gap between batches");
            at = Offset(batch.header().next_offset());
        }
        assert_eq!(at, fetched.next);
        assert!(at > next, "a read at {next} returned no batch");
        next = at;
    }
    for (id, len) in log.snapshots() {
        let Ok(mut snapshot) = log.open_snapshot(id).await else { continue };
        assert_eq!(snapshot.len(), len);
        while let Ok(Some(batch)) = snapshot.next_batch().await {
            let _ = batch.records().map(|records| records.count());
        }
    }
    let mut replay = log.replay(None);
    while let Ok(replayed) = replay.next().await {
        if matches!(replayed, kraftlog_core::bare_log::Replayed::CaughtUp(_)) {
            break;
        }
    }
    let _ = log.quorum_state().read().await;
}

/// Becomes leader of the next epoch and appends one record. Returns the new end offset, or `None` if there
/// is no higher epoch or offset.
async fn append(log: &MetadataLog) -> Option<Offset> {
    let epoch = Epoch(log.last_epoch().0.checked_add(1)?);
    log.initialize_leader_epoch(epoch).await.ok()?;
    let ticket = log.append_records(epoch, [NO_OP]).ok()?;
    let appended = ticket.durable().await.expect("the disk has no faults");
    Some(Offset(appended.last.0 + 1))
}
