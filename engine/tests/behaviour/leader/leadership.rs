//! Who may append, from the vote to the end of a leadership.

use crate::support::{NO_OP, append, batch, case, fixtures, lead, wait};
use kraftlog::bare_log::{AppendError, ElectionError, LogError};
use kraftlog::{Epoch, ErrorKind, LogConfig, MetadataLog, NodeId, Offset, Voter};
use kraftlog_codecs::batch::patch_offset_and_epoch;
use kraftlog_codecs::quorum::{QuorumState, VersionData};

/// A controller that a real Kafka formatted, with its entry in the voter set.
fn controller(place: &crate::support::Place) -> (MetadataLog, Voter) {
    place.copy_in(&fixtures().join("formatted-4.4.0/standalone/data"));
    let mut config = LogConfig::default();
    config.node_id = Some(NodeId(1));
    let (log, _) = place.open_with(config);
    let me = log.voters().unwrap().voters[0].clone();
    (log, me)
}

on_every_backend! {
    fn one_call_records_the_vote_begins_the_epoch_and_appends_the_leader_change(place: &Place) {
        let (log, me) = controller(place);
        let end = log.end_offset();
        let first = log.become_leader_blocking(Epoch(1), &me, &[NodeId(me.id)]).unwrap();
        let state = wait(log.quorum_state().read()).unwrap().unwrap();
        assert_eq!((state.leader_id, state.leader_epoch, state.version_data), (Some(me.id), 1, VersionData::V1));
        assert_eq!(first.durable_blocking().unwrap().first, end);
        log.append_records(Epoch(1), [NO_OP]).unwrap().durable_blocking().unwrap();
        // The leader change is the first batch, or there is none.
        let late = log.append_leader_change(Epoch(1), &me, &[NodeId(me.id)]).unwrap_err();
        assert_eq!(late.kind(), ErrorKind::Refused);
    }

    // The example of the documentation began the epoch before it recorded the vote. After a crash in between, the node
    // could have voted for another leader of the same epoch.
    fn an_epoch_is_not_begun_before_the_leadership_is_recorded(place: &Place) {
        let (log, _) = controller(place);
        let error = wait(log.initialize_leader_epoch(Epoch(1))).unwrap_err();
        assert!(matches!(error, ElectionError::NotRecorded { .. }), "{error}");
        let error = log.append_records(Epoch(1), [NO_OP]).unwrap_err();
        assert!(matches!(error, AppendError::WrongEpoch { led: None, .. }), "{error}");
    }

    fn a_follower_records_the_epoch_before_it_appends(place: &Place) {
        let (log, _) = controller(place);
        let records = batch(log.end_offset().0, 3, 1);
        let error = log.append_as_follower(Epoch(3), records.clone()).unwrap_err();
        assert!(matches!(error, AppendError::NotFollowing { recorded: None, .. }), "{error}");
        wait(log.follow(Epoch(3), NodeId(2))).unwrap();
        log.append_as_follower(Epoch(3), records).unwrap().ticket().unwrap().durable_blocking().unwrap();
    }

    // A node recorded itself as the leader that it follows, or another node as itself, and could not take part in the epoch.
    fn a_node_does_not_follow_itself_or_lead_as_another_node(place: &Place) {
        let (log, me) = controller(place);
        assert_eq!(wait(log.follow(Epoch(1), NodeId(1))).unwrap_err().kind(), ErrorKind::Invalid);
        let other = Voter { id: 2, ..me.clone() };
        assert_eq!(log.become_leader_blocking(Epoch(1), &other, &[NodeId(2)]).unwrap_err().kind(), ErrorKind::Invalid);
        assert_eq!(wait(log.quorum_state().read()).unwrap(), None);
        log.become_leader_blocking(Epoch(1), &me, &[NodeId(1)]).unwrap().durable_blocking().unwrap();
    }

    // A deposed leader could still append after it had voted for another node in a newer epoch.
    fn a_vote_in_a_newer_epoch_ends_the_leadership(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 4, 1);
        let vote = |epoch| QuorumState {
            leader_id: None,
            leader_epoch: epoch,
            voted: None,
            version_data: VersionData::V1,
        };
        wait(log.quorum_state().write(&vote(4))).unwrap();
        append(&log, 4, 1).durable_blocking().unwrap();
        // A vote that is refused changes nothing.
        wait(log.quorum_state().write(&vote(3))).unwrap_err();
        append(&log, 4, 1).durable_blocking().unwrap();
        wait(log.quorum_state().write(&vote(5))).unwrap();
        let error = log.append_records(Epoch(4), [NO_OP]).unwrap_err();
        assert!(matches!(error, AppendError::WrongEpoch { led: None, .. }), "{error}");
    }

    fn a_vote_that_finds_a_full_disk_does_not_end_the_leadership(place: &Place) {
        let (place, faults) = place.faulty();
        let (log, _) = place.open();
        lead(&log, 4, 1);
        let vote =
            QuorumState { leader_id: None, leader_epoch: 5, voted: None, version_data: VersionData::V1 };
        faults.full.store(true, std::sync::atomic::Ordering::SeqCst);
        wait(log.quorum_state().write(&vote)).unwrap_err();
        faults.full.store(false, std::sync::atomic::Ordering::SeqCst);
        append(&log, 4, 1).durable_blocking().unwrap();
    }

    fn an_index_file_that_is_too_long_is_rebuilt(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 200);
        log.close_blocking().unwrap();
        let path = place.part().join("00000000000000000000.index");
        let good = place.read(&path);
        let mut long = good.clone();
        long.resize(10_485_760 + 8, 7);
        place.write(&path, &long);
        let (log, report) = place.open();
        log.close_blocking().unwrap();
        assert_eq!((place.read(&path).len(), report.indexes_rebuilt.len()), (good.len(), 1), "{report}");
    }

    fn a_leader_that_resigned_appends_nothing_more(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        let queued = log.append_records(Epoch(1), [NO_OP]).unwrap();
        log.resign();
        assert_eq!(log.append_records(Epoch(1), [NO_OP]).unwrap_err().kind(), ErrorKind::Refused);
        queued.durable_blocking().unwrap();
    }

    fn a_leader_does_not_follow_in_its_own_epoch(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 2, 1);
        let error = log.append_as_follower(Epoch(2), batch(1, 2, 1)).unwrap_err();
        assert!(matches!(error, AppendError::IsLeader { epoch: Epoch(2) }), "{error}");
        // A follower of a newer epoch gets an older batch that it does not have. It does not lead any more.
        let ticket = log.append_as_follower(Epoch(3), batch(1, 2, 1)).unwrap().ticket().unwrap();
        ticket.durable_blocking().unwrap();
        assert_eq!(log.append_records(Epoch(2), [NO_OP]).unwrap_err().kind(), ErrorKind::Refused);
    }

    fn a_task_can_wait_until_an_append_is_committed(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let appended = append(&log, 1, 2).durable_blocking().unwrap();
        assert_eq!(appended.end(), Offset(2));
        log.update_high_watermark(appended.end());
        place.run(log.committed(appended.end())).unwrap();
        let clone = log.clone();
        log.close_blocking().unwrap();
        assert!(matches!(place.run(clone.committed(Offset(3))), Err(LogError::Closed)));
    }

    // "hello" was acknowledged, and an empty record stopped the program.
    fn a_record_that_could_not_be_read_again_is_refused_with_its_number(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 0);
        let unknown_type = vec![1_u8, 99, 0, 0];
        for bad in [b"hello".to_vec(), Vec::new(), unknown_type] {
            let error = log.append_records(Epoch(1), [NO_OP.to_vec(), bad]).unwrap_err();
            assert!(matches!(error, AppendError::BadRecord { index: 1, .. }), "{error}");
        }
        assert_eq!(log.end_offset(), Offset(0));
    }

    // A log with kraft.version 2 was acknowledged, and refused by the next open.
    fn a_follower_refuses_what_the_next_open_would_refuse(place: &Place) {
        for name in ["log-control-99.hex", "log-unknown-type.hex", "log-unknown-version.hex", "log-mv99.hex"] {
            let place = place.another();
            let (log, _) = place.open();
            let mut bytes = case(name);
            // The cases begin at offset 7. Here they are the first batch of an empty log.
            patch_offset_and_epoch(&mut bytes, 0, 2);
            let Err(refused) = log.append_as_follower(Epoch(100), bytes.clone()) else {
                // If a follower accepts the batch, open must accept it too.
                let other = place.another();
                other.put_segment(0, &bytes);
                other.open();
                continue;
            };
            let other = place.another();
            other.put_segment(0, &bytes);
            assert!(other.try_open(LogConfig::default()).is_err(), "{name}: append says {refused}, open accepts it");
        }
    }
}
