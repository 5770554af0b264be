//! A log that is alone meets a fault of the simulated disk: a lost snapshot, a full disk, or a kill in a large write.

use crate::support::chain;
use crate::support::sim_node::used_bytes;
use kraftlog::bare_log::Replayed;
use kraftlog::io::Op;
use kraftlog::io::sim::{Errno, Fault, FileSystem, Latency, Machine, SimDisk};
use kraftlog::{EngineError, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_codecs::crc;
use kraftlog_core::internal;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

const DIR: &str = "/program/log";

fn machine() -> Machine {
    on(SimDisk::new(FileSystem::Weak, 1))
}

fn on(disk: SimDisk) -> Machine {
    Machine::with_disk(disk, Latency::None, 1)
}

fn try_open(machine: &Machine) -> Result<MetadataLog, EngineError> {
    let config = LogConfig::for_own_records();
    let opening = internal::open_alone_with_rt(Path::new(DIR), config, machine.rt(), machine.backend());
    Ok(machine.block_on(opening)?.0)
}

fn file(machine: &Machine, suffix: &str) -> PathBuf {
    machine.disk().files().into_keys().rfind(|path| path.to_str().unwrap().ends_with(suffix)).unwrap()
}

async fn append(log: &MetadataLog, value: impl AsRef<[u8]>) -> Result<Offset, EngineError> {
    Ok(log.append_records(log.last_epoch(), [value.as_ref()])?.durable().await?.end())
}

async fn write_state(log: &MetadataLog, state: &str) -> Result<(), EngineError> {
    let end_offset = log.end_offset();
    let id = SnapshotId { end_offset, epoch: log.epoch_at(end_offset - 1).unwrap() };
    let mut writer = log.create_snapshot(id).await?;
    writer.append(&[state]).await?;
    writer.freeze().await?;
    Ok(())
}

/// The values of the newest snapshot and of the records after it, joined.
async fn state(log: &MetadataLog) -> String {
    let (mut replay, mut text) = (log.replay(None), String::new());
    loop {
        match replay.next().await.unwrap() {
            Replayed::Batch(batch) => batch
                .records()
                .unwrap()
                .for_each(|record| text += &String::from_utf8_lossy(record.unwrap().payload())),
            Replayed::CaughtUp(_) => return text,
            _ => {}
        }
    }
}

fn fill_disk(machine: &Machine) {
    machine.disk().set_capacity(Some(used_bytes(machine.disk())));
}

fn state_after_fault(fault: fn(&Machine, &Path)) -> String {
    let machine = machine();
    let log = try_open(&machine).unwrap();
    machine.block_on(async {
        append(&log, "a").await.unwrap();
        append(&log, "b").await.unwrap();
        write_state(&log, "ab").await.unwrap();
        append(&log, "c").await.unwrap();
        assert_eq!(log.free_before(log.end_offset()).await.unwrap(), Offset(2));
        log.close().await.unwrap();
    });
    fault(&machine, &file(&machine, ".checkpoint"));

    // The same call as before, at two starts.
    for _ in 0..2 {
        let log = try_open(&machine).unwrap();
        machine.block_on(async {
            log.free_before(log.end_offset()).await.unwrap();
            log.close().await.unwrap();
        });
    }
    let log = try_open(&machine).unwrap();
    machine.block_on(state(&log))
}

#[test]
fn one_wrong_bit_in_the_snapshot_of_the_state_loses_nothing() {
    let flip = |machine: &Machine, path: &Path| {
        let mut bytes = machine.disk().read(path).unwrap();
        bytes[70] ^= 1;
        machine.disk().remove_file(path).unwrap();
        machine.disk().write(path, &bytes).unwrap();
    };
    assert_eq!(state_after_fault(flip), "abc");
}

#[test]
fn a_snapshot_of_the_state_that_vanishes_loses_nothing() {
    assert_eq!(state_after_fault(|machine, path| machine.disk().remove_file(path).unwrap()), "abc");
}

#[test]
fn freeing_below_the_first_snapshot_while_it_is_written_loses_nothing() {
    let machine = machine();
    let log = try_open(&machine).unwrap();
    let disk = machine.block_on(async {
        for value in ["a", "b", "c"] {
            append(&log, value).await.unwrap();
        }
        let mut writer = log.create_snapshot(SnapshotId::new(3, 1)).await.unwrap();
        writer.append(&["abc"]).await.unwrap();
        assert_eq!(log.free_before(Offset(2)).await.unwrap(), Offset::ZERO);
        machine.disk().crash(1)
    });

    let machine = on(disk);
    let log = try_open(&machine).unwrap();
    assert_eq!(machine.block_on(state(&log)), "abc");
}

#[test]
fn freeing_after_the_first_snapshot_has_failed_loses_nothing() {
    let machine = machine();
    let log = try_open(&machine).unwrap();
    machine.block_on(async {
        for value in ["a", "b", "c"] {
            append(&log, value).await.unwrap();
        }
        fill_disk(&machine);
        write_state(&log, &"x".repeat(4 << 20)).await.unwrap_err();

        assert_eq!(log.free_before(log.end_offset()).await.unwrap(), Offset::ZERO);
        assert_eq!(state(&log).await, "abc");
    });
}

#[test]
fn the_spare_file_is_complete_and_durable_before_the_first_record_also_if_no_space_can_be_reserved() {
    for can_reserve in [true, false] {
        let machine = machine();
        let log = try_open(&machine).unwrap();
        machine.disk().on_step(move |_, step| {
            let is_spare = step.path.ends_with("kraftlog.spare");
            assert!(!(can_reserve && is_spare && step.op == Op::Write), "the zeros are written");
            (step.op == Op::Allocate && !can_reserve).then_some(Fault::Fails(Errno::OPNOTSUPP))
        });
        machine.block_on(append(&log, "a")).unwrap();

        let spare = machine.disk().crash(1).read(&file(&machine, "kraftlog.spare")).unwrap();
        assert_eq!(spare.len(), 1 << 20, "{can_reserve}");
    }
}

async fn append_until_full(log: &MetadataLog) {
    for bytes in [500_000, 20_000, 500, 1] {
        while append(log, vec![b'x'; bytes]).await.is_ok() {}
    }
}

#[test]
fn a_program_with_a_state_gets_out_of_a_disk_that_its_log_has_filled() {
    let machine = machine();
    machine.disk().set_capacity(Some(20 << 20));
    let log = try_open(&machine).unwrap();
    machine.block_on(async {
        append(&log, "a").await.unwrap();
        write_state(&log, "a").await.unwrap();
        append_until_full(&log).await;

        write_state(&log, "small").await.unwrap();
        assert_eq!(log.free_before(log.end_offset()).await.unwrap(), log.end_offset());
        append(&log, [b'y'; 1000]).await.unwrap();
    });
}

#[test]
fn a_log_whose_records_are_all_freed_takes_new_ones() {
    let machine = machine();
    machine.disk().set_capacity(Some(8 << 20));
    let log = try_open(&machine).unwrap();
    machine.block_on(async {
        append_until_full(&log).await;
        assert_eq!(log.free_before(log.end_offset()).await.unwrap(), log.end_offset());
        append(&log, "after").await.unwrap();
    });

    let machine = on(machine.disk().crash(1));
    assert_eq!(machine.block_on(state(&try_open(&machine).unwrap())), "after");
}

#[test]
fn the_state_file_catches_up_on_a_full_disk() {
    let machine = machine();
    let log = try_open(&machine).unwrap();
    machine.block_on(async {
        append(&log, [b'x'; 900]).await.unwrap();
        machine.rt().sleep(Duration::from_secs(5)).await;
        fill_disk(&machine);
        append(&log, [b'x'; 900]).await.unwrap();
        append(&log, [b'x'; 900]).await.unwrap();
        machine.rt().sleep(Duration::from_secs(2)).await;
    });

    let machine = on(machine.disk().fork(1));
    machine.disk().set_capacity(None);
    let segment = file(&machine, ".log");
    let mut bytes = machine.disk().read(&segment).unwrap();
    bytes[2048..2560].fill(0);
    machine.disk().write(&segment, &bytes).unwrap();

    assert_eq!(try_open(&machine).unwrap_err().kind(), kraftlog::ErrorKind::Corrupt);
}

/// A kill in the middle of a write leaves its first pages in preallocated space.
#[test]
fn each_kill_in_a_large_append_opens() {
    let machine = machine();
    let log = try_open(&machine).unwrap();
    let mut rng = fastrand::Rng::with_seed(1);
    let records =
        Vec::from_iter((0..1000).map(|_| Vec::from_iter(std::iter::repeat_with(|| rng.u8(1..)).take(4000))));

    // Only this earlier record has zeros.
    machine.block_on(append(&log, [0; 2000])).unwrap();
    machine.block_on(machine.rt().sleep(Duration::from_secs(5)));
    let segment = file(&machine, ".log");

    let (keep, before) = std::sync::mpsc::channel();
    let path = segment.clone();
    machine.disk().on_step(move |disk, step| {
        if step.path == path && step.op == kraftlog::io::Op::Write {
            keep.send(disk.fork(1)).unwrap();
        }
        None
    });
    machine.block_on(log.append_records(log.last_epoch(), &records).unwrap().durable()).unwrap();
    machine.disk().clear_hook();
    let (before, bytes) = (before.try_iter().last().unwrap(), machine.disk().read(&segment).unwrap());

    let size = |at: usize| 12 + u32::from_be_bytes(bytes[at + 8..at + 12].try_into().unwrap()) as usize;
    let (start, end) = (size(0), size(0) + size(size(0)));
    let old = before.read(&segment).unwrap();
    assert!(old.len() >= end && old[start..].iter().all(|byte| *byte == 0), "the space is preallocated");

    // An open for each place would take long, so this finds those whose CRC differs as it would by one bit.
    let stored = crc::crc32c(&bytes[start + 21..end]);
    let cuts = Vec::from_iter((4096..end).step_by(4096));
    let differences: HashMap<u32, usize> = HashMap::from_iter(
        cuts.iter()
            .map(|&cut| (crc::extend_zeros(crc::crc32c(&bytes[start + 21..cut]), end - cut) ^ stored, cut)),
    );
    let mut is_near = vec![false; 1 << 20];
    differences.keys().for_each(|difference| is_near[(difference >> 12) as usize] = true);

    let (mut one, mut suspects) = (0x82f6_3b78_u32, vec![cuts[500]]);
    for _ in 0..(end - start - 21) * 8 {
        if is_near[(one >> 12) as usize] {
            suspects.extend(differences.get(&one));
        }
        one = (one >> 1) ^ ((one & 1) * 0x82f6_3b78);
    }

    assert!(suspects.len() > 1, "no place looks like a wrong bit");
    for cut in suspects {
        let (disk, mut torn) = (before.fork(1), old.clone());
        torn[..cut].copy_from_slice(&bytes[..cut]);
        disk.write(&segment, &torn).unwrap();
        try_open(&on(disk)).unwrap_or_else(|error| panic!("a kill after {cut} bytes: {}", chain(&error)));
    }
}
