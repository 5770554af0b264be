//! What a node asks its loader: has it caught up, has it stopped, and who leads.

use super::images::{commit, topic};
use crate::support::records::{value, version};
use crate::support::{lead, wait};
use futures_util::FutureExt;
use kraftlog::bare_log::FetchOutcome;
use kraftlog::loader::{LoadError, Loader};
use kraftlog::{Epoch, FetchAnswer, Leader, LogConfig, NodeId, Offset, Voter, VoterSet};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};
use kraftlog_codecs::metadata::RemoveTopicRecord;

fn voters(ids: &[i32]) -> VoterSet {
    let voters = ids.iter().map(|id| Voter { id: *id, kraft_version_max: 1, ..Voter::default() });
    VoterSet { voters: voters.collect(), ..VoterSet::default() }
}

fn data_batch(base: i64, records: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::data(base, 1, 0));
    records.iter().for_each(|record| builder.append(None, record).unwrap());
    builder.finish();
    bytes
}

fn voters_batch(ids: &[i32]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(0, 1, 0));
    builder
        .append_control(&ControlRecord::KRaftVersion(KRaftVersion { kraft_version: 1, ..Default::default() }))
        .unwrap();
    builder.append_control(&ControlRecord::Voters(voters(ids))).unwrap();
    builder.finish();
    bytes
}

on_every_backend! {
    fn a_follower_has_caught_up_when_it_has_what_its_leader_has_committed(place: &Place) {
        let (batches, end) = ([data_batch(0, &[version(33), topic(1)]), data_batch(2, &[topic(2)])], Offset(3));
        let (log, leader) = (place.open_with(LogConfig::default()).0, Leader { node: NodeId(7), epoch: Epoch(1) });
        let loader = Loader::start_without_node(&log).unwrap();
        assert_eq!(loader.status().leader, None);
        wait(log.follow(leader.epoch, leader.node)).unwrap();
        for bytes in batches {
            assert!(!loader.status().is_caught_up && loader.caught_up().now_or_never().is_none());
            let answer = FetchAnswer::Records { bytes: bytes.into(), high_watermark: end };
            let Ok(FetchOutcome::Queued(ticket)) = wait(log.apply_fetch(leader, log.durable_position(), answer)) else {
                panic!("the batch is refused")
            };
            place.run(loader.wait_for(ticket.durable_blocking().unwrap().end())).unwrap();
        }
        assert_eq!(place.run(loader.caught_up()).unwrap().topics().len(), 2);
        let status = loader.status();
        assert!(status.is_caught_up && status.leader == Some(leader) && status.stopped.is_none(), "{status:?}");
        let later = FetchAnswer::Records { bytes: data_batch(3, &[topic(3)]).into(), high_watermark: Offset(100) };
        drop(wait(log.apply_fetch(leader, log.durable_position(), later)).unwrap());
        place.run(loader.wait_for(Offset(4))).unwrap();
        assert!(loader.status().is_caught_up);
    }

    fn a_node_is_its_own_leader_only_while_it_leads(place: &Place) {
        let mut config = LogConfig::default();
        (config.node_id, config.static_voters) = (Some(NodeId(1)), Some(voters(&[1])));
        let log = place.open_with(config).0;
        let loader = Loader::start_without_node(&log).unwrap();
        log.become_leader_blocking(Epoch(3), &voters(&[1]).voters[0], &[NodeId(1)]).unwrap().durable_blocking().unwrap();
        assert_eq!(loader.status().leader, Some(Leader { node: NodeId(1), epoch: Epoch(3) }));
        log.resign();
        assert_eq!(loader.status().leader, None);
    }

    fn after_a_restart_the_snapshot_is_not_caught_up_and_is_not_written_again(place: &Place) {
        let log = place.open_with(LogConfig::default()).0;
        lead(&log, 1, 0);
        let loader = Loader::start_without_node(&log).unwrap();
        assert!(place.run(loader.write_snapshot()).is_err() && loader.snapshot_failure().is_none());
        let end = commit(&log, &[version(33), topic(1)]);
        place.run(loader.wait_for(end)).unwrap();
        let frozen = place.run(loader.write_snapshot()).unwrap();
        log.close_blocking().unwrap();

        let log = place.open_with(LogConfig::default()).0;
        let loader = Loader::start_without_node(&log).unwrap();
        place.run(loader.wait_for(end)).unwrap();
        assert!(!loader.status().is_caught_up);
        assert_eq!(place.run(loader.write_snapshot()).unwrap(), frozen);
        assert!(loader.snapshot_failure().is_none());
        log.close_blocking().unwrap();
        assert!(matches!(place.run(loader.caught_up()), Err(LoadError::Closed)));
    }

    fn the_voters_are_those_of_the_image(place: &Place) {
        let log = place.open_with(LogConfig::default()).0;
        lead(&log, 1, 0);
        let [first, second] = [&[1][..], &[1, 2]].map(|ids| log.append_and_wait(Epoch(1), voters_batch(ids)).unwrap().end());
        let loader = Loader::start_without_node(&log).unwrap();
        for (end, ids) in [(first, &[1][..]), (second, &[1, 2])] {
            place.run(loader.wait_for(log.update_high_watermark(end))).unwrap();
            assert_eq!(loader.status().voters, Some(voters(ids)));
        }
    }

    // If the first replay met a conflict, the image stayed empty, and nothing showed that.
    fn the_last_image_has_the_batches_before_a_conflict(place: &Place) {
        let log = place.open_with(LogConfig::default()).0;
        lead(&log, 1, 0);
        commit(&log, &[version(33), topic(1)]);
        let good = commit(&log, &[topic(2)]);
        commit(&log, &[topic(3), value(RemoveTopicRecord::default())]);
        let end = commit(&log, &[topic(4)]);
        let loader = Loader::start_without_node(&log).unwrap();
        assert!(matches!(place.run(loader.wait_for(end)), Err(LoadError::Conflict { .. })));
        let status = loader.status();
        assert_eq!((status.image.topics().len(), status.image.provenance().end_offset), (2, good.0));
        assert!(matches!(status.stopped, Some(LoadError::Conflict { .. })));
    }
}
