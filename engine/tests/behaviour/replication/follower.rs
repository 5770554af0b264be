//! Appending what a leader sent.

use crate::support::{append, batch, big_batch, lead, wait};
use kraftlog::bare_log::{AppendError, FollowerAppend, Validity};
use kraftlog::{Epoch, EpochEnd, ErrorKind, LogConfig, MetadataLog, Offset, Voter, VoterSet};
use kraftlog_codecs::batch::{BatchBuilder, BatchOptions};
use kraftlog_codecs::control::{ControlRecord, KRaftVersion};

/// A batch with one control record.
fn control(base: i64, record: &ControlRecord<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut builder = BatchBuilder::new(&mut bytes, BatchOptions::control(base, 1, 5));
    builder.append_control(record).unwrap();
    builder.finish();
    bytes
}

fn follow(log: &MetadataLog, batch: Vec<u8>) {
    log.append_as_follower(Epoch(1), batch).unwrap().ticket().unwrap().durable_blocking().unwrap();
}

fn voters(log: &MetadataLog) -> Vec<i32> {
    log.voters().unwrap().voters.iter().map(|voter| voter.id).collect()
}

on_every_backend! {
    fn a_copy_has_the_same_bytes(place: &Place) {
        let (log, _) = place.open();
        let sent: Vec<u8> = [batch(0, 1, 3), batch(3, 1, 1), batch(4, 2, 2), big_batch(6, 2, 9 << 20)].concat();
        let ticket = log.append_as_follower(Epoch(2), sent.clone()).unwrap().ticket().unwrap();
        assert_eq!(ticket.offsets(), 0..=6);
        assert_eq!(ticket.durable_blocking().unwrap().epoch, Epoch(2));
        assert_eq!((log.end_offset(), log.last_epoch()), (Offset(7), Epoch(2)));
        assert_eq!(log.end_offset_for_epoch(Epoch(1)), EpochEnd { epoch: Epoch(1), end_offset: Offset(4) });
        assert_eq!(log.validate(Offset(3), Epoch(1)), Validity::Valid);
        assert!(matches!(log.validate(Offset(7), Epoch(1)), Validity::Diverging(_)));
        log.close_blocking().unwrap();
        assert!(place.read_segment(0) == sent);
        assert_eq!(
            place.read_text(&place.part().join("leader-epoch-checkpoint")),
            "0\n2\n1 0\n2 4\n"
        );
    }

    fn batches_of_a_later_epoch_and_an_incomplete_end_are_left_out(place: &Place) {
        let (log, _) = place.open();
        let sent = [batch(0, 1, 1), batch(1, 1, 1), batch(2, 3, 1), batch(3, 3, 1)].concat();
        let ticket = log.append_as_follower(Epoch(2), sent.clone()).unwrap().ticket().unwrap();
        assert_eq!(ticket.offsets(), 0..=1);
        let cut = [batch(2, 2, 1), batch(3, 2, 1)[..40].to_vec()].concat();
        assert_eq!(log.append_as_follower(Epoch(2), cut).unwrap().ticket().unwrap().offsets(), 2..=2);
        for nothing in [batch(3, 3, 1), batch(3, 2, 1)[..61].to_vec(), vec![0, 0, 0]] {
            assert!(matches!(log.append_as_follower(Epoch(2), nothing).unwrap(), FollowerAppend::Skipped));
        }
        assert_eq!(log.append_as_follower(Epoch(2), Vec::new()).err().unwrap().kind(), ErrorKind::Invalid);
    }

    fn one_bad_batch_fails_the_whole_call(place: &Place) {
        let (log, _) = place.open();
        let mut sent = [batch(0, 1, 1), batch(1, 1, 1), batch(2, 1, 1)].concat();
        let one = batch(0, 1, 1).len();
        sent[one + 66] ^= 4;
        let error = log.append_as_follower(Epoch(1), sent).err().unwrap();
        assert!(matches!(error, AppendError::BadBatch { position, .. } if position == one), "{error}");
        assert_eq!(error.kind(), ErrorKind::Corrupt);
        assert_eq!(log.end_offset(), Offset(0));
    }

    fn gaps_overlaps_and_falling_epochs_are_refused(place: &Place) {
        let (log, _) = place.open();
        log.append_as_follower(Epoch(2), batch(0, 2, 2)).unwrap().ticket().unwrap().durable_blocking().unwrap();
        let error = log.append_as_follower(Epoch(2), batch(3, 2, 1)).err().unwrap();
        assert!(matches!(error, AppendError::Gap { given: Offset(3), end: Offset(2) }), "{error}");
        let error = log.append_as_follower(Epoch(2), batch(0, 2, 2)).err().unwrap();
        assert!(matches!(error, AppendError::Overlap { given: Offset(0), end: Offset(2) }), "{error}");
        let error = log.append_as_follower(Epoch(2), batch(2, 1, 1)).err().unwrap();
        assert!(matches!(error, AppendError::EpochGoesDown { .. }), "{error}");
        let inside = [batch(2, 2, 1), batch(4, 2, 1)].concat();
        let error = log.append_as_follower(Epoch(2), inside).err().unwrap();
        assert!(matches!(error, AppendError::Gap { given: Offset(4), end: Offset(3) }), "{error}");
        assert_eq!(log.end_offset(), Offset(2));
    }

    fn a_leader_that_follows_a_newer_epoch_leads_no_more(place: &Place) {
        let (log, _) = place.open();
        lead(&log, 1, 1);
        log.append_as_follower(Epoch(2), batch(1, 2, 1)).unwrap().ticket().unwrap().durable_blocking().unwrap();
        let error = log.append_as_leader(Epoch(1), batch(0, 1, 1)).err().unwrap();
        assert!(matches!(error, AppendError::WrongEpoch { led: None, .. }), "{error}");
        lead(&log, 3, 0);
        append(&log, 3, 1).durable_blocking().unwrap();
    }

    // "After the segment size was lowered, a follower stopped replicating."
    fn a_follower_stopped_replicating_after_the_segment_size_was_lowered(place: &Place) {
        let large = |offset| big_batch(offset, 1, 3 << 20);
        let (log, _) = place.open();
        follow(&log, large(0));
        log.close_blocking().unwrap();
        let mut config = LogConfig::default();
        config.segment_bytes_max = 1 << 20;
        let (log, _) = place.open_with(config.clone());
        for offset in 1..3 {
            follow(&log, large(offset));
        }
        follow(&log, batch(3, 1, 1));
        assert_eq!(log.metrics().segments_rolled(), 3, "each large batch has a segment of its own");
        log.close_blocking().unwrap();
        let (log, _) = place.open_with(config);
        assert_eq!(log.end_offset(), Offset(4));
        lead(&log, 2, 1);
        assert!(log.append_as_leader(Epoch(2), large(0)).is_err(), "the limit is for new batches");
    }

    // "After we had replaced all lost controllers, a node refused its log": no voter was in both sets.
    fn a_node_refused_its_log_after_all_voters_had_been_replaced(place: &Place) {
        let set = |ids: &[i32]| {
            let voters = ids.iter().map(|id| Voter { id: *id, ..Voter::default() }).collect();
            ControlRecord::Voters(VoterSet { voters, ..VoterSet::default() })
        };
        let version = KRaftVersion { kraft_version: 1, ..KRaftVersion::default() };
        let (log, _) = place.open();
        follow(&log, batch(0, 1, 4));
        follow(&log, control(4, &ControlRecord::KRaftVersion(version)));
        follow(&log, control(5, &set(&[1, 2, 3])));
        follow(&log, batch(6, 1, 3));
        follow(&log, control(9, &set(&[4])));
        log.close_blocking().unwrap();
        let (log, _) = place.open();
        assert_eq!(voters(&log), [4]);
        wait(log.truncate_to(Offset(9))).unwrap();
        assert_eq!(voters(&log), [1, 2, 3]);
        log.close_blocking().unwrap();
        assert_eq!(voters(&place.open().0), [1, 2, 3]);
    }
}
