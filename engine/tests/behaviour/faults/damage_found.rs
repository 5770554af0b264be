//! What follows when a reader finds damage in a segment or a snapshot of an open log.

use crate::support::follower::{follow, id};
use crate::support::sim_node::{machine, open, part, try_open};
use crate::support::snapshots::commit_and_snapshot;
use kraftlog::bare_log::{Isolation, LogError, OpenError, Role};
use kraftlog::snapshot::{SnapshotError, SnapshotReader};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, LogConfig, MetadataLog, Offset};
use kraftlog_codecs::names::segment_name;
use kraftlog_io::sim::{Latency, Machine};
use std::path::Path;

fn damage_middle(machine: &Machine, path: &Path) {
    let mut bytes = machine.disk().read(path).unwrap();
    let at = bytes.len() / 2 - 3;
    bytes[at] ^= 1;
    machine.disk().write(path, &bytes).unwrap();
}

/// A log of 20 records with these snapshots, of which this process has read nothing.
async fn restarted(machine: &Machine, snapshots: &[i64]) -> MetadataLog {
    let log = open(machine).await;
    follow(&log, 1, 0..20).await;
    for end in snapshots {
        commit_and_snapshot(&log, id(*end, 1)).await;
    }
    log.close().await.unwrap();
    open(machine).await
}

async fn read_to_damage(mut reader: SnapshotReader) {
    while let Ok(batch) = reader.next_batch().await {
        assert!(batch.is_some(), "the snapshot is intact");
    }
}

/// The log end at the next start, if the power fails right after `find` has found damage at offset 9.
fn next_start(role: Role, snapshot_end: i64, find: impl AsyncFn(&MetadataLog)) -> Result<Offset, OpenError> {
    let machine = machine(Latency::Between(10, 100));
    let disk = machine.block_on(async {
        let log = restarted(&machine, &[snapshot_end]).await;
        damage_middle(&machine, &part(&segment_name(0)));
        find(&log).await;
        machine.disk().crash(1)
    });
    let (machine, mut config) = (Machine::with_disk(disk, Latency::None, 1), LogConfig::default());
    config.role = role;
    machine.block_on(try_open(&machine, config)).map(|(log, _)| log.end_offset())
}

/// At each start of an observer, open succeeded and the replay failed.
#[test]
fn the_next_open_treats_a_damaged_batch_as_the_role_says() {
    let read =
        async |log: &MetadataLog| assert!(log.read(Offset(9), Isolation::Uncommitted, 1).await.is_err());
    let truncate = async |log: &MetadataLog| assert!(log.truncate_to(Offset(10)).await.is_err());
    assert_eq!(next_start(Role::Observer, 5, read).unwrap(), Offset(9));
    assert_eq!(next_start(Role::Observer, 5, truncate).unwrap(), Offset(9));
    assert_eq!(next_start(Role::Observer, 15, read).unwrap(), Offset(15));
    assert_eq!(next_start(Role::Voter, 5, read).unwrap(), Offset(20));
}

/// Followers fetched a snapshot in which the leader's cleaning had found a wrong CRC.
#[test]
fn a_damaged_snapshot_is_not_offered_whoever_finds_it() {
    for finder in ["cleaning", "reader", "follower"] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let (log, newest) = (restarted(&machine, &[5, 10]).await, id(10, 1));
            damage_middle(&machine, &log.snapshot_path(newest));
            match finder {
                "cleaning" => assert!(log.delete_before(newest).await.is_err()),
                "reader" => read_to_damage(log.open_snapshot(newest).await.unwrap()).await,
                _ => {
                    machine.disk().write(&log.snapshot_path(newest), &[]).unwrap();
                    assert!(log.snapshot_bytes(newest, 0, 1).await.is_err());
                }
            }
            let empty = EpochEnd { epoch: Epoch(0), end_offset: Offset(0) };
            assert_eq!(
                log.answer_fetch(empty, 1).await.unwrap(),
                FetchAnswer::Snapshot(id(5, 1)),
                "{finder}"
            );
            assert!(matches!(log.snapshot_bytes(newest, 0, 1).await, Err(SnapshotError::Unknown { .. })));
        });
    }
}

#[test]
fn a_snapshot_that_was_written_again_is_served_although_its_old_file_is_open() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let (log, id) = (restarted(&machine, &[10]).await, id(10, 1));
        damage_middle(&machine, &log.snapshot_path(id));
        log.snapshot_bytes(id, 0, 1).await.unwrap();
        let late = log.open_snapshot(id).await.unwrap();
        read_to_damage(log.open_snapshot(id).await.unwrap()).await;
        commit_and_snapshot(&log, id).await;
        read_to_damage(late).await;
        let served = log.snapshot_bytes(id, 0, 1 << 20).await.unwrap().bytes;
        assert_eq!(served, machine.disk().read(&log.snapshot_path(id)).unwrap());
    });
}

#[test]
fn without_a_snapshot_no_records_continue_a_log_that_differs_before_the_start() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let (log, id) = (open(&machine).await, id(10, 2));
        follow(&log, 2, 0..20).await;
        commit_and_snapshot(&log, id).await;
        log.delete_before(id).await.unwrap();
        damage_middle(&machine, &log.snapshot_path(id));
        read_to_damage(log.open_snapshot(id).await.unwrap()).await;
        let fetch = |epoch| log.answer_fetch(EpochEnd { epoch: Epoch(epoch), end_offset: Offset(10) }, 1);
        assert!(matches!(fetch(1).await, Err(LogError::OutOfRange { .. })));
        assert!(matches!(fetch(2).await, Ok(FetchAnswer::Records { .. })));
    });
}
