//! What close leaves for this process and for others.

use crate::support::follower::{begin, file, id};
use crate::support::sim_node::{begin_and_drop, both, machine, open};
use crate::support::{NO_OP, wait};
use kraftlog::bare_log::{ElectionError, Isolation, LogError};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{Epoch, LogConfig, MetadataLog, Offset, SnapshotId};
use kraftlog_io::sim::Latency;
use std::time::Duration;

on_every_backend! {
    // "A tool that ran right after the node had stopped said that the directory is in use": close answered
    // while its lanes still held the lock.
    fn a_directory_is_free_for_others_when_close_answers(place: &Place) {
        for round in 1..=60 {
            let (log, _) = place.open();
            wait(log.initialize_leader_epoch(Epoch(round))).unwrap();
            log.append_records(Epoch(round), [NO_OP]).unwrap().durable_blocking().unwrap();
            wait(log.read(Offset(0), Isolation::Uncommitted, 1)).unwrap();
            log.close_blocking().unwrap();
            let lock = place.rt.lock_dir(place.path());
            assert!(lock.is_ok(), "round {round}: {}", lock.err().unwrap());
        }
    }

    // A closed log could not be opened again, because another part of the program still had a clone of its handle.
    fn a_closed_log_can_be_opened_again_while_clones_of_its_handle_exist(place: &Place) {
        let dir = place.lock();
        let (log, _) = MetadataLog::open_blocking(dir.clone(), LogConfig::default()).unwrap();
        let (clone, vote) = (log.clone(), log.quorum_state());
        assert!(log.close_blocking().unwrap().clean);
        let (again, _) = MetadataLog::open_blocking(dir, LogConfig::default()).unwrap();
        again.close_blocking().unwrap();
        assert!(place.rt.lock_dir(place.path()).is_ok(), "the clones do not keep the lock");
        assert!(matches!(wait(clone.flush()), Err(LogError::Closed)));
        assert!(matches!(wait(clone.open_snapshot(SnapshotId::ZERO)), Err(SnapshotError::ClosedDuringRead)));
        assert!(matches!(wait(clone.snapshot_bytes(SnapshotId::ZERO, 0, 1)), Err(SnapshotError::ClosedDuringRead)));
        assert!(matches!(wait(vote.read()), Err(ElectionError::Closed)));
    }
}

/// Runs a test on a thread of its own, so that a deadlock fails it and does not stop all tests.
fn without_deadlock(test: fn()) {
    let (done, is_done) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        test();
        done.send(())
    });
    is_done.recv_timeout(Duration::from_secs(60)).expect("the test ends");
}

/// A node that was stopped right after it had fetched a snapshot never ended.
#[test]
fn close_returns_while_a_received_snapshot_is_verified() {
    without_deadlock(|| {
        let machine = machine(Latency::Between(10, 100));
        machine.block_on(async {
            let log = open(&machine).await;
            let receiver = begin(&log, id(100, 1), &file(id(100, 1), 10)).await.unwrap();
            machine.rt().sleep(Duration::from_secs(1)).await;
            let (stored, closed) = both(receiver.finish(), log.close()).await;
            closed.unwrap();
            assert_eq!(open(&machine).await.end_offset(), Offset(if stored.is_ok() { 100 } else { 0 }));
        });
    });
}

#[test]
fn a_log_that_is_dropped_while_a_received_snapshot_is_verified_frees_its_directory() {
    without_deadlock(|| {
        let machine = machine(Latency::Between(10, 100));
        machine.block_on(async {
            let log = open(&machine).await;
            let receiver = begin(&log, id(100, 1), &file(id(100, 1), 10)).await.unwrap();
            machine.rt().sleep(Duration::from_secs(1)).await;
            begin_and_drop(receiver.finish()).await;
            drop(log);
            machine.rt().sleep(Duration::from_secs(1)).await;
            open(&machine).await.close().await.unwrap();
        });
    });
}

/// An open was refused as locked, because another task still had a handle of the log.
#[test]
fn an_open_waits_for_a_close_that_was_dropped() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let log = open(&machine).await;
        begin_and_drop(log.clone().close()).await;

        open(&machine).await.close().await.unwrap();
        assert!(matches!(log.close().await, Err(kraftlog::bare_log::LogError::Closed)));
    });
}
