//! Answers to candidates, and what an election leaves in `quorum-state`.

use crate::support::follower::follow;
use crate::support::sim_node::{both, machine, node_1, open, part, state, try_open};
use crate::support::{append_from_leader, batch, fixtures, voters, voters_batch};
use kraftlog::bare_log::VoteOutcome::{
    Granted, InvalidRequest, LeaderKnown, LogBehind, OldEpoch, VotedAlready,
};
use kraftlog::{Epoch, EpochEnd, NodeId, Offset};
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency, Machine};

fn at(epoch: i32, end: i64) -> EpochEnd {
    EpochEnd { epoch: Epoch(epoch), end_offset: Offset(end) }
}

fn node(id: i32) -> Vote {
    Vote { id, directory_id: Uuid([7; 16]) }
}

/// What a power cut leaves.
fn durable(machine: &Machine) -> QuorumState {
    QuorumState::parse(&machine.disk().crash(1).read(&part("quorum-state")).unwrap()).unwrap()
}

#[test]
fn votes_follow_kafkas_rules_and_are_durable() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let log = open(&machine).await;
        append_from_leader(&log, 3, voters_batch(0, 3, 1)).await;
        assert_eq!(log.vote(Epoch(2), node(2), at(1, 9)).await.unwrap(), OldEpoch(Epoch(3)));
        log.follow(Epoch(4), NodeId(9)).await.unwrap();
        let other_disk = Vote { id: 2, directory_id: Uuid([8; 16]) };
        for (epoch, candidate, position, outcome, recorded) in [
            (4, node(2), at(3, 9), LeaderKnown(NodeId(9)), (4, None)),
            (5, node(2), at(5, 9), InvalidRequest, (4, None)),
            (5, node(2), at(3, -1), InvalidRequest, (4, None)),
            (5, node(-1), at(3, 9), InvalidRequest, (4, None)),
            (5, node(2), at(3, 1), LogBehind(at(3, 2)), (5, None)),
            (5, node(2), at(2, 9), LogBehind(at(3, 2)), (5, None)),
            (5, node(2), at(3, 2), Granted, (5, Some(node(2)))),
            (5, node(2), at(0, 0), Granted, (5, Some(node(2)))),
            (5, node(3), at(4, 9), VotedAlready(NodeId(2)), (5, Some(node(2)))),
            (5, other_disk, at(4, 9), VotedAlready(NodeId(2)), (5, Some(node(2)))),
            (6, node(3), at(4, 1), Granted, (6, Some(node(3)))),
            (5, node(2), at(4, 9), OldEpoch(Epoch(6)), (6, Some(node(3)))),
        ] {
            let answer = log.vote(Epoch(epoch), candidate, position).await.unwrap();
            let file = durable(&machine);
            assert_eq!((answer, (file.leader_epoch, file.voted)), (outcome, recorded), "{position:?}");
        }
        assert!(log.append_as_follower(Epoch(5), batch(2, 5, 1)).is_err(), "the epoch has gone back");
    });
}

#[test]
fn a_vote_counts_queued_appends_and_queued_votes_but_no_failed_one() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..5).await;
        let _queued = log.append_as_follower(Epoch(1), batch(5, 1, 1)).unwrap();
        assert_eq!(log.vote(Epoch(2), node(2), at(1, 5)).await.unwrap(), LogBehind(at(1, 6)));
        let ask = |id| log.vote(Epoch(2), node(id), at(1, 6));
        machine.disk().on_step(|_, step| (step.op == Op::Write).then_some(Fault::Fails(Errno::NOSPC)));
        ask(4).await.unwrap_err();
        machine.disk().clear_hook();
        let (first, second) = both(ask(3), ask(4)).await;
        assert_eq!((first.unwrap(), second.unwrap()), (Granted, VotedAlready(NodeId(3))));
    });
}

#[test]
fn leaders_and_followers_record_what_kafka_records() {
    let kafkas = |name| {
        let path = fixtures().join("control-files/quorum-state").join(name);
        QuorumState::parse(&std::fs::read(path).unwrap()).unwrap()
    };
    let machine = machine(Latency::None);
    machine.block_on(async {
        let (log, _) = try_open(&machine, node_1()).await.unwrap();
        log.follow(Epoch(1), NodeId(9)).await.unwrap();
        append_from_leader(&log, 1, voters_batch(0, 1, 1)).await;
        assert!(matches!(durable(&machine).version_data, VersionData::V0 { .. }));

        assert_eq!(log.vote(Epoch(2), node(1), log.position()).await.unwrap(), Granted);
        let change = log.become_leader(Epoch(2), &voters(1).voters[0], &[NodeId(1)]).await.unwrap();
        change.durable().await.unwrap();
        assert_eq!(durable(&machine), kafkas("v1-leader-4.4.0"));

        let follower = kafkas("v1-follower-that-voted-for-the-leader-4.4.0");
        assert_eq!(log.vote(Epoch(12), follower.voted.unwrap(), at(11, 9)).await.unwrap(), Granted);
        assert!(log.append_as_leader(Epoch(2), batch(0, 2, 1)).is_err());
        log.follow(Epoch(12), NodeId(4)).await.unwrap();
        assert_eq!(durable(&machine), follower);
        log.follow(Epoch(13), NodeId(4)).await.unwrap();
        assert_eq!(durable(&machine), state(13, Some(4), None));
    });
}
