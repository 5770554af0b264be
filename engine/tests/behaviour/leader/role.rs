//! Who may lead a log, and whom it may follow, if the caller names no node, or `quorum-state` is outdated.

use crate::support::follower::{follow, id, leader};
use crate::support::sim_node::{DIR, machine, node_1, open, part, state, try_open};
use crate::support::{NO_OP, batch, voters};
use kraftlog::bare_log::{AppendError, ElectionError, FetchOutcome, LogError, OpenError};
use kraftlog::snapshot::SnapshotError;
use kraftlog::{
    Bytes, Epoch, EpochEnd, FetchAnswer, LogConfig, MetadataLog, NodeId, Offset, Voter, VoterSet,
};
use kraftlog_codecs::quorum::{QuorumState, VersionData};
use kraftlog_io::sim::{Latency, Machine};
use std::path::Path;

fn voter(id: i32) -> Voter {
    Voter { id, ..Voter::default() }
}

async fn open_with_voters(machine: &Machine, ids: &[i32]) -> MetadataLog {
    let mut config = LogConfig::default();
    config.static_voters =
        Some(VoterSet { voters: ids.iter().copied().map(voter).collect(), ..VoterSet::default() });
    try_open(machine, config).await.unwrap().0
}

fn machine_of_node_2() -> Machine {
    let machine = machine(Latency::None);
    let text = b"version=1\nnode.id=2\ncluster.id=Jk01gj4RQRegVl2GLqYuTg\n";
    machine.disk().write(&Path::new(DIR).join("meta.properties"), text).unwrap();
    machine
}

/// A program that leads without an election ran once on a stopped voter. Then two voters had different records at one offset.
#[test]
fn the_directory_of_a_voter_is_led_only_after_an_election() {
    let machine = machine_of_node_2();
    machine.block_on(async {
        let log = open_with_voters(&machine, &[1, 2, 3]).await;
        let refused = log.initialize_leader_epoch(Epoch(1)).await.unwrap_err();
        assert!(matches!(refused, ElectionError::NotRecorded { node: NodeId(2), .. }), "{refused}");
        assert!(matches!(
            log.become_leader(Epoch(1), &voter(3), &[]).await,
            Err(ElectionError::OtherNode { .. })
        ));

        log.quorum_state().write(&state(1, Some(2), None)).await.unwrap();
        log.initialize_leader_epoch(Epoch(1)).await.unwrap();
        assert!(matches!(
            log.append_leader_change(Epoch(1), &voter(3), &[]),
            Err(ElectionError::OtherNode { .. })
        ));
        log.become_leader(Epoch(2), &voter(2), &[NodeId(2)]).await.unwrap().durable().await.unwrap();
    });
}

#[test]
fn a_damaged_identity_does_not_make_a_scratch_directory() {
    let machine = machine(Latency::None);
    machine.disk().write(&Path::new(DIR).join("meta.properties"), b"").unwrap();
    machine.block_on(async {
        let log = open_with_voters(&machine, &[1, 2, 3]).await;
        assert!(matches!(log.initialize_leader_epoch(Epoch(1)).await, Err(ElectionError::NoNodeId { .. })));
        log.become_leader(Epoch(1), &voter(2), &[NodeId(2)]).await.unwrap().durable().await.unwrap();
    });
}

#[test]
fn the_directory_of_another_node_is_refused() {
    let machine = machine_of_node_2();
    machine.block_on(async {
        let before = machine.disk().files();
        let refused = try_open(&machine, node_1()).await.unwrap_err();
        assert!(
            matches!(refused, OpenError::NodeIdMismatch { expected: NodeId(1), found: NodeId(2), .. }),
            "{refused}"
        );
        assert!(machine.disk().files() == before);
    });
}

#[test]
fn the_only_voter_needs_no_election_unless_the_program_has_named_its_node() {
    let leads = |configured: Option<i32>, static_voter: Option<i32>, stored_voters: &[i32]| {
        let machine = machine_of_node_2();
        let version_data = VersionData::V0 {
            cluster_id: String::new(),
            applied_offset: 0,
            current_voters: stored_voters.to_vec(),
        };
        let stored = QuorumState { version_data, ..state(0, None, None) };
        machine.disk().write(&part("quorum-state"), stored.format().as_bytes()).unwrap();

        let mut config = LogConfig::default();
        (config.node_id, config.static_voters) = (configured.map(NodeId), static_voter.map(voters));
        machine.block_on(async {
            let log = try_open(&machine, config).await.unwrap().0;
            log.initialize_leader_epoch(Epoch(1)).await.is_ok()
        })
    };

    assert!(leads(None, Some(2), &[2]) && leads(None, None, &[2]));
    assert!(!leads(None, Some(3), &[3]) && !leads(None, None, &[1, 2, 3]) && !leads(None, None, &[]));
    assert!(!leads(Some(2), Some(2), &[2]));

    // The only voter of a static quorum, directly after its format.
    let machine = machine_of_node_2();
    machine.block_on(async { open(&machine).await.initialize_leader_epoch(Epoch(1)).await.unwrap() });
}

#[test]
fn a_log_without_a_node_id_leads_no_epoch_that_has_another_leader() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let is_taken = async |log: &MetadataLog, epoch| {
            matches!(
                log.initialize_leader_epoch(Epoch(epoch)).await,
                Err(ElectionError::HasLeader { leader: NodeId(1), .. })
            )
        };
        let log = open(&machine).await;
        log.follow(Epoch(5), NodeId(1)).await.unwrap();
        assert!(is_taken(&log, 5).await);
        log.close().await.unwrap();

        let log = open(&machine).await;
        assert!(is_taken(&log, 5).await);

        // A program that stores its own elections.
        log.quorum_state().write(&state(6, Some(2), None)).await.unwrap();
        log.initialize_leader_epoch(Epoch(6)).await.unwrap();

        log.initialize_leader_epoch(Epoch(7)).await.unwrap();
        assert!(matches!(log.follow(Epoch(7), NodeId(1)).await, Err(ElectionError::OwnEpoch { .. })));
        log.append_records(Epoch(7), [NO_OP]).unwrap().durable().await.unwrap();
    });
}

/// A copy was made during an election. The deposed leader of epoch 2 then truncated the acknowledged records of epoch 3.
#[test]
fn a_node_is_in_the_epoch_of_its_log_if_its_vote_is_outdated_or_missing() {
    for (config, stored) in [node_1(), LogConfig::default()]
        .into_iter()
        .flat_map(|config| [None, Some(1), Some(2)].map(|stored| (config.clone(), stored)))
    {
        let machine = machine(Latency::None);
        machine.block_on(async {
            let log = open(&machine).await;
            follow(&log, 1, 0..2).await;
            follow(&log, 3, 2..4).await;
            log.close().await.unwrap();
            if let Some(epoch) = stored {
                machine
                    .disk()
                    .write(&part("quorum-state"), state(epoch, Some(3), None).format().as_bytes())
                    .unwrap();
            }

            let has_node_id = config.node_id.is_some();
            let log = try_open(&machine, config).await.unwrap().0;
            let goes_down = |result| matches!(result, Err(ElectionError::EpochGoesDown { stored: 3, .. }));

            // The program of a scratch directory stores what it likes, and the log still refuses that leader.
            let written = log.quorum_state().write(&state(2, Some(3), None)).await;
            assert!(if has_node_id { goes_down(written) } else { written.is_ok() });

            let (before, asked) = (machine.disk().files(), log.durable_position());
            assert!(goes_down(log.follow(Epoch(2), NodeId(3)).await));
            for answer in [
                FetchAnswer::Diverging(EpochEnd { epoch: Epoch(1), end_offset: Offset(2) }),
                FetchAnswer::Snapshot(id(3, 2)),
                FetchAnswer::Records { bytes: Bytes::new(), high_watermark: Offset(4) },
            ] {
                let refused = log.apply_fetch(leader(2), asked, answer).await.unwrap_err();
                let LogError::Append(AppendError::NotFollowing { recorded, .. }) = refused else {
                    panic!("{refused}")
                };
                assert_eq!(recorded, Some(Epoch(3)));
            }
            assert!(matches!(
                log.store_snapshot(id(2, 1), leader(2)).await,
                Err(SnapshotError::NotFollowing { .. })
            ));
            let refused = log.become_leader(Epoch(3), &voter(1), &[NodeId(1)]).await.unwrap_err();
            assert!(matches!(refused, ElectionError::NotAbove { .. }), "{refused}");

            assert!(machine.disk().files() == before && log.high_watermark() == Offset(0));
            log.follow(Epoch(3), NodeId(2)).await.unwrap();
        });
    }
}

/// The answer was appended to the records of another leader, and committed them. The logs then differed for ever.
#[test]
fn late_records_do_not_continue_other_records_that_end_at_the_same_offset() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open(&machine).await;
        follow(&log, 1, 0..10).await;
        let asked = log.durable_position();
        let late = FetchAnswer::Records { bytes: batch(10, 3, 1).into(), high_watermark: Offset(11) };

        log.truncate_to(Offset(9)).await.unwrap();
        follow(&log, 2, 9..10).await;
        assert!(matches!(log.apply_fetch(leader(3), asked, late).await, Ok(FetchOutcome::Nothing)));
        assert_eq!((log.end_offset(), log.high_watermark()), (Offset(10), Offset(0)));
    });
}

/// In Kafka's answers, the leader -1 means that no leader is known.
#[test]
fn the_id_minus_one_keeps_no_real_leader_or_candidate_out() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = open_with_voters(&machine, &[-1]).await;
        assert!(matches!(log.follow(Epoch(5), NodeId(-1)).await, Err(ElectionError::NegativeId { .. })));
        let refused = log.become_leader(Epoch(5), &voter(-1), &[]).await.unwrap_err();
        assert!(matches!(refused, ElectionError::NegativeId { .. }), "{refused}");

        log.close().await.unwrap();

        let log = open(&machine).await;
        log.quorum_state().write(&state(5, Some(-1), Some(-1))).await.unwrap();
        assert_eq!(log.quorum_state().read().await.unwrap(), Some(state(5, None, None)));
        log.follow(Epoch(5), NodeId(1)).await.unwrap();
    });
}

#[test]
fn a_leader_takes_no_high_watermark_from_the_answer_to_a_fetch() {
    let machine = machine(Latency::None);
    machine.block_on(async {
        let log = crate::support::sim_node::leader(&machine).await;
        log.append_records(Epoch(1), [NO_OP]).unwrap().durable().await.unwrap();

        let answer = FetchAnswer::Records { bytes: Bytes::new(), high_watermark: Offset(1) };
        let refused = log.apply_fetch(leader(1), log.position(), answer).await.unwrap_err();
        assert!(matches!(refused, LogError::Append(AppendError::IsLeader { .. })), "{refused}");
        assert_eq!(log.high_watermark(), Offset(0));
    });
}
