//! Votes, resignations, and epochs that are written at the same time, or fail.

use crate::support::follower::{follow, id, leader};
use crate::support::sim_node::{begin_and_drop, both, machine, node_1, open, part, state, try_open};
use crate::support::{append_from_leader, batch, voters};
use kraftlog::bare_log::{AppendError, Isolation, LogError};
use kraftlog::bootstrap::{BootstrapError, ReplayedState};
use kraftlog::{Epoch, EpochEnd, FetchAnswer, LogConfig, NodeId, Offset, Voter};
use kraftlog_codecs::batch::Batches;
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_io::Op;
use kraftlog_io::sim::{Errno, Fault, Latency};

/// The node was elected in epoch 5 and begins it, while another task records a vote for node 3 in epoch 6.
#[test]
fn a_vote_recorded_while_an_older_epoch_begins_ends_that_leadership() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let (log, _) = try_open(&machine, node_1()).await.unwrap();
        let quorum = log.quorum_state();
        quorum.write(&state(5, Some(1), None)).await.unwrap();
        let vote = state(6, None, Some(3));
        let (begun, voted) = both(log.initialize_leader_epoch(Epoch(5)), quorum.write(&vote)).await;
        voted.unwrap();
        println!("begun: {begun:?}");
        let appended = log.append_as_leader(Epoch(5), batch(0, 5, 1));
        assert!(appended.is_err(), "leads epoch 5 after a durable vote in epoch 6: {:?}", appended.unwrap());
    });
}

/// The first of two votes finds no space, and the second one is recorded.
#[test]
fn a_vote_that_fails_does_not_bring_back_a_leadership_that_a_later_vote_ended() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.initialize_leader_epoch(Epoch(4)).await.unwrap();
        log.append_as_leader(Epoch(4), batch(0, 4, 1)).unwrap().durable().await.unwrap();
        // The log frees space and tries again, once.
        let mut left = 2;
        machine.disk().on_step(move |_, step| {
            let fails = left > 0 && step.op == Op::Create && step.path.ends_with("quorum-state.tmp");
            left -= u32::from(fails);
            fails.then_some(Fault::Fails(Errno::NOSPC))
        });
        let quorum = log.quorum_state();
        let (first, second) = (state(5, None, Some(2)), state(6, None, Some(3)));
        let (first, second) = both(quorum.write(&first), quorum.write(&second)).await;
        machine.disk().clear_hook();
        first.unwrap_err();
        second.unwrap();
        let appended = log.append_as_leader(Epoch(4), batch(0, 4, 1));
        assert!(appended.is_err(), "leads epoch 4 after a durable vote in epoch 6");
    });
}

#[test]
fn a_leader_that_resigns_while_its_epoch_begins_appends_nothing() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        let (begun, ()) = both(log.initialize_leader_epoch(Epoch(5)), async { log.resign() }).await;
        println!("begun: {begun:?}");
        let appended = log.append_as_leader(Epoch(5), batch(0, 5, 1));
        assert!(appended.is_err(), "leads epoch 5 after it resigned");
    });
}

/// A combined Kafka node votes before it asks for the lock of the directory.
#[test]
fn a_vote_that_another_process_recorded_is_not_replaced() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.quorum_state().write(&state(6, None, None)).await.unwrap();
        let of_kafka = state(7, None, Some(2));
        machine.disk().write(&part("quorum-state"), of_kafka.format().as_bytes()).unwrap();
        let written = log.quorum_state().write(&state(7, None, Some(3))).await;
        let found = machine.disk().read(&part("quorum-state")).unwrap();
        let found = QuorumState::parse(&found).unwrap();
        assert!(written.is_err(), "two votes in epoch 7: node 2, then {:?}", found.voted);
    });
}

#[test]
fn a_vote_does_not_change_its_directory_in_two_steps() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        let quorum = log.quorum_state();
        let vote = |directory: u64| QuorumState {
            voted: Some(Vote { id: 2, directory_id: Uuid::from_halves(directory, directory) }),
            ..state(7, None, None)
        };
        quorum.write(&vote(100)).await.unwrap();
        quorum.write(&vote(200)).await.unwrap_err();
        let forgotten = quorum.write(&vote(0)).await;
        let changed = quorum.write(&vote(200)).await;
        assert!(changed.is_err(), "voted for two directories; {forgotten:?}");
    });
}

/// What `write` accepts, open accepts.
#[test]
fn a_node_starts_with_every_quorum_state_that_it_wrote() {
    let v0 = |cluster_id: &str, voters: Vec<i32>| QuorumState {
        version_data: VersionData::V0 {
            cluster_id: cluster_id.to_string(),
            applied_offset: 0,
            current_voters: voters,
        },
        ..state(1, None, None)
    };
    let mut faults = Vec::new();
    for given in [
        state(-1, None, None),
        state(i32::MIN, None, None),
        state(1, Some(-5), None),
        state(1, None, Some(-5)),
        v0("another cluster", vec![1]),
        v0("", vec![-7]),
    ] {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let mut config = LogConfig::default();
            config.cluster_id = Some("this cluster".to_string());
            let (log, _) = try_open(&machine, config.clone()).await.unwrap();
            let written = log.quorum_state().write(&given).await;
            log.close().await.unwrap();
            if written.is_ok()
                && let Err(error) = try_open(&machine, config).await
            {
                faults.push(format!("{} was written, and then: {error}", given.format()));
            }
        });
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

/// The fetch was made in epoch 4; its answer arrives after the vote in epoch 6.
#[test]
fn a_follower_that_voted_in_a_newer_epoch_takes_nothing_of_the_old_leader() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let (log, _) = try_open(&machine, node_1()).await.unwrap();
        log.follow(Epoch(4), NodeId(2)).await.unwrap();
        log.quorum_state().write(&state(6, None, Some(3))).await.unwrap();
        let appended = log.append_as_follower(Epoch(4), batch(0, 4, 1));
        assert!(appended.is_err(), "took a batch of epoch 4 after a vote in epoch 6");
    });
}

/// A leader of epoch 4 resigns while a vote waits that then finds no space.
#[test]
fn a_leader_that_resigns_before_a_vote_fails_appends_nothing() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.initialize_leader_epoch(Epoch(4)).await.unwrap();
        machine.disk().on_step(|_, step| {
            let is_vote = step.op == Op::Create && step.path.ends_with("quorum-state.tmp");
            is_vote.then_some(Fault::Fails(Errno::NOSPC))
        });
        let (quorum, vote) = (log.quorum_state(), state(5, None, Some(2)));
        let (voted, ()) = both(quorum.write(&vote), async { log.resign() }).await;
        machine.disk().clear_hook();
        voted.unwrap_err();
        assert!(log.append_as_leader(Epoch(4), batch(0, 4, 1)).is_err(), "leads epoch 4 after it resigned");
    });
}

/// Elected in epoch 5, but the leader change could not be appended. Node 2 leads epoch 6 and has more of epoch 4.
#[test]
fn a_node_whose_epoch_stayed_empty_can_follow_the_next_leader() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.follow(Epoch(4), NodeId(2)).await.unwrap();
        append_from_leader(&log, 4, batch(0, 4, 1)).await;
        log.initialize_leader_epoch(Epoch(5)).await.unwrap();
        log.resign();
        log.follow(Epoch(6), NodeId(2)).await.unwrap();
        let appended = log.append_as_follower(Epoch(6), batch(1, 4, 1));
        assert!(appended.is_ok(), "{}", appended.unwrap_err());
    });
}

/// An epoch has begun but has no batch, and the node restarts. Kafka trusts `leader-epoch-checkpoint`, so that file must be right.
#[test]
fn after_a_clean_close_the_epoch_checkpoint_agrees_with_the_batches() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        append_from_leader(&log, 4, batch(0, 4, 1)).await;
        log.initialize_leader_epoch(Epoch(5)).await.unwrap();
        log.close().await.unwrap();
        let log = open(&machine).await;
        append_from_leader(&log, 6, batch(1, 4, 3)).await;
        let report = log.close().await.unwrap();
        assert!(report.clean);
        let file = machine.disk().read(&part("leader-epoch-checkpoint")).unwrap();
        let file = String::from_utf8(file).unwrap();
        assert!(!file.contains("5 1"), "all four records have epoch 4, and the file says {file:?}");
    });
}

/// The caller had dropped the first call after a timeout.
#[test]
fn two_activations_of_one_leader_write_the_first_records_once() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        log.append_as_leader(Epoch(1), batch(0, 1, 1)).unwrap().durable().await.unwrap();
        let new = ReplayedState::new();
        let (first, second) = both(log.activate(Epoch(1), &new, 1), log.activate(Epoch(1), &new, 1)).await;
        let refused = [first.is_err(), second.is_err()];
        assert!(refused == [false, true] || refused == [true, false], "{first:?}, {second:?}");
        assert!(matches!(first.and(second), Err(BootstrapError::NotReplayed { .. })));
        // Kafka could not read a second Begin record.
        let records = log.read(Offset(1), Isolation::Uncommitted, 1 << 20).await.unwrap();
        assert_eq!(Batches::new(&records.bytes).count(), 1);
    });
}

/// The epoch begins after an append that then finds no space.
#[test]
fn an_epoch_that_began_after_a_failed_append_can_still_be_led() {
    let machine = machine(Latency::Between(10, 20));
    machine.block_on(async {
        let mut config = LogConfig::default();
        config.static_voters = Some(voters(1));
        let (log, _) = try_open(&machine, config).await.unwrap();
        let failing = async {
            let ticket = log.append_at(Offset(0), Epoch(1), batch(0, 1, 3)).unwrap();
            machine.disk().on_step(|_, step| {
                let is_log = step.path.extension().is_some_and(|name| name == "log");
                (is_log && step.op == Op::Write).then_some(Fault::Fails(Errno::NOSPC))
            });
            ticket.durable().await.unwrap_err();
        };
        both(log.initialize_leader_epoch(Epoch(1)), failing).await.0.unwrap();
        machine.disk().clear_hook();
        let me = Voter { id: 1, ..Voter::default() };
        log.append_leader_change(Epoch(1), &me, &[NodeId(1)]).unwrap().durable().await.unwrap();
    });
}

/// A follower acknowledged records to the old leader after its vote for a candidate that did not have them.
#[test]
fn answers_of_the_old_leader_are_refused_while_a_vote_is_written() {
    let answers = [
        FetchAnswer::Records { bytes: batch(5, 1, 3).into(), high_watermark: Offset(5) },
        FetchAnswer::Diverging(EpochEnd { epoch: Epoch(1), end_offset: Offset(3) }),
        FetchAnswer::Snapshot(id(100, 1)),
    ];
    for answer in answers {
        let machine = machine(Latency::Between(10, 100));
        machine.block_on(async {
            let log = open(&machine).await;
            log.follow(Epoch(1), NodeId(1)).await.unwrap();
            follow(&log, 1, 0..5).await;
            begin_and_drop(log.quorum_state().write(&state(2, None, Some(2)))).await;
            let refused = log.apply_fetch(leader(1), log.position(), answer).await.unwrap_err();
            assert!(matches!(refused, LogError::Append(AppendError::NotFollowing { .. })), "{refused}");
            assert!(refused.to_string().contains("ignore this late answer"), "{refused}");
            log.flush().await.unwrap();
            assert_eq!(log.end_offset(), Offset(5));
        });
    }
}

#[test]
fn the_old_leader_is_accepted_again_when_all_votes_have_failed() {
    let machine = machine(Latency::Between(10, 100));
    machine.block_on(async {
        let (log, _) = try_open(&machine, node_1()).await.unwrap();
        log.follow(Epoch(1), NodeId(9)).await.unwrap();
        machine.disk().on_step(|_, step| {
            let fails = step.op == Op::Create && step.path.ends_with("quorum-state.tmp");
            fails.then_some(Fault::Fails(Errno::NOSPC))
        });
        let (quorum, vote) = (log.quorum_state(), state(2, None, Some(2)));
        let first = async {
            quorum.write(&vote).await.unwrap_err();
            assert!(log.append_as_follower(Epoch(1), batch(0, 1, 1)).is_err(), "the second vote waits");
        };
        both(first, quorum.write(&vote)).await.1.unwrap_err();
        follow(&log, 1, 0..1).await;
    });
}

/// The begin of epoch 2 failed and gave the leadership of epoch 1 back, although a vote in epoch 2 waited after it.
#[test]
fn no_epoch_below_that_of_a_vote_is_led() {
    let (with_id, without_id) = (machine(Latency::None), machine(Latency::None));
    let vote = state(2, None, Some(2));
    with_id.block_on(async {
        let (log, _) = try_open(&with_id, node_1()).await.unwrap();
        log.quorum_state().write(&state(1, Some(1), Some(1))).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        let (begun, voted) =
            both(log.initialize_leader_epoch(Epoch(2)), log.quorum_state().write(&vote)).await;
        assert!(begun.is_err() && voted.is_ok(), "{begun:?}, {voted:?}");
        assert!(log.append_as_leader(Epoch(1), batch(0, 1, 1)).is_err());
    });
    without_id.block_on(async {
        let log = open(&without_id).await;
        log.quorum_state().write(&vote).await.unwrap();
        assert!(log.initialize_leader_epoch(Epoch(1)).await.is_err());
        assert!(log.append_as_leader(Epoch(1), batch(0, 1, 1)).is_err());
        assert_eq!(log.last_epoch(), Epoch(0), "a refusal changes nothing");
    });
}

/// The epoch begins after an append that waits. A truncation, which is refused later, makes that append fail.
#[test]
fn an_epoch_begins_at_the_log_end_if_a_truncation_has_failed_the_appends_before_it() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        append_from_leader(&log, 1, crate::support::voters_batch(0, 1, 1)).await;
        let queued = log.append_as_follower(Epoch(1), batch(2, 1, 3)).unwrap().ticket().unwrap();
        let (begun, truncated) =
            both(log.initialize_leader_epoch(Epoch(2)), log.truncate_to(Offset(2))).await;
        assert!(begun.is_ok() && truncated.is_err(), "{begun:?}, {truncated:?}");
        assert!(matches!(queued.durable().await, Err(AppendError::Truncated)));
        let change = log.append_leader_change(Epoch(2), &voters(1).voters[0], &[NodeId(1)]).unwrap();
        assert_eq!(change.durable().await.unwrap().first, Offset(2));
    });
}
