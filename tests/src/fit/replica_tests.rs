//! Faults that the model has found, each with the replicas of one partition.

use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Replayer;
use kraftlog_tools::offline::{Replica, ReplicaEpoch, Survey, SurveyedDir};
use kraftlog_tools::restore::{Doubt, Fit, FitError, FitInput, ReplicaAction, fit};

/// Each epoch is given with its first offset.
fn replica(epochs: &[(i32, i64)], end: i64) -> Replica {
    let mut replica = Replica::default();
    (replica.name, replica.topic_id) = ("orders-0".into(), Uuid::from_halves(7, 7));
    (replica.end, replica.gap, replica.bytes) = (end, -1, 1000);
    let epoch = |pair: &(i32, i64)| {
        let mut epoch = ReplicaEpoch::default();
        (epoch.epoch, epoch.offset) = *pair;
        epoch
    };
    replica.epochs = epochs.iter().map(epoch).collect();
    replica
}

/// The brokers have the ids 1, 2, and so on. The copy is empty.
fn fit_of<const N: usize>(replicas: [Replica; N]) -> Result<Fit, FitError> {
    let (mut replayer, mut bytes) = (Replayer::default(), Vec::new());
    let feature_level = MetadataVersion::LATEST_PRODUCTION.0;
    let version = FeatureLevelRecord { name: METADATA_VERSION, feature_level, ..Default::default() };
    MetadataRecord::from(version).encode(0, &mut bytes).unwrap();
    replayer.apply_record(0, &bytes).unwrap();
    let surveys = Vec::from_iter((1..).zip(replicas).map(|(id, replica)| {
        let (mut survey, mut dir) = (Survey::default(), SurveyedDir::default());
        dir.replicas.push(replica);
        (survey.version, survey.node_id, survey.directories) = (Survey::VERSION, id, vec![dir]);
        survey
    }));
    fit(&FitInput::new(replayer.image(), &surveys))
}

/// The follower joined the ISR with its gap. After the next election, consumers did not find the records of the gap.
#[test]
fn a_follower_with_a_gap_is_moved_away_and_copies_the_leader() {
    let mut with_gap = replica(&[(0, 0)], 10);
    with_gap.gap = 4;
    let fit = fit_of([with_gap, replica(&[(0, 0)], 10)]).unwrap();
    assert_eq!(Vec::from_iter(fit.tasks(1).iter().map(|task| &task.action)), [&ReplicaAction::MoveAway]);
    assert_eq!(fit.tasks(2), []);
}

/// Broker 2 had records in the gap of broker 1: after a shorter gap, or from a later log start on.
#[test]
fn a_replica_with_a_gap_does_not_lead_without_a_question_if_another_ends_after_its_start() {
    for (gap, log_start, end, leads) in [(5, 0, 20, false), (-1, 7, 20, false), (-1, 0, 5, true)] {
        let (mut longer, mut other) = (replica(&[(0, 0)], 21), replica(&[(0, log_start)], end));
        (longer.gap, other.gap, other.log_start) = (5, gap, log_start);
        assert_eq!(fit_of([longer, other]).is_ok(), leads, "{gap} {log_start} {end}");
    }
}

/// A plain restore made broker 1 the leader in epoch 0, so Kafka dropped its entries of higher epochs. The fit took broker 2 for a part of
/// that log, and Kafka cut its records without a copy.
#[test]
fn a_replica_with_a_higher_epoch_before_the_first_entry_of_a_longer_one_is_not_a_part_of_it() {
    let (mut longer, mut shorter) = (replica(&[(0, 9)], 11), replica(&[(2, 0), (4, 4)], 5));
    (longer.high_watermark, shorter.high_watermark) = (11, 5);
    let refusal = fit_of([longer, shorter]).unwrap_err();
    assert!(matches!(refusal.doubts[..], [Doubt::Diverged { .. }]), "{refusal:?}");
}

/// Broker 2 was the last member of the ISR, lost its records in a power failure, led again, and acknowledged a record. The fit took that
/// record for one that was never committed, and did not ask.
#[test]
fn a_tail_is_cut_without_a_question_only_if_the_leader_has_seen_a_later_epoch() {
    // The epochs of the replica with the high watermark; the time of its last batch; whether it leads without a question.
    let cases = [
        (&[(0, 0), (4, 5)][..], 100, false),
        (&[(0, 0), (4, 5), (8, 10)], 100, true),
        (&[(0, 0), (8, 5)], 300, true),
        (&[(0, 0), (8, 5)], 100, false),
    ];
    for (epochs, time_ms, leads) in cases {
        let (mut committed, mut tail) = (replica(epochs, 10), replica(&[(7, 0)], 1));
        (committed.high_watermark, committed.last_batch_ms, tail.last_batch_ms) = (10, time_ms, 200);
        assert_eq!(fit_of([committed, tail]).is_ok(), leads, "{epochs:?} at {time_ms}");
    }
}

/// After a plain restore, the partition began again on broker 1, in an old epoch. The fit chose broker 3, which had copied a compacted
/// log, and did not ask.
#[test]
fn two_replicas_that_contradict_each_other_are_a_doubt_although_a_third_agrees_with_both() {
    let mut complete = replica(&[(0, 0), (2, 7)], 15);
    std::sync::Arc::make_mut(&mut complete.epochs)[1].is_first = true;
    let compacted = replica(&[(0, 0), (2, 10)], 19);
    assert!(fit_of([complete.clone(), compacted.clone()]).is_ok());
    assert!(fit_of([replica(&[(2, 0)], 2), complete, compacted]).is_err());
}

/// Retention had emptied the partition before a plain restore set it aside. It began again, and was set aside, too. The fit chose the empty
/// directory, and did not ask.
#[test]
fn an_empty_stray_directory_does_not_lead_without_a_question_if_another_has_records() {
    let (mut empty, mut written) = (replica(&[], 10), replica(&[(3, 0)], 3));
    (empty.log_start, empty.last_batch_ms) = (10, -1);
    empty.name = format!("orders-0.{:032}-stray", 1).into();
    written.name = empty.name.clone();
    assert!(fit_of([empty, written]).is_err());
}

/// Broker 1 had copied a compacted log, and lost its end in a power failure. The fit chose it, and cut the committed records of broker 2.
#[test]
fn a_replica_that_ends_before_its_high_watermark_cuts_no_tail_without_a_question() {
    let mut shortened = replica(&[(0, 0), (4, 10), (5, 17)], 10);
    shortened.high_watermark = 17;
    assert!(fit_of([shortened, replica(&[(0, 0), (3, 6), (4, 9)], 17)]).is_err());
}

/// Brokers 1 and 2 had lost committed records in a power failure, and continued with others. The old high watermark of broker 2 made those
/// look committed, and the fit cut the records of broker 3.
#[test]
fn a_high_watermark_above_the_end_of_its_replica_commits_nothing() {
    for (high_watermark, leads) in [(6, true), (8, false)] {
        let [mut leader, mut witness] = [0; 2].map(|_| replica(&[(1, 0), (8, 5)], 6));
        let mut tail = replica(&[(1, 0)], 10);
        (leader.high_watermark, witness.high_watermark, tail.high_watermark) = (5, high_watermark, 0);
        assert_eq!(fit_of([leader, witness, tail]).is_ok(), leads, "{high_watermark}");
    }
}

/// After a plain restore, both brokers had led in epoch 1. Broker 1 had not written in it, and the fit cut its acknowledged record.
#[test]
fn a_replica_that_has_seen_the_last_epoch_of_the_leader_is_not_cut_without_a_question() {
    for (epochs, leads) in [(&[(0, 0)][..], true), (&[(0, 0), (1, 1)], false)] {
        let mut committed = replica(&[(1, 0)], 1);
        committed.high_watermark = 1;
        assert_eq!(fit_of([replica(epochs, 1), committed]).is_ok(), leads, "{epochs:?}");
    }
}

/// After a plain restore, a follower had kept its own first record, and copied the later ones. The fit compared only the newest epoch.
#[test]
fn replicas_with_the_same_last_epoch_and_other_epochs_before_it_are_a_doubt() {
    assert!(fit_of([replica(&[(0, 0), (3, 6)], 14), replica(&[(1, 0), (3, 6)], 14)]).is_err());
    // A copy of a compacted log has its epochs from later offsets on.
    assert!(fit_of([replica(&[(0, 0), (3, 6)], 14), replica(&[(0, 2), (3, 8)], 14)]).is_ok());
}

/// A plain restore made broker 1 the leader in a lower epoch, so Kafka dropped its entries. Nothing showed that broker 2 had other records.
#[test]
fn a_shorter_replica_is_a_doubt_if_the_leader_has_no_epoch_for_its_offsets() {
    let mut longer = replica(&[(4, 6)], 7);
    assert!(fit_of([longer.clone(), replica(&[(0, 0)], 3)]).is_err());
    longer.log_start = 6;
    assert!(fit_of([longer, replica(&[(0, 0)], 3)]).is_ok());
}

/// Two plain restores had set the partition aside, and it had begun again between them. The fit took the newer records for older ones.
#[test]
fn a_shorter_stray_directory_with_a_newer_last_batch_is_a_doubt() {
    for (suffix, time_ms, leads) in [
        ("", 200, true),
        (".00000000000000000000000000000001-stray", 50, true),
        (".00000000000000000000000000000001-stray", 200, false),
    ] {
        let (mut longer, mut shorter) = (replica(&[(0, 5)], 8), replica(&[(0, 0)], 7));
        (longer.log_start, longer.last_batch_ms, shorter.last_batch_ms) = (5, 100, time_ms);
        shorter.name = format!("orders-0{suffix}").into();
        assert_eq!(fit_of([longer, shorter]).is_ok(), leads, "{suffix} at {time_ms}");
    }
}

/// Retention had emptied broker 1, which then stayed stopped. Broker 2 lost records in a power failure, and acknowledged others at lower
/// offsets. The fit took those for expired ones.
#[test]
fn an_empty_replica_without_an_epoch_does_not_lead_without_a_question() {
    for (epochs, leads) in [(&[(3, 7)][..], true), (&[], false)] {
        let mut empty = replica(epochs, 7);
        (empty.log_start, empty.last_batch_ms) = (7, -1);
        assert_eq!(fit_of([empty, replica(&[(0, 0), (2, 4)], 6)]).is_ok(), leads, "{epochs:?}");
    }
}

/// Broker 2 had other records than those that retention had removed from broker 1. Kafka removed them without a copy.
#[test]
fn a_replica_with_older_records_and_none_of_its_leader_is_moved_away() {
    for end in [4, 6] {
        let mut leader = replica(&[(3, 4)], 10);
        (leader.log_start, leader.high_watermark) = (4, 10);
        let fit = fit_of([leader, replica(&[(1, 0)], end)]).unwrap();
        assert_eq!(Vec::from_iter(fit.tasks(2).iter().map(|task| &task.action)), [&ReplicaAction::MoveAway]);
    }
}

/// The last segment still has records that were deleted.
#[test]
fn an_empty_replica_with_the_log_start_of_its_leader_stays() {
    let [mut leader, mut empty] = [10, 4].map(|end| replica(&[(3, 4)], end));
    (leader.log_start, empty.log_start) = (4, 4);
    assert_eq!(fit_of([leader, empty]).unwrap().tasks(2), []);
}

/// A plain restore made broker 1 the leader in a lower epoch, so Kafka dropped the entry that showed the tail of broker 2.
#[test]
fn a_leader_that_has_lost_epochs_is_followed_only_by_replicas_whose_last_batch_it_has() {
    for (has_lost_epochs, end, leads) in [(false, 3, true), (true, 3, false), (true, 4, true)] {
        let (mut longer, mut shorter) = (replica(&[(0, 0), (2, 4)], 5), replica(&[(0, 0)], end));
        std::sync::Arc::make_mut(&mut longer.epochs)[1].crc_before = Some(7);
        (longer.has_lost_epochs, shorter.last_batch_crc) = (has_lost_epochs, Some(7));
        assert_eq!(fit_of([longer, shorter]).is_ok(), leads, "{has_lost_epochs} {end}");
    }
}

/// After plain restores, the partition had begun again, or its epochs had gone back. The fit took its records for older or uncommitted ones.
#[test]
fn a_replica_in_use_is_a_doubt_if_only_a_weak_sign_speaks_against_it() {
    // A later epoch with an older batch.
    let (mut longer, mut newer) = (replica(&[(0, 2), (3, 6)], 7), replica(&[(0, 0)], 4));
    (longer.log_start, longer.last_batch_ms, newer.last_batch_ms) = (2, 100, 200);
    assert!(fit_of([longer, newer]).is_err());
    // A replica that its broker does not use.
    let mut unused = replica(&[(0, 1), (2, 4)], 4);
    unused.log_start = 1;
    assert!(fit_of([unused.clone(), replica(&[(1, 0)], 3)]).is_ok());
    unused.name = format!("orders-0.{:032}-delete", 1).into();
    assert!(fit_of([unused, replica(&[(1, 0)], 3)]).is_err());
    // An epoch that is higher than the first entry of the other, which comes later.
    let mut committed = replica(&[(2, 0)], 1);
    committed.high_watermark = 1;
    assert!(fit_of([committed.clone(), replica(&[(0, 3)], 5)]).is_err());
    // A replica without a batch.
    assert!(fit_of([committed.clone(), replica(&[(1, 0)], 5)]).is_ok());
    committed.bytes = 0;
    assert!(fit_of([committed, replica(&[(1, 0)], 5)]).is_err());
}
