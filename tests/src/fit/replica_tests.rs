//! Faults that the model has found, each with the replicas of one partition.

use kraftlog::offline::{Replica, ReplicaEpoch, Survey, SurveyedDir};
use kraftlog::restore::{Action, Fit, FitError, FitInput, fit};
use kraftlog_codecs::features::{METADATA_VERSION, MetadataVersion};
use kraftlog_codecs::metadata::{FeatureLevelRecord, MetadataRecord};
use kraftlog_codecs::uuid::Uuid;
use kraftlog_image::Replayer;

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
    assert_eq!(Vec::from_iter(fit.tasks(1).iter().map(|task| &task.action)), [&Action::MoveAway]);
    assert_eq!(fit.tasks(2), []);
}
