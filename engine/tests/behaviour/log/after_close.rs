//! After a close, each call on a clone of the handle ends, and says `Closed`.

use crate::support::follower::{follow, id, leader};
use crate::support::sim_node::{both, machine, open, try_open};
use crate::support::snapshots::commit_and_snapshot;
use crate::support::{NO_OP, batch};
use kraftlog::bare_log::Isolation;
use kraftlog::bootstrap::ReplayedState;
use kraftlog::{Bytes, Epoch, FetchAnswer, LogConfig, NodeId, Offset, Voter};
use kraftlog_codecs::quorum::Vote;
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::sim::Latency;

macro_rules! assert_closed {
    ($($call:expr;)*) => {
        $(
            let Err(error) = $call else { panic!("{} succeeds", stringify!($call)) };
            assert!(format!("{error:?}").contains("Closed"), "{}: {error:?}", stringify!($call));
        )*
    };
}

/// A closed log answered fetches with records that a later open had truncated, and the fetch loop of a follower never ended.
#[test]
fn calls_that_need_no_lane_are_refused_too() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..6).await;
        commit_and_snapshot(&log, id(3, 1)).await;
        log.update_high_watermark(Offset(5));
        let mut writer = log.create_snapshot(id(5, 1)).await.unwrap();
        let mut replay = log.replay(Some(Offset(0)));
        replay.next().await.unwrap();
        log.clone().close().await.unwrap();

        let (end, me) = (log.position(), Voter::default());
        let nothing = FetchAnswer::Records { bytes: Bytes::new(), high_watermark: Offset(6) };
        assert_closed! {
            log.read(Offset(5), Isolation::Uncommitted, 1).await;
            log.read(Offset(6), Isolation::Uncommitted, 1).await;
            log.answer_fetch(end, 1).await;
            log.answer_fetch(kraftlog::EpochEnd { end_offset: Offset(9), ..end }, 1).await;
            log.apply_fetch(leader(1), end, nothing).await;
            log.append_as_follower(Epoch(1), batch(6, 2, 1));
            log.committed(Offset(1)).await;
            log.vote(Epoch(0), Vote { id: -1, directory_id: Uuid::ZERO }, end).await;
            log.become_leader(Epoch(1), &me, &[NodeId(0)]).await;
            log.append_leader_change(Epoch(2), &me, &[NodeId(0)]);
            log.activate(Epoch(2), &ReplayedState::new(), 1).await;
            log.truncate_to_latest_snapshot().await;
            log.create_snapshot(id(3, 1)).await;
            log.open_snapshot(id(3, 1)).await;
            log.snapshot_bytes(id(3, 1), u64::MAX, 1).await;
            log.store_snapshot(id(3, 1), leader(1)).await;
            writer.append(&[NO_OP]).await;
            replay.next().await;
        }
        assert_eq!(log.high_watermark(), Offset(5));
    });
}

#[test]
fn an_append_that_waits_for_space_ends_with_the_close() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.queue_bytes_max = 100;
        let log = try_open(&machine, config).await.unwrap().0;
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        let _queued = log.append_records(Epoch(1), [NO_OP]).unwrap();

        let (waiting, closed) =
            both(log.append_records_when_possible(Epoch(1), [NO_OP]), log.clone().close()).await;
        closed.unwrap();
        assert_closed! {
            waiting;
            log.append_records(Epoch(1), [NO_OP]);
        }
    });
}
