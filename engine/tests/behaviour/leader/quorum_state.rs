//! `quorum-state` beside an open log.

use crate::support::sim_node::node_1;
use crate::support::{voters, voters_batch, wait};
use kraftlog::bare_log::ElectionError;
use kraftlog::{Epoch, ErrorKind, LogConfig, NodeId, Offset};
use kraftlog_codecs::quorum::{QuorumState, VersionData, Vote};
use kraftlog_codecs::uuid::Uuid;

fn voted(epoch: i32, id: Option<i32>) -> QuorumState {
    QuorumState {
        leader_id: None,
        leader_epoch: epoch,
        voted: id.map(|id| Vote { id, directory_id: Uuid([7; 16]) }),
        version_data: VersionData::V1,
    }
}

on_every_backend! {
    fn a_vote_is_durable_as_kafka_writes_it(place: &Place) {
        let (log, _) = place.open();
        assert_eq!(wait(log.quorum_state().read()).unwrap(), None);
        wait(log.quorum_state().write(&voted(7, Some(3)))).unwrap();
        let text = place.read_text(&place.part().join("quorum-state"));
        assert_eq!(
            text,
            r#"{"leaderId":-1,"leaderEpoch":7,"votedId":3,"votedDirectoryId":"BwcHBwcHBwcHBwcHBwcHBw","data_version":1}"#
        );
        drop(log);
        let (log, report) = place.open();
        assert!(report.is_quiet(), "{report}");
        assert_eq!(wait(log.quorum_state().read()).unwrap(), Some(voted(7, Some(3))));
    }

    fn a_vote_is_not_taken_back(place: &Place) {
        let (log, _) = place.open();
        let file = log.quorum_state();
        wait(file.write(&voted(7, Some(3)))).unwrap();
        for refused in [voted(6, None), voted(7, Some(2))] {
            assert_eq!(wait(file.write(&refused)).unwrap_err().kind(), ErrorKind::Refused);
        }
        assert_eq!(wait(file.read()).unwrap(), Some(voted(7, Some(3))));
        wait(file.write(&voted(8, Some(2)))).unwrap();
    }

    fn a_vote_is_not_forgotten_within_its_epoch(place: &Place) {
        // A node voted for 3 in epoch 7, wrote a state without the vote, and could vote for 2 in the same
        // epoch: two leaders of one epoch.
        let (log, _) = place.open();
        let file = log.quorum_state();
        wait(file.write(&voted(7, Some(3)))).unwrap();
        let error = wait(file.write(&voted(7, None))).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Refused);
        // With the leader of the epoch known no vote is given any more, and Kafka's version 0 drops it.
        wait(file.write(&QuorumState { leader_id: Some(2), ..voted(7, None) })).unwrap();
    }

    fn an_epoch_led_before_a_restart_is_not_led_again(place: &Place) {
        let mut config = LogConfig::default();
        config.node_id = Some(NodeId(1));
        let (log, _) = place.open_with(config.clone());
        let leader = QuorumState { leader_id: Some(1), ..voted(5, None) };
        wait(log.quorum_state().write(&leader)).unwrap();
        wait(log.initialize_leader_epoch(Epoch(5))).unwrap();
        drop(log);
        let (log, _) = place.open_with(config);
        let error = wait(log.initialize_leader_epoch(Epoch(5))).unwrap_err();
        assert!(matches!(error, ElectionError::LedBefore { led: Epoch(5), .. }), "{error}");
        wait(log.quorum_state().write(&QuorumState { leader_id: Some(1), ..voted(6, None) })).unwrap();
        wait(log.initialize_leader_epoch(Epoch(6))).unwrap();
    }

    // A node voted for 3, learned that 2 leads the epoch, and could then vote for 5 in the same epoch.
    fn after_the_leader_of_an_epoch_is_known_there_is_no_other_vote_or_leader(place: &Place) {
        let (log, _) = place.open();
        let file = log.quorum_state();
        wait(file.write(&voted(7, Some(3)))).unwrap();
        wait(file.write(&QuorumState { leader_id: Some(2), ..voted(7, None) })).unwrap();
        for refused in [
            QuorumState { leader_id: Some(4), ..voted(7, None) },
            QuorumState { leader_id: Some(2), ..voted(7, Some(5)) },
            voted(7, Some(5)),
            voted(7, None),
        ] {
            let error = wait(file.write(&refused)).unwrap_err();
            assert!(matches!(error, ElectionError::LeaderKnown { epoch: 7, stored: 2 }), "{error}");
        }
    }

    // A Kafka controller ended at each start: it begins as candidate if it finds its own vote, also beside a leader.
    fn the_loser_of_an_election_repeats_its_vote_after_a_restart(place: &Place) {
        let follower = QuorumState { leader_id: Some(2), ..voted(5, Some(1)) };
        let (log, _) = place.open_with(node_1());
        wait(log.quorum_state().write(&follower)).unwrap();
        drop(log);

        let (log, _) = place.open_with(node_1());
        wait(log.quorum_state().write(&voted(5, Some(1)))).unwrap();
        drop(log);

        let (log, _) = place.open_with(node_1());
        let file = log.quorum_state();
        assert_eq!(wait(file.read()).unwrap(), Some(follower));

        let other_directory = Some(Vote { id: 1, directory_id: Uuid([8; 16]) });
        let version_0 = VersionData::V0 { cluster_id: String::new(), applied_offset: 0, current_voters: vec![1, 2] };
        for refused in [
            voted(5, Some(3)),
            voted(5, None),
            QuorumState { leader_id: Some(1), ..voted(5, Some(1)) },
            QuorumState { voted: other_directory, ..voted(5, None) },
            QuorumState { voted: other_directory, version_data: version_0.clone(), ..voted(5, None) },
        ] {
            let error = wait(file.write(&refused)).unwrap_err();
            assert!(matches!(error, ElectionError::LeaderKnown { epoch: 5, stored: 2 }), "{error}");
        }

        // The leader may have truncated the upgrade of kraft.version.
        wait(file.write(&QuorumState { version_data: version_0, ..voted(5, Some(1)) })).unwrap();
    }

    // The node erased its vote, and the epoch got two leaders.
    fn a_node_does_not_lead_an_epoch_in_which_it_has_voted_for_another(place: &Place) {
        let (log, _) = place.open_with(node_1());
        let own = &voters(1).voters[0];
        log.append_at(Offset(0), Epoch(1), voters_batch(0, 1, 1)).unwrap().durable_blocking().unwrap();
        wait(log.quorum_state().write(&voted(5, Some(2)))).unwrap();

        let error = log.become_leader_blocking(Epoch(5), own, &[NodeId(1)]).unwrap_err();
        assert_eq!(error.to_string(), "this node voted for 2 in epoch 5 and cannot vote for 1");
        assert_eq!(wait(log.quorum_state().read()).unwrap(), Some(voted(5, Some(2))));

        log.become_leader_blocking(Epoch(6), own, &[NodeId(1)]).unwrap().durable_blocking().unwrap();
    }

    fn a_written_state_does_not_make_a_node_the_leader_after_its_vote_for_another(place: &Place) {
        let (log, _) = place.open_with(node_1());
        let file = log.quorum_state();
        wait(file.write(&voted(5, Some(2)))).unwrap();

        for vote in [None, Some(2)] {
            let error = wait(file.write(&QuorumState { leader_id: Some(1), ..voted(5, vote) })).unwrap_err();
            assert_eq!(error.to_string(), "this node voted for 2 in epoch 5 and cannot vote for 1");
        }
        assert_eq!(wait(file.read()).unwrap(), Some(voted(5, Some(2))));

        // A third node can have won without this vote.
        wait(file.write(&QuorumState { leader_id: Some(3), ..voted(5, Some(2)) })).unwrap();
    }

    // Version 0 forgets the directory, so this could be a vote for a second voter with the same id.
    fn a_vote_for_another_node_is_not_repeated_without_the_leader(place: &Place) {
        let (log, _) = place.open_with(node_1());
        let file = log.quorum_state();
        wait(file.write(&QuorumState { leader_id: Some(2), ..voted(5, Some(3)) })).unwrap();

        let error = wait(file.write(&voted(5, Some(3)))).unwrap_err();
        assert!(matches!(error, ElectionError::LeaderKnown { epoch: 5, stored: 2 }), "{error}");
    }

    fn without_a_node_id_only_the_very_same_vote_is_repeated(place: &Place) {
        let (log, _) = place.open();
        let file = log.quorum_state();
        wait(file.write(&QuorumState { leader_id: Some(2), ..voted(5, Some(3)) })).unwrap();

        let version_0 = VersionData::V0 { cluster_id: String::new(), applied_offset: 0, current_voters: vec![2, 3] };
        wait(file.write(&QuorumState { version_data: version_0, ..voted(5, Some(3)) })).unwrap();

        let other_directory = Some(Vote { id: 3, directory_id: Uuid([8; 16]) });
        let error = wait(file.write(&QuorumState { voted: other_directory, ..voted(5, None) })).unwrap_err();
        assert!(matches!(error, ElectionError::LeaderKnown { epoch: 5, stored: 2 }), "{error}");
    }

    // Version 0 has no directory ids. After a state of this version and a restart, a node could vote for the same candidate with
    // another directory, which is another voter.
    fn a_vote_for_a_directory_cannot_be_recorded_in_version_0(place: &Place) {
        let (log, _) = place.open();
        let file = log.quorum_state();
        let vote = |directory, version_data| {
            let vote = Vote { id: 3, directory_id: Uuid([directory; 16]) };
            QuorumState { voted: Some(vote), version_data, ..voted(7, None) }
        };
        let version_0 =
            || VersionData::V0 { cluster_id: String::new(), applied_offset: 0, current_voters: vec![1, 3] };
        wait(file.write(&vote(7, VersionData::V1))).unwrap();
        for directory in [0, 7] {
            let error = wait(file.write(&vote(directory, version_0()))).unwrap_err();
            assert!(matches!(error, ElectionError::DirectoryLeftOut { epoch: 7, stored: 3 }), "{error}");
        }
        let error = wait(file.write(&vote(8, VersionData::V1))).unwrap_err();
        assert!(matches!(error, ElectionError::VotedAlready { epoch: 7, .. }), "{error}");
        wait(file.write(&vote(7, VersionData::V1))).unwrap();
    }
}
