//! The position with which a follower asks.

use crate::support::batch;
use crate::support::follower::{file, follow, id, leader};
use crate::support::sim_node::{machine, open, part};
use crate::support::snapshots::commit_and_snapshot;
use kraftlog::{Epoch, FetchAnswer, NodeId, Offset, SnapshotId};
use kraftlog_codecs::names::{checkpoint_name, segment_name};
use kraftlog_io::Op;
use kraftlog_io::sim::{Fault, Latency};

#[test]
fn records_whose_sync_has_failed_are_not_in_the_durable_position() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..5).await;
        let before = log.position();
        assert_eq!(log.durable_position(), before);
        machine.disk().on_step(|_, step| {
            let is_sync = step.op == Op::Sync && step.path == part(&segment_name(0));
            is_sync.then_some(Fault::LostSync { cache_keeps: true })
        });
        let queued = log.append_as_follower(Epoch(2), batch(5, 2, 3)).unwrap();
        queued.ticket().unwrap().durable().await.unwrap_err();
        assert_eq!((log.ends().end, log.durable_position()), (Offset(8), before));
    });
}

/// The node asked with its empty epoch, and got the same snapshot again and again.
#[test]
fn an_epoch_without_a_batch_ends_with_the_next_leader() {
    for calls_follow in [true, false] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = open(&machine).await;
            follow(&log, 1, 0..10).await;
            let before = log.position();
            log.initialize_leader_epoch(Epoch(2)).await.unwrap();
            if calls_follow {
                log.follow(Epoch(3), NodeId(1)).await.unwrap();
            } else {
                log.resign();
                let answer = FetchAnswer::Snapshot(id(10, 1));
                drop(log.apply_fetch(leader(3), log.durable_position(), answer).await.unwrap());
            }
            assert_eq!(log.durable_position(), before);
            let queued = log.append_as_follower(Epoch(3), batch(10, 1, 1)).unwrap();
            queued.ticket().unwrap().durable().await.unwrap();
            assert!(log.initialize_leader_epoch(Epoch(2)).await.is_err(), "an epoch is led once");
        });
    }
}

#[test]
fn an_empty_follower_gets_the_newest_snapshot_but_not_the_zero_checkpoint() {
    let machine = machine(Latency::None);
    machine.disk().write(&part(&checkpoint_name(0, 0)), &file(SnapshotId::ZERO, 1)).unwrap();
    machine.block_on(async {
        let log = open(&machine).await;
        let empty = log.position();
        follow(&log, 1, 0..1).await;
        let second = log.position();
        follow(&log, 1, 1..10).await;
        assert!(matches!(log.answer_fetch(empty, 1).await, Ok(FetchAnswer::Records { .. })));
        commit_and_snapshot(&log, id(5, 1)).await;
        assert_eq!(log.answer_fetch(empty, 1).await.unwrap(), FetchAnswer::Snapshot(id(5, 1)));
        assert!(matches!(log.answer_fetch(second, 1).await, Ok(FetchAnswer::Records { .. })));
    });
}
